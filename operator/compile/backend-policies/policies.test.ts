import { describe, expect, it } from 'vitest';
import { createCompiler } from '#test/support/extensions.ts';
import { edge, edgeGateway, edgeRoute, ourClass } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { fc } from '#test/support/property.ts';
import { effectiveSettings } from '#operator/admin/explain/backend-settings.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Compiler } from '../compile.ts';

type Fields = Readonly<Record<string, unknown>>;

const upserts = (objects: readonly Fields[]) =>
  objectsFromYaml(manifest(...objects)).map((raw) => ({ type: 'upsert' as const, object: raw }));
const policy = (name: string, target: Fields, settings: Fields) =>
  object('BackendPolicy', name, { targetRefs: [target], ...settings });
const inNamespace = (namespace: string, { metadata, ...rest }: Fields) => ({
  ...rest,
  metadata: { ...(metadata as Fields), namespace },
});
const web = (annotations = {}, name = 'web') =>
  ingress(name, { rules: [hostRule(name, { '/': 'app' })] }, { annotations });
const app = { kind: 'Service', name: 'app' };
const route = { kind: 'HTTPRoute', name: 'r' };
const nginx = (key: string, value: string) => web({ [`nginx.ingress.kubernetes.io/${key}`]: value });
const proxying = (pool: Fields = {}, filter: Fields = {}) =>
  pipeline('p', [
    { name: 'proxy', kind: 'Proxy', pools: [{ service: { name: 'app', port: 80 }, ...pool }], ...filter },
  ]);

function compiled(objects: readonly Fields[], options = {}): Compiler {
  const compiler = createCompiler({ portMode: 'files', ...options });
  compiler.update(upserts([...service('app', 1), edgeGateway(8080), ...objects]));
  return compiler;
}

const upstreamsOf = (compiler: Compiler) =>
  [...compiler.units().values()].flatMap(({ unit }) => (unit.kind === 'upstream' ? [unit] : []));
const contentsOf = (compiler: Compiler) => upstreamsOf(compiler).map(({ content }) => content);
const findingsOf = (compiler: Compiler) =>
  [...compiler.diagnostics()].flatMap(([key, all]) => all.map(({ code, path }) => `${key} ${code} ${path}`));

describe('the most specific policy', () => {
  const targets = [
    edge,
    { ...edge, sectionName: 'one' },
    app,
    { ...app, sectionName: 'http' },
    route,
    { ...route, sectionName: 'main' },
  ];
  const onListener = edgeRoute('r', { name: 'main' });
  const parentRefs = [{ name: 'edge', sectionName: 'one' }];
  const routed = { ...onListener, spec: { ...(onListener['spec'] as Fields), parentRefs } };
  const configured = fc.record({ timeout: fc.boolean(), attempts: fc.boolean(), wait: fc.boolean() });

  it('wins field by field, whatever the names of the policies and the order of their arrival', async () => {
    const levels = fc.array(configured, { minLength: targets.length, maxLength: targets.length });
    await fc.assert(
      fc.property(levels, fc.shuffledSubarray([0, 1, 2, 3, 4, 5], { minLength: 6 }), (all, order) => {
        const policies = all.map(({ timeout, attempts, wait }, level) =>
          policy(`p${order[level]}`, targets[level] ?? {}, {
            ...(timeout && { timeout: `${level + 1}s` }),
            retry: { ...(attempts && { maxAttempts: level + 4 }), ...(wait && { waitDuration: `${level + 1}ms` }) },
          }),
        );
        const compiler = compiled([routed]);
        for (const at of order) compiler.update(upserts(policies.slice(at, at + 1)));
        const last = (field: keyof (typeof all)[number]) => all.findLastIndex((level) => level[field]) + 1;
        expect(contentsOf(compiler)).toMatchObject([
          {
            timeout: (last('timeout') || 60) * 1000,
            retry: { attempts: last('attempts') + 3, wait: last('wait') || 500 },
          },
        ]);
        expect(compiler.units()).toEqual(compiled([routed, ...policies]).units());
      }),
      { numRuns: 25 },
    );
  });

  it('applies to its own listener only', () => {
    const compiler = compiled([edgeRoute('r'), policy('a', targets[1] ?? {}, { timeout: '1s' })]);
    expect(
      contentsOf(compiler)
        .map(({ timeout }) => timeout)
        .toSorted((a, b) => a - b),
    ).toEqual([1000, 60_000]);
  });

  it('can unset what it would inherit', () => {
    const all = policy('all', ourClass, { healthCheck: { uri: '/a', fails: 9 }, outlierDetection: {} });
    const own = policy('own', app, { unset: ['healthCheck', 'outlierDetection'], healthCheck: { path: '/b' } });
    const [content] = contentsOf(compiled([web(), all, own]));
    expect(content).toMatchObject({ health: { fails: 1, probes: [{ target: '/b' }] } });
    expect(content?.outliers).toBeUndefined();
  });
});

