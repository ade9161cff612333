// What the conversion says and closes where Envoy Gateway acts differently, and how far it lets trust reach.

import { describe, expect, it } from 'vitest';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import {
  envoyObject,
  envoyPolicy,
  gatewayApiObject,
  hostRoute,
  routeFilterRef,
} from '#test/support/fixtures/envoy-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { convertEnvoyGateway } from './command.ts';

const listeners = [80, 81].map((port) => ({ name: `http-${port}`, protocol: 'HTTP', port }));
const gateway = (name: string, spec: Mapping = {}) =>
  gatewayApiObject('Gateway', name, { gatewayClassName: 'eg', listeners, ...spec });
const tuned = (spec: Mapping) => [
  gateway('edge', {
    infrastructure: { parametersRef: { group: 'gateway.envoyproxy.io', kind: 'EnvoyProxy', name: 'tuned' } },
  }),
  envoyObject('EnvoyProxy', 'tuned', spec),
];
const client = (spec: Mapping, target = 'edge') => envoyPolicy('ClientTrafficPolicy', `Gateway/${target}`, spec);
const hops = (numTrustedHops: number) => ({ clientIPDetection: { xForwardedFor: { numTrustedHops } } });
const officeOnly = envoyPolicy('SecurityPolicy', 'Gateway/edge', {
  authorization: { rules: [{ action: 'Allow', principal: { clientCIDRs: ['10.0.0.0/8'] } }] },
});
const all = ['0.0.0.0/0', '::/0'];

async function convert(...objects: Mapping[]) {
  const run = (...flags: string[]) =>
    runCommand(convertEnvoyGateway, ['-f', '-', '-o', 'json', ...flags], manifest(...objects));
  const { code, out, err } = await run();
  const { gatewayAPI, proxy } = JSON.parse((await run('--values')).out);
  const classes = [...out.matchAll(/"gatewayClassName": *"([^"]+)/g)].map(([, name]) => name);
  return { code, out, err, classes, proxy, fleets: gatewayAPI.fleets, isClosed: out.includes('"closed"') };
}

describe('trust in every peer', () => {
  it.each<[Mapping, string, Mapping]>([
    [hops(2), 'realIpFrom', { trustedHops: 2, trustForwardedProto: true }],
    [{ proxyProtocol: { optional: true }, enableProxyProtocol: true }, 'optionalProxyProtocolFrom', {}],
    [{ proxyProtocol: { optional: false } }, 'proxyProtocolFrom', {}],
    [{ enableProxyProtocol: true }, 'proxyProtocolFrom', {}],
  ])('by %j only reaches the Gateway of the policy', async (spec, list, more) => {
    const { code, err, classes, proxy, fleets } = await convert(
      gateway('edge'),
      gateway('inner'),
      client(spec),
      officeOnly,
    );
    expect([code, proxy, fleets]).toEqual([0, {}, [{ name: expect.any(String), proxy: { [list]: all, ...more } }]]);
    expect(classes).toEqual([`easegress-${fleets[0].name}`, 'easegress-separate']);
    expect(err).toContain(`narrow \`proxy.${list}\``);
  });

  it.each<[string, Mapping[], boolean]>([
    ['one listener', [client(hops(1), 'edge/http-80')], true],
    ['all but one listener', [client(hops(1)), client({}, 'edge/http-80')], true],
    ['each listener', [client(hops(1), 'edge/http-80'), client(hops(1), 'edge/http-81')], false],
  ])('is only carried over for a whole Gateway: %s', async (_, policies, isLost) => {
    const { isClosed, fleets } = await convert(gateway('edge'), officeOnly, ...policies);
    expect([isClosed, fleets === undefined]).toEqual([isLost, isLost]);
  });

  it.each<[string, Mapping, boolean]>([
    ['its own', { name: 'edge', namespace: 'default' }, true],
    ["another Gateway's", { name: 'edge' }, false],
  ])('is not carried over to a ListenerSet whose policy lacks it: %s', async (_, parentRef, isLost) => {
    const team = { namespace: 'team' };
    const { isClosed, fleets } = await convert(
      gateway('edge', { allowedListeners: { namespaces: { from: 'All' } } }),
      gatewayApiObject('ListenerSet', 'extra', { parentRef, listeners }, team),
      envoyPolicy('ClientTrafficPolicy', 'ListenerSet/extra', {}, team),
      client(hops(1)),
      officeOnly,
    );
    expect([isClosed, fleets === undefined]).toEqual([isLost, isLost]);
  });

  it('keeps the restrictions of the Service, also those of an earlier conversion', async () => {
    const envoyService = { type: 'ClusterIP' };
    const first = await convert(...tuned({ provider: { kubernetes: { envoyService } } }), client(hops(1)));
    expect(first.fleets).toMatchObject([{ service: envoyService, proxy: { trustedHops: 1 } }]);
    const again = await convert(gateway('edge', { gatewayClassName: 'easegress-tuned' }), client(hops(1)));
    expect(again).toMatchObject({
      classes: ['easegress-tuned'],
      fleets: [{ name: 'tuned', proxy: { trustedHops: 1 } }],
    });
  });
});

