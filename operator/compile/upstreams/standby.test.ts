import { describe, expect, it } from 'vitest';
import { isStandby } from '#proxy/common/contract/units/names.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { compile } from '#test/support/extensions.ts';
import { edge, edgeGateway, edgeRoute, ourClass } from '#test/support/fixtures/attached.ts';
import { gatewayApiObject } from '#test/support/fixtures/envoy-manifests.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { diff } from '#test/support/gateway/diff-manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';

const to = (name: string, more: Mapping = {}) => ({ service: { name, port: 80, ...more } });
const policy = (target: Mapping, settings: Mapping, name = 'p') =>
  object('BackendPolicy', name, { targetRefs: [target], ...settings });
const inTeam = ({ metadata, ...rest }: Mapping) => ({
  ...rest,
  metadata: { ...(metadata as Mapping), namespace: 'team' },
});
const app = { kind: 'Service', name: 'app' };
const spare = { kind: 'Service', name: 'spare' };
const withSpare = policy(app, { standby: to('spare') });
const web = ingress('web', { rules: [hostRule('web', { '/': 'app' })] });
const proxying = (pool: Mapping, more: Mapping = {}) =>
  pipeline('p', [{ name: 'proxy', kind: 'Proxy', pools: [{ ...to('app'), ...pool }] }], more);
const services = [...service('app', 1), ...service('spare', 2)];

function compiled(...objects: Mapping[]) {
  const all = objectsFromYaml(manifest(...services, edgeGateway(8080), ...objects));
  const { upserts, diagnostics } = compile(all, { portMode: 'files' });
  const pools = upserts.flatMap(({ unit }) => (unit.kind === 'upstream' ? [unit] : []));
  return {
    upserts,
    main: pools.find(({ name }) => !isStandby(name))?.content,
    standbys: pools.filter(({ name }) => isStandby(name)).map(({ content }) => content),
    findings: [...diagnostics].flatMap(([key, found]) => found.map(({ code, path }) => `${key} ${code} ${path}`)),
  };
}