describe('policies that are each valid', () => {
  const merged = (weaker: Fields, stronger: Fields) =>
    compiled([web(), policy('a', ourClass, { healthCheck: weaker }), policy('b', app, { healthCheck: stronger })]);
  const headersOf = (compiler: Compiler) => contentsOf(compiler)[0]?.health?.probes[0]?.headers ?? {};

  it('may together have more headers than one policy may have', () => {
    const many = (prefix: string) => Object.fromEntries(Array.from({ length: 64 }, (_, at) => [prefix + at, 'v']));
    expect(Object.keys(headersOf(merged({ headers: many('A') }, { headers: many('B') })))).toHaveLength(128);
  });

  it('override a header in any letter case', () => {
    expect(headersOf(merged({ headers: { Host: 'a' } }, { headers: { host: 'b' } }))).toEqual({ host: 'b' });
  });

  it('check health with the protocol of the stronger policy, and inherit the fields that fit both protocols', () => {
    const http = { uri: '/healthz', match: { body: { value: 'ok' } } };
    const grpc = { grpc: { service: 'cart' } };
    const overHttp = contentsOf(merged({ ...grpc, fails: 7 }, http))[0]?.health;
    expect(overHttp).toMatchObject({ fails: 7, probes: [{ kind: 'http', target: '/healthz' }] });
    const overGrpc = contentsOf(merged({ ...http, fails: 7 }, grpc))[0]?.health;
    expect(overGrpc).toMatchObject({ fails: 7, probes: [{ kind: 'grpc', target: 'cart' }] });
    expect(overGrpc?.probes[0]?.matchBody).toBeUndefined();
  });

  it('give the route a warning if together they cannot work, and are not listed as effective', () => {
    const compiler = merged({ method: 'HEAD' }, { match: { body: { value: 'ok' } } });
    expect([...compiler.diagnostics()].flatMap(([, all]) => all)).toMatchObject([
      {
        code: 'PoolSettingIgnored',
        object: { kind: 'Ingress' },
        message: expect.stringMatching(/default\/a and .*default\/b.*servers are not checked/),
      },
    ]);
    expect(effectiveSettings(compiler.units(), upstreamsOf(compiler)[0]?.name ?? '').map(({ field }) => field)).toEqual(
      [],
    );
  });
});