const deployment = (envoyDeployment: Mapping) => ({
  provider: { type: 'Kubernetes', kubernetes: { envoyDeployment } },
});
const patched = (container: Mapping) =>
  deployment({ patch: { value: { spec: { template: { spec: { containers: [{ name: 'envoy', ...container }] } } } } } });

it.each<[Mapping, string]>([
  [{ logging: { level: { default: 'warn' } }, preserveRouteOrder: false, extraArgs: [] }, 'harmless'],
  [patched({ livenessProbe: { timeoutSeconds: 5 } }), 'harmless'],
  [deployment({ replicas: 3 }), 'reported'],
  [{ mergeGateways: true }, 'reported'],
  [
    deployment({ patch: { value: { spec: { template: { spec: { affinity: { podAntiAffinity: {} } } } } } } }),
    'reported',
  ],
  [patched({ lifecycle: { preStop: { sleep: { seconds: 120 } } } }), 'reported'],
  [patched({ lifecycle: { preStop: { exec: { command: ['/bin/sh', '-c', 'sleep 120'] } } } }), 'reported'],
  [patched({ lifecycle: { preStop: { exec: { command: ['/bin/sh', '-c', 'sleep 120; ./other'] } } } }), 'closed'],
  [{ preserveRouteOrder: true }, 'closed'],
  [{ bootstrap: { value: 'a' } }, 'closed'],
  [{ backendTLS: { minVersion: '1.3' } }, 'closed'],
  [patched({ image: 'firewall' }), 'closed'],
  [{ ofLaterVersion: {} }, 'closed'],
])('judges the EnvoyProxy %j as %s', async (spec, verdict) => {
  const { err, isClosed } = await convert(...tuned(spec));
  expect([err.includes('not carried over'), isClosed]).toEqual([verdict !== 'harmless', verdict === 'closed']);
});

it.each<Mapping>([
  { matches: [{ cookies: [{ name: 'staff', value: '1' }] }] },
  { directResponse: { body: { inline: '%REQ(host)%' } } },
  { urlRewrite: { path: { type: 'ReplaceRegexMatch', replaceRegexMatch: { pattern: '%20', substitution: '-' } } } },
  { urlRewrite: { hostname: { type: 'PathRegex', pathRegex: { pattern: '/a', substitution: 'b' } } } },
])('closes the rule of the HTTPRouteFilter %j', async (spec) => {
  const route = hostRoute('shop', { rules: [{ filters: [routeFilterRef('odd')] }] });
  expect(await convert(gateway('edge'), route, envoyObject('HTTPRouteFilter', 'odd', spec))).toMatchObject({
    code: 1,
    isClosed: true,
  });
});

it.each<[Mapping, boolean]>([
  [{ active: { type: 'HTTP', http: { path: '/health' } } }, true],
  [{ passive: { maxEjectionPercent: 100 } }, true],
  [{ passive: {} }, false],
])('warns of the missing panic mode for %j: %s', async (healthCheck, warns) => {
  const { err } = await convert(gateway('edge'), envoyPolicy('BackendTrafficPolicy', 'Gateway/edge', { healthCheck }));
  expect(err.includes('panic mode')).toBe(warns);
});

it('names all tuning in one note', async () => {
  const http2 = { initialStreamWindowSize: '512Ki', initialConnectionWindowSize: '8Mi' };
  const { code, err } = await convert(
    gateway('edge'),
    client({ connection: { bufferLimit: '4Mi', maxAcceptPerSocketEvent: 0 }, http2 }),
    envoyPolicy('BackendTrafficPolicy', 'Gateway/edge', { connection: { bufferLimit: '8Mi' }, http2 }),
  );
  expect({ code, lines: err.match(/^.*(?:bufferLimit|Window|PerSocket).*$/gm) }).toEqual({
    code: 0,
    lines: [
      expect.stringMatching(/^note: .*bufferLimit, .*PerSocketEvent, .*StreamWindowSize, .*ConnectionWindowSize$/),
    ],
  });
});

it("joins the lifetime of connections with the port's other limits", async () => {
  const connection = { connectionLimit: { value: 100, maxConnectionDuration: '1h' } };
  const timeout = { http: { requestHeadersReceivedTimeout: '5s' } };
  const { code, proxy } = await convert(gateway('edge'), client({ connection, timeout }));
  expect({ code, port: proxy.ports[0] }).toMatchObject({
    code: 0,
    port: { maxConnections: 100, limits: { connectionLifetime: '1h', headerTimeout: '5s' } },
  });
});