describe('a standby', () => {
  it("has the pool's settings, but not its health check, circuit breaker, sessions and rate limit", () => {
    const pool = {
      standby: to('spare'),
      timeout: '7s',
      healthCheck: { uri: '/health' },
      loadBalance: { policy: 'leastRequest', stickySession: { mode: 'DurationBased' } },
      rateLimiterPolicy: 'rate',
      circuitBreakerPolicy: 'fuse',
    };
    const { main, standbys, findings } = compiled(
      proxying(pool, {
        resilience: [
          { name: 'rate', kind: 'RateLimiter', limitForPeriod: 5, limitRefreshPeriod: '1s' },
          { name: 'fuse', kind: 'CircuitBreaker' },
        ],
      }),
    );
    const { health, breaker, sticky, rate, hasStandby, ...shared } = main ?? {};
    expect([health, breaker, sticky, rate, hasStandby]).not.toContain(undefined);
    expect({ standbys, findings }).toEqual({
      standbys: [{ ...shared, title: 'proxy#standby', endpoints: 'endpoints/default/spare/80' }],
      findings: [],
    });
  });

  it("has the policies of the class and of its own Service, but not the main Service's, and no standby itself", () => {
    const { standbys } = compiled(
      web,
      policy(ourClass, { timeout: '7s', loadBalance: { stickySession: { mode: 'DurationBased' } } }, 'class'),
      policy(app, { standby: to('spare'), maxConcurrentRequests: 5 }),
      policy(spare, { standby: to('app'), connectTimeout: '2s' }, 'spare'),
    );
    expect(standbys).toMatchObject([{ timeout: 7000, connectTimeout: 2000 }]);
    for (const field of ['maxConcurrent', 'hasStandby', 'sticky']) expect(standbys[0]).not.toHaveProperty(field);
  });

  it.each([
    { secured: 'app', scheme: undefined, serverName: undefined },
    { secured: 'spare', scheme: 'https', serverName: 'spare.test' },
  ])('only has its own BackendTLSPolicy, if $secured has one', ({ secured, scheme, serverName }) => {
    const tls = gatewayApiObject('BackendTLSPolicy', 'tls', {
      targetRefs: [{ group: '', kind: 'Service', name: secured }],
      validation: { hostname: `${secured}.test`, wellKnownCACertificates: 'System' },
    });
    const { standbys } = compiled(edgeRoute('r'), withSpare, tls);
    expect(standbys.map((one) => ({ scheme: one.endpointScheme, serverName: one.tls.serverName }))).toEqual([
      { scheme, serverName },
    ]);
  });

  it.each([edge, { kind: 'HTTPRoute', name: 'r' }])('has no circuit breaker or health check of a $kind', (target) => {
    const settings = { circuitBreaker: { mode: 'FORCED_OPEN' }, healthCheck: { uri: '/app', fails: 7 } };
    const objects = [edgeRoute('r'), withSpare, policy(target, settings, 'outer')];
    const { main, standbys } = compiled(...objects);
    expect(main).toMatchObject({ breaker: { mode: 'forcedOpen' }, health: { fails: 7 } });
    expect(standbys.map(({ breaker, health }) => ({ breaker, health }))).toEqual([{}]);
    const own = policy(spare, { circuitBreaker: { slidingWindowSize: 9 }, healthCheck: { uri: '/spare' } }, 'own');
    const [{ breaker, health } = {}] = compiled(...objects, own).standbys;
    expect({ size: breaker?.size, mode: breaker?.mode, fails: health?.fails }).toEqual({ size: 9, fails: 1 });
  });

  it.each<[string, Mapping[], string[]]>([
    [
      'a class as the target',
      [web, policy(ourClass, { standby: to('spare') })],
      ['BackendPolicy/default/p InvalidField spec.standby'],
    ],
    [
      'a Gateway as the target',
      [edgeRoute('r'), policy(edge, { standby: to('spare') })],
      ['BackendPolicy/default/p InvalidField spec.standby'],
    ],
    [
      'a missing Service',
      [web, policy(app, { standby: to('absent') })],
      ['BackendPolicy/default/p ServiceNotFound spec.standby.service.name'],
    ],
    [
      'another namespace',
      [
        web,
        ...service('spare', 3, { namespace: 'team' }),
        policy(app, { standby: to('spare', { namespace: 'team' }) }),
      ],
      ['BackendPolicy/default/p CrossNamespaceReference spec.standby.service.namespace'],
    ],
    ['the main Service itself', [web, policy({ kind: 'Ingress', name: 'web' }, { standby: to('app') })], []],
    ['`unset`', [web, withSpare, policy({ kind: 'Ingress', name: 'web' }, { unset: ['standby'] }, 'off')], []],
    [
      "a pool's missing standby",
      [proxying({ standby: to('absent') })],
      ['Pipeline/default/p ServiceNotFound spec.filters[0].pools[0].standby.service.name'],
    ],
    [
      "a pool's missing Service",
      [proxying({ ...to('absent'), standby: to('spare') })],
      ['Pipeline/default/p ServiceNotFound spec.filters[0].pools[0].service.name'],
    ],
  ])('is left out, and the main pool stays, with %s', (_, objects, expected) => {
    const { main, standbys, findings } = compiled(...objects);
    expect({ title: main?.title, hasStandby: main?.hasStandby, standbys, findings }).toEqual({
      title: 'proxy#main',
      standbys: [],
      findings: expected,
    });
  });

  it('cannot be an ExternalName, and the error names a remedy that a BackendPolicy can follow', () => {
    const spec = { type: 'ExternalName', externalName: 'status.example' };
    const page = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'page' }, spec };
    const all = objectsFromYaml(manifest(...services, web, page, policy(app, { standby: to('page') })));
    expect(compile(all, { portMode: 'files' }).diagnostics.get('BackendPolicy/default/p')).toMatchObject([
      { code: 'ServiceNotFound', message: expect.stringContaining('use a Service with an EndpointSlice') },
    ]);
  });

  it.each(['http', 'https'])(
    'is warned of once if its certificates are not verified, behind a pool with %s',
    (scheme) => {
      const serversAt = (url: string) => ({ service: undefined, servers: [{ url }] });
      const pool = { ...serversAt(`${scheme}://a.test`), standby: serversAt('https://b.test'), tlsVerify: false };
      expect(compiled(proxying(pool)).findings).toEqual([expect.stringContaining('TlsNotVerified')]);
    },
  );

  it('needs servers', () => {
    expect(compiled(proxying({ standby: {} })).findings).toEqual([
      'Pipeline/default/p InvalidPool spec.filters[0].pools[0].standby',
    ]);
  });
});