describe('what a route, an Ingress or a pool states', () => {
  const all = policy('all', app, {
    timeout: '7s',
    timeLimiter: { timeoutDuration: '9s' },
    retry: { maxAttempts: 7 },
    outlierDetection: {},
    loadBalance: { policy: 'random' },
  });
  const own = 'easegress.ingress.kubernetes.io/';
  const inherited = { timeout: 7000, timeLimit: 9000, attempts: 7, balancer: 'random', codes: [], ejects: [] };

  it.each([
    ['nothing in an Ingress', web(), {}],
    ['nothing in annotations of ingress-nginx', nginx('enable-cors', 'true'), {}],
    ['nothing in a route', edgeRoute('r'), {}],
    ['nothing in a GRPCRoute', edgeRoute('r', {}, 'GRPCRoute'), {}],
    ['nothing in a pool', proxying(), {}],
    ['the default timeout', web({ [`${own}proxy-timeout`]: '60s' }), { timeout: 60_000 }],
    ['the default balancer', web({ [`${own}proxy-load-balance`]: 'roundRobin' }), { balancer: 'roundRobin' }],
    ['round_robin', nginx('load-balance', 'round_robin'), { balancer: 'roundRobin' }],
    ['proxy-read-timeout', nginx('proxy-read-timeout', '2'), { timeout: 2000 }],
    ['retries of nginx', nginx('proxy-next-upstream', 'error timeout http_502'), { attempts: 3, codes: [502] }],
    ['no retries of nginx', nginx('proxy-next-upstream', 'off'), { attempts: undefined, codes: undefined }],
    ['retries of a rule', edgeRoute('r', { retry: { attempts: 1 } }), { attempts: 2, codes: [599] }],
    ['no retries of a rule', edgeRoute('r', { retry: { attempts: 0 } }), { attempts: undefined, codes: undefined }],
    ['a long timeout of a rule', edgeRoute('r', { timeouts: { request: '1h' } }), { timeout: 0, timeLimit: 3_600_000 }],
    ['no timeout of a rule', edgeRoute('r', { timeouts: { request: '0s' } }), { timeout: 0, timeLimit: undefined }],
    [
      'fields of a pool',
      proxying({ timeout: '0s', loadBalance: { policy: 'roundRobin' }, failureCodes: [503] }),
      { timeout: 0, balancer: 'roundRobin', codes: [503], ejects: [503] },
    ],
  ])('wins: %s', (_, user, differences) => {
    const compiler = compiled([user, all]);
    const seen = contentsOf(compiler).map(({ timeout, timeLimit, retry, balancer, outliers }) => {
      return { timeout, timeLimit, attempts: retry?.attempts, balancer, codes: retry?.codes, ejects: outliers?.codes };
    });
    expect(seen).toEqual([{ ...inherited, ...differences }]);
    expect(findingsOf(compiler).filter((text) => !text.includes('AnnotationsWork'))).toEqual([]);
  });

  const byPath = { loadBalance: { policy: 'consistentHash', hashKey: [{ source: 'path' }] } };
  const ofService = policy('key', { kind: 'Service', name: 'app' }, byPath);
  it.each([
    ['a route with a policy', true, [edgeRoute('r'), ofService]],
    ['a pool with a policy', true, [proxying(), ofService]],
    ['a pool with its own key', undefined, [proxying(byPath), ofService]],
  ])('decides whether a hash reads the URL that the client sent: %s gives %s', (_, asSent, objects) => {
    expect(contentsOf(compiled(objects)).map(({ selection }) => selection)).toEqual([
      { policy: 'consistentHash', key: [{ source: 'path', name: '' }], asSent },
    ]);
  });

  it.each([
    ['an annotation', true, nginx('proxy-next-upstream', 'off')],
    ['a rule', true, edgeRoute('r', { retry: { attempts: 0 } })],
    ['an empty policy name in a pool', undefined, proxying({ retryPolicy: '' })],
    ['a pool without a policy', undefined, proxying()],
    [
      'an empty policy name in an export of Easegress',
      undefined,
      {
        kind: 'Pipeline',
        name: 'exported',
        filters: [{ name: 'proxy', kind: 'Proxy', pools: [{ servers: [{ url: 'http://a.test' }], retryPolicy: '' }] }],
      },
    ],
  ])('decides on the repeat after a new connection closes: %s gives isRetryOff %s', (_, isRetryOff, user) => {
    expect(contentsOf(compiled([user])).map((content) => content.isRetryOff)).toEqual([isRetryOff]);
  });

  it.each([
    [undefined, undefined, true],
    [undefined, false, undefined],
    ['on', false, true],
    ['off', true, undefined],
  ])('decides on buffering in the class nginx: annotation %s, policy %s', (annotation, bufferRequests, expected) => {
    const user = nginxIngress('web', annotation === undefined ? {} : { 'proxy-request-buffering': annotation });
    const { absent } = ingressOptions;
    const options = { ingress: { ...absent, nginx: { ...absent.nginx, className: 'nginx' } } };
    const compiler = compiled([user, policy('a', app, { bufferRequests, retry: {} })], options);
    expect(contentsOf(compiler).map((content) => content.bufferRequests)).toEqual([expected]);
  });

  it('is listed beside the settings of the policies', () => {
    const compiler = compiled([
      web({ [`${own}proxy-timeout`]: '3s', [`${own}proxy-load-balance`]: 'ipHash' }),
      policy('all', ourClass, { timeout: '1s', compression: {}, loadBalance: { slowStart: '1m' } }),
      policy('app', app, { healthCheck: { headers: { Authorization: 'secret' } } }),
    ]);
    const settings = effectiveSettings(compiler.units(), upstreamsOf(compiler)[0]?.name ?? '');
    expect(settings.map(({ field, value, from }) => `${field} ${value.includes('secret')} ${from.name}`)).toEqual([
      'compression false all',
      'healthCheck.headers.Authorization false app',
      'loadBalance.policy false web',
      'timeout false web',
    ]);
    expect(findingsOf(compiler)).toEqual([]);
  });
});