it.each<[string, Mapping, string[]]>([
  ['global', {}, ['log']],
  ['local', { clientSelectors: [{ headers: [{ name: 'x-user', type: 'Distinct' }] }] }, ['log']],
  ['local', {}, ['enforce']],
  ['global', { cost: { request: { number: 5 } } }, []],
  ['global', { limit: { requests: 0, unit: 'Hour' } }, []],
])('converts a %s limit in shadow mode with %j to the modes %j', async (type, more, modes) => {
  const rules = [{ shadowMode: true, limit: { requests: 5, unit: 'Hour' }, ...more }];
  const policy = envoyPolicy('BackendTrafficPolicy', 'Gateway/edge', { rateLimit: { [type]: { rules } } });
  const { code, out, isClosed } = await convert(gateway('edge'), policy);
  const limiters = (JSON.parse(out).items as { spec: { beforePipeline?: { filters: Mapping[] } } }[])
    .flatMap(({ spec }) => spec.beforePipeline?.filters ?? [])
    .filter(({ kind }) => kind === 'RateLimiter');
  expect({ code, isClosed, modes: limiters.map(({ mode = 'enforce' }) => mode) }).toEqual({
    code: 0,
    isClosed: false,
    modes,
  });
});

it.each([
  [{ lua: [{ inline: 'script' }] }, 'a Rewriter'],
  [{ wasm: [{ name: 'pages' }] }, 'a WasmHost'],
])('closes the extension %j, and names %s', async (spec, remedy) => {
  const { isClosed, err } = await convert(gateway('edge'), envoyPolicy('EnvoyExtensionPolicy', 'Gateway/edge', spec));
  expect({ isClosed, err }).toEqual({ isClosed: true, err: expect.stringContaining(remedy) });
});

describe('a Backend with `fallback`', () => {
  const backend = (name: string, more: Mapping = {}) =>
    envoyObject('Backend', name, { endpoints: [{ fqdn: { hostname: `${name}.test`, port: 80 } }], ...more });
  const ref = (name: string, more: Mapping = {}) => ({
    group: 'gateway.envoyproxy.io',
    kind: 'Backend',
    name,
    ...more,
  });
  const tls = (sni: string) => ({ tls: { wellKnownCACertificates: 'System', sni } });

  /** The servers of each backend of the converted rule, and of its standby. */
  async function served(backendRefs: Mapping[], main: Mapping = {}, spare: Mapping = {}) {
    const route = hostRoute('shop', { rules: [{ backendRefs }] });
    const objects = [gateway('edge'), route, backend('main', main), backend('spare', { fallback: true, ...spare })];
    const { code, out, err } = await convert(...objects);
    const { items } = JSON.parse(out);
    const named = (kind: string, name: string) =>
      items.find((one: { kind: string; metadata: Mapping }) => one.kind === kind && one.metadata['name'] === name)
        ?.spec;
    const backends = named('HTTPRoute', 'shop').rules[0].backendRefs.map(({ name }: { name: string }) => {
      const [pool] = named('Pipeline', name)?.filters[0].pools ?? [];
      return { main: pool?.servers[0].url ?? name, standby: pool?.standby?.servers[0].url };
    });
    return { code, backends, warning: /becomes its standby|loses its fallback/.exec(err)?.[0] };
  }

  it.each([
    [{}, 'http://spare.test:80'],
    [tls('spare.test'), 'https://spare.test:80'],
  ])('becomes the standby of the other Backends of its rule, with %j', async (spare, standby) => {
    expect(await served([ref('spare'), ref('main')], {}, spare)).toEqual({
      code: 0,
      backends: [{ main: 'http://main.test:80', standby }],
      warning: 'becomes its standby',
    });
  });

  it.each<[string, Mapping[], Mapping, Mapping]>([
    ['other TLS settings', [ref('main'), ref('spare')], tls('main.test'), tls('spare.test')],
    ['filters', [ref('main'), ref('spare', { filters: [{ type: 'RequestHeaderModifier' }] })], {}, {}],
    ['a Service as the main backend', [{ name: 'app', port: 80 }, ref('spare')], {}, {}],
  ])('gets no requests with %s', async (_, backendRefs, main, spare) => {
    expect(await served(backendRefs, main, spare)).toEqual({
      code: 0,
      backends: [{ main: expect.not.stringContaining('spare') }],
      warning: 'loses its fallback',
    });
  });

  it('stays an ordinary backend if it is alone', async () => {
    expect(await served([ref('spare')])).toEqual({ code: 0, backends: [{ main: 'http://spare.test:80' }] });
  });
});