describe('the sessions of a backend without Pods', () => {
  const withoutPods = ['stable', 'empty'].flatMap((name) => service(name, 3).slice(0, 1));
  const stable = { kind: 'Service', name: 'stable' };
  const split = (weight: number) =>
    edgeRoute('r', {
      sessionPersistence: {},
      backendRefs: [
        { name: 'stable', port: 80, weight },
        { name: 'app', port: 80 },
      ],
    });
  const spec = { ingressClassName: ourClass.name };
  const ingresses = [
    nginxIngress('shop', { affinity: 'cookie' }, { paths: { '/': 'stable' }, spec }),
    nginxIngress('canary', { canary: 'true', 'canary-weight': '10' }, { host: 'shop', spec }),
  ];

  describe.each([
    ['a route', [split(9)], stable],
    ['a route that gives it the weight 0', [split(0)], stable],
    ['a route that has the policy', [split(9)], { kind: 'HTTPRoute', name: 'r' }],
    ['an Ingress with a canary', ingresses, stable],
  ])('behind %s', (_, routes, target) => {
    const routing = (standby: string, ...more: Mapping[]) =>
      compiled(...withoutPods, ...routes, policy(target, { standby: to(standby) }), ...more).upserts.flatMap(
        ({ unit }) => (unit.kind === 'endpoints' ? [] : [unit.content]),
      );
    const pods = service('stable', 3).slice(1);

    it('are routed as before while its standby has a Pod', () => {
      expect(routing('spare')).toEqual(routing('spare', ...pods));
    });

    it.each(['empty', 'absent'])('move if its standby is %s', (standby) => {
      expect(routing(standby)).not.toEqual(routing(standby, ...pods));
    });
  });
});

describe("a route to another namespace's Service", () => {
  const shared = [
    edgeRoute('r', { backendRefs: [{ name: 'app', namespace: 'team', port: 80 }] }),
    ...['app', 'spare'].flatMap((name) => service(name, 3, { namespace: 'team' })),
    inTeam(
      gatewayApiObject('ReferenceGrant', 'routes', {
        from: [{ group: 'gateway.networking.k8s.io', kind: 'HTTPRoute', namespace: 'default' }],
        to: [{ group: '', kind: 'Service', name: 'app' }],
      }),
    ),
  ];

  it("gets the standby that the Service's namespace has set, without a further grant", () => {
    expect(compiled(...shared, inTeam(withSpare))).toMatchObject({
      standbys: [{ endpoints: 'endpoints/team/spare/80' }],
      findings: [],
    });
  });

  it('cannot be given a standby by its own namespace', () => {
    expect(compiled(...shared, policy({ kind: 'HTTPRoute', name: 'r' }, { standby: to('spare') }))).toMatchObject({
      standbys: [],
      findings: [expect.stringContaining('HTTPRoute/default/r PoolSettingIgnored')],
    });
  });
});

describe('`easegress diff`', () => {
  it('reports a standby as a backend, which has lost no rate limit', async () => {
    const site = (pool: Mapping) => [
      ...services,
      server('web', 80, [route('/', 'p')]),
      proxying({ rateLimiterPolicy: 'rate', ...pool }, { resilience: [{ name: 'rate', kind: 'RateLimiter' }] }),
    ];
    const { out } = await diff(site({}), site({ standby: to('spare') }), ['-o', 'json']);
    expect(out).toMatch(/other-backend[^]*spare/);
    expect(out).not.toContain('less-protected');
  });

  it('reports a standby that opens a protected Service', async () => {
    const inner = nginxIngress('inner', { 'whitelist-source-range': '10.0.0.0/8' }, { paths: { '/': 'spare' } });
    const before = [...services, web, inner];
    const after = [...before, policy(app, { standby: to('spare', { port: 'http' }) })];
    expect((await diff(before, after, ['-o', 'json'])).out).toContain('less-protected');
  });
});