describe('a policy', () => {
  const slow = { timeout: '1s' };

  it.each([
    [{ timeout: 'soon' }, 'spec.timeout'],
    [
      { healthCheck: { headers: { A: { valueFrom: { secretKeyRef: { name: 'a', key: 'b' } } } } } },
      'spec.healthCheck.headers.A',
    ],
    [{ loadBalance: { policy: 'headerHash' } }, 'spec.loadBalance.headerHashKey'],
  ])('with the error %j is left out, and closes nothing', (settings, path) => {
    const compiler = compiled([web(), policy('a', app, { retry: {}, ...settings })]);
    expect(findingsOf(compiler)).toEqual([`BackendPolicy/default/a InvalidField ${path}`]);
    expect(compiler.units()).toEqual(compiled([web()]).units());
  });

  it.each([
    [{ ...app, name: 'none' }],
    [{ ...app, sectionName: 'none' }],
    [{ kind: 'Ingress', name: 'none' }],
    [{ ...route, sectionName: 'none' }],
    [{ ...edge, sectionName: 'none' }],
  ])('is told that %j does not exist', (target) => {
    const compiler = compiled([edgeRoute('r'), policy('a', target, slow)]);
    expect(findingsOf(compiler)).toEqual(['BackendPolicy/default/a TargetNotFound spec.targetRefs[0].name']);
    expect(contentsOf(compiler)).toMatchObject([{ timeout: 60_000 }]);
  });

  it('gets the warnings about its settings instead of its routes', () => {
    const compiler = compiled([web(), policy('a', app, { healthCheck: { method: 'CONNECT' } })]);
    expect(findingsOf(compiler)).toEqual(['BackendPolicy/default/a PoolSettingIgnored spec.healthCheck.method']);
  });

  it('loses to an earlier name on the same target, and is told', () => {
    const compiler = createCompiler();
    const rivals = [
      policy('c', app, { timeout: '3s', retry: {} }),
      policy('b', app, { timeout: '2s' }),
      policy('a', app, slow),
    ];
    const { facts } = compiler.update(upserts([...service('app', 1), web(), ...rivals]));
    expect(contentsOf(compiler)).toMatchObject([{ timeout: 1000, retry: { attempts: 3 } }]);
    const reported = expect.stringMatching(/default\/a .* `timeout`/);
    expect(['a', 'b', 'c'].map((name) => facts?.get(`BackendPolicy/default/${name}`))).toMatchObject([
      [{ reason: 'Accepted', message: '', ancestorRef: { group: '', ...app, namespace: 'default' } }],
      [{ reason: 'Conflicted', message: reported }],
      [{ reason: 'Accepted', message: reported }],
    ]);
  });

  it("may only target a class from the operator's namespace", () => {
    const objects = [web(), policy('a', ourClass, slow)];
    const refused = compiled(objects, { operatorNamespace: 'system' });
    expect(findingsOf(refused)).toEqual(['BackendPolicy/default/a TargetNotAllowed spec.targetRefs[0].kind']);
    expect(contentsOf(refused)).toMatchObject([{ timeout: 60_000 }]);
    expect(contentsOf(compiled(objects, { operatorNamespace: 'default' }))).toMatchObject([{ timeout: 1000 }]);
  });

  it('of another namespace reaches routes, but never a Pipeline', () => {
    const from = [
      { group: 'easegress.megaease.com', kind: 'Pipeline', namespace: 'default' },
      { group: 'gateway.networking.k8s.io', kind: 'HTTPRoute', namespace: 'default' },
    ];
    const grant = {
      apiVersion: 'gateway.networking.k8s.io/v1beta1',
      kind: 'ReferenceGrant',
      metadata: { name: 'all', namespace: 'far' },
      spec: { from, to: [{ group: '', kind: 'Service' }] },
    };
    const far = { name: 'app', namespace: 'far', port: 80 };
    const compiler = compiled([
      ...service('app', 1, { namespace: 'far' }),
      grant,
      inNamespace('far', policy('a', app, slow)),
      proxying({ service: far }),
      edgeRoute('r', { backendRefs: [far] }),
    ]);
    expect(findingsOf(compiler)).toEqual([]);
    const timeouts = upstreamsOf(compiler).map(({ origins, content }) => [origins[0]?.kind, content.timeout]);
    expect(Object.fromEntries(timeouts)).toEqual({ HTTPRoute: 1000, Pipeline: 0 });
  });

  it('reaches a Service of type ExternalName', () => {
    const spec = { type: 'ExternalName', externalName: 'api.example.com', ports: [{ name: 'http', port: 80 }] };
    const alias = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'app' }, spec };
    const options = { ingress: { ...ingressOptions.absent, externalNames: true } };
    const compiler = compiled([web(), edgeRoute('r'), policy('a', app, slow)], options);
    compiler.update(upserts([alias]));
    expect(contentsOf(compiler)).toMatchObject([1, 2].map(() => ({ timeout: 1000, endpoints: null })));
  });

  it('changes only the upstreams below it when it is edited, and leaves no trace when it is deleted', () => {
    const users = [web(), web({}, 'other'), edgeRoute('r')];
    const targetRefs = [{ kind: 'Ingress', name: 'web' }, edge];
    const versionWith = (timeout: string) => upserts([object('BackendPolicy', 'a', { targetRefs, timeout })]);
    const compiler = compiled(users);
    compiler.update(versionWith('1s'));
    const { upserts: changed, removes } = compiler.update(versionWith('2s'));
    expect([...changed.map(({ unit }) => `${unit.kind} ${unit.origins[0]?.name}`), ...removes]).toEqual([
      'upstream r',
      'upstream web',
    ]);
    compiler.update(versionWith('2s').map(({ object: raw }) => ({ type: 'delete', key: keyOf(raw) })));
    expect(compiler.units()).toEqual(compiled(users).units());
  });
});

const grpcRoute = edgeRoute('r', {}, 'GRPCRoute');
const speaking = (appProtocol: string) => ({
  ...service('app', 1)[0],
  spec: { ports: [{ name: 'http', port: 80, appProtocol }] },
});

describe('time limits', () => {
  const limits = { timeout: '3s', timeLimiter: { timeoutDuration: '10s' } };
  const general = [policy('a', edge, limits), policy('b', ourClass, limits)];
  const exemptions = (...objects: Fields[]) => contentsOf(compiled([...general, ...objects]))[0]?.notForGrpc;

  it('of a class or Gateway spare gRPC wherever a backend speaks HTTP/2', () => {
    const both = ['timeout', 'timeLimit'];
    expect(exemptions(grpcRoute)).toEqual(both);
    expect(exemptions(nginx('backend-protocol', 'GRPC'))).toEqual(both);
    expect(exemptions(web(), speaking('grpc'))).toEqual(both);
    expect(exemptions(edgeRoute('r'), speaking('kubernetes.io/h2c'))).toEqual(both);
    expect(exemptions(edgeRoute('r'))).toBeUndefined();
  });

  it('of a Service or route apply to gRPC', () => {
    const own = policy('c', app, { timeout: '5s' });
    for (const backend of [grpcRoute, nginx('backend-protocol', 'GRPC')]) {
      const [content] = contentsOf(compiled([...general, backend, own]));
      expect(content).toMatchObject({ timeout: 5000, notForGrpc: ['timeLimit'] });
    }
    expect(exemptions(grpcRoute, policy('c', { kind: 'GRPCRoute', name: 'r' }, limits))).toBeUndefined();
  });

  it("of a class yield to an Ingress's own timeout, but those of a Service do not", () => {
    const report = nginx('proxy-read-timeout', '3600');
    const limitOf = (...objects: Fields[]) => contentsOf(compiled([...general, ...objects]))[0]?.timeLimit;
    expect([limitOf(web()), limitOf(report), limitOf(report, policy('c', app, limits))]).toEqual([
      10_000,
      undefined,
      10_000,
    ]);
  });
});

describe('a hash key', () => {
  const byHeader = { loadBalance: { headerHashKey: 'X-User' } };
  const hashing = policy('hashing', app, { loadBalance: { policy: 'consistentHash' } });

  it.each([
    ['a pool', [proxying(byHeader)]],
    ['an annotation', [web({ 'easegress.ingress.kubernetes.io/proxy-header-hash-key': 'X-User' })]],
    ['a BackendPolicy', [web(), policy('key', app, byHeader)]],
    ['a list', [edgeRoute('r'), policy('key', route, { loadBalance: { hashKey: [{ source: 'uri' }] } })]],
  ])('in %s gets a warning unless some policy hashes', (_, objects) => {
    expect(findingsOf(compiled(objects))).toEqual([expect.stringContaining('FieldWithoutEffect')]);
    expect(findingsOf(compiled([...objects, hashing]))).toEqual([]);
  });

  it('of a Gateway need not be used by every route', () => {
    expect(findingsOf(compiled([edgeRoute('r'), policy('key', edge, byHeader)]))).toEqual([]);
  });
});

describe('a health check', () => {
  const check = (target: Fields, healthCheck: Fields) => policy('check', target, { healthCheck });

  it.each([
    ['HTTP for a GRPCRoute', grpcRoute, edge, { uri: '/healthz' }, false],
    ['gRPC for an HTTP/1.1 backend', edgeRoute('r'), edge, { grpc: {} }, false],
    ['TLS for a cleartext backend', web(), ourClass, { scheme: 'https' }, false],
    ['HTTP on another port', grpcRoute, edge, { uri: '/healthz', port: 8081 }, true],
    ['HTTP with a protocol of its own', grpcRoute, edge, { uri: '/healthz', protocol: 'http1' }, true],
    ['HTTP that the Service asks for', grpcRoute, app, { uri: '/healthz' }, true],
  ])('by %s', (...[, backend, target, settings, isKept]) => {
    const compiler = compiled([backend, check(target, settings)]);
    expect(contentsOf(compiler)[0]?.health !== undefined).toBe(isKept);
    expect(findingsOf(compiler).filter((found) => found.includes('PoolSettingIgnored'))).toHaveLength(isKept ? 0 : 1);
  });

  it('can send the hostname of its Ingress or route, unless it sets a host itself', () => {
    const named = (...hostnames: string[]) => {
      const plain = edgeRoute('r');
      return { ...plain, spec: { ...(plain['spec'] as Fields), hostnames } };
    };
    const hostOf = (backend: Fields, headers = {}) =>
      contentsOf(compiled([backend, check(app, { useRouteHost: true, headers })]))[0]?.health?.probes[0]?.headers;
    expect(hostOf(named('two'))).toEqual({ Host: 'two' });
    expect(hostOf(web())).toEqual({ Host: 'web' });
    expect(hostOf(web(), { host: 'inner' })).toEqual({ host: 'inner' });
  });
});
