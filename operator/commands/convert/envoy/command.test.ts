import { load, loadAll } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { envoyObject, envoyPolicy, gatewayApiObject, hostRoute } from '#test/support/fixtures/envoy-manifests.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { validate } from '../../validate.ts';
import { convertEnvoyGateway } from './command.ts';

type Fields = Readonly<Record<string, unknown>>;

interface Written {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: Fields & { readonly filters?: readonly Fields[] };
}

const http = { name: 'http', protocol: 'HTTP', port: 80 };
const edge = (...listeners: Fields[]): Fields =>
  gatewayApiObject('Gateway', 'edge', { gatewayClassName: 'eg', listeners: [http, ...listeners] });
const security = (spec: Fields, target = 'HTTPRoute/shop'): Fields => envoyPolicy('SecurityPolicy', target, spec);
const traffic = (spec: Fields, target = 'HTTPRoute/shop'): Fields => envoyPolicy('BackendTrafficPolicy', target, spec);
const client = (spec: Fields): Fields => envoyPolicy('ClientTrafficPolicy', 'Gateway/edge', spec);
const basicAuth = { users: { name: 'users' } };
const allow = (principal: Fields): Fields => ({ authorization: { rules: [{ action: 'Allow', principal }] } });
const provider = { name: 'a', remoteJWKS: { uri: 'https://login.test/keys' } };

async function convert(
  objects: readonly Fields[],
  { flags = [] as string[], routing = [edge(), hostRoute('shop')] } = {},
) {
  const result = await runCommand(convertEnvoyGateway, ['-f', '-', ...flags], manifest(...routing, ...objects));
  const written = loadAll(result.out) as Written[];
  return { ...result, written, specOf: (kind: string) => written.findLast((one) => one.kind === kind)?.spec };
}

describe('easegress convert envoy-gateway', () => {
  it.each<[string, Fields, Fields]>([
    ['the default retry', { retry: {} }, { retry: { maxAttempts: 3, waitDuration: '25ms' }, failureCodes: [503] }],
    [
      'a retry of resets alone',
      { retry: { numRetries: 1, retryOn: { triggers: ['reset'] } } },
      { retry: { maxAttempts: 2 }, failureCodes: [599] },
    ],
    [
      'a timeout',
      { timeout: { http: { requestTimeout: '2m' } } },
      { timeout: '2m', timeLimiter: { timeoutDuration: '2m' } },
    ],
    [
      'compression',
      { compressor: [{ type: 'Brotli', brotli: {} }, { type: 'Gzip' }] },
      { compression: { encodings: ['br', 'gzip'] } },
    ],
    [
      'a hash',
      { loadBalancer: { type: 'ConsistentHash', consistentHash: { type: 'Header', header: { name: 'X-Id' } } } },
      { loadBalance: { policy: 'consistentHash', hashKey: [{ source: 'header', name: 'X-Id' }] } },
    ],
    [
      'a generated cookie',
      {
        loadBalancer: { type: 'ConsistentHash', consistentHash: { type: 'Cookie', cookie: { name: 'id', ttl: '1h' } } },
      },
      {
        loadBalance: {
          hashKey: [{ source: 'cookie', name: 'id' }],
          stickySession: { lbCookieName: 'lb-id', lbCookieExpire: '1h' },
        },
      },
    ],
    [
      'health checks',
      { healthCheck: { active: { type: 'HTTP', http: { path: '/up' } }, passive: {} } },
      {
        healthCheck: { uri: '/up', interval: '3s', fails: 3, match: { statusCodes: [[200, 200]] } },
        outlierDetection: { maxEjectionPercent: 10 },
      },
    ],
    ['a limit of requests', { circuitBreaker: { maxParallelRequests: 5 } }, { maxConcurrentRequests: 5 }],
    ['buffering', { requestBuffer: { limit: '1Ki', mode: 'BufferAndLimit' } }, { bufferRequests: true }],
  ])('carries %s over into a valid BackendPolicy', async (_, spec, expected) => {
    const { code, err, out, specOf } = await convert([traffic(spec)]);
    expect([code, specOf('BackendPolicy')]).toMatchObject([0, expected]);
    expect(err).toMatch(/carried over (\d+) of \1 field/);
    const route = specOf('HTTPRoute') === undefined ? [hostRoute('shop')] : [];
    const input = `${out}---\n${manifest(...service('app', 1), ...route)}`;
    expect(await runCommand(validate, ['-f', '-'], input)).toMatchObject({ code: 0 });
  });

  it('sends the claims of a token in the headers that the policy names', async () => {
    const claimToHeaders = [{ header: 'x-email', claim: 'user.email' }];
    const { code, specOf } = await convert([security({ jwt: { providers: [{ ...provider, claimToHeaders }] } })]);
    expect([code, specOf('Pipeline')?.filters]).toMatchObject([0, [{ claimHeaders: { 'x-email': 'user.email' } }]]);
  });

  it('names each field that it does not carry over, and counts the fields', async () => {
    const responseOverride = [
      { match: { statusCodes: [{ value: 404 }] }, response: { body: { inline: 'gone' } } },
      { match: { statusCodes: [{ value: 500 }] }, redirect: { hostname: 'a.test' } },
    ];
    const { code, err, specOf } = await convert([
      traffic({ responseOverride, dns: { lookupFamily: 'IPv4' }, retry: { numRetries: 5000 } }),
    ]);
    expect([code, specOf('BackendPolicy'), specOf('Pipeline')?.filters]).toMatchObject([
      0,
      undefined,
      [{ pages: [{ codes: [404], body: 'gone' }] }],
    ]);
    expect(err).toContain('not carried over: spec.dns.lookupFamily: it has no counterpart');
    expect(err).toContain(
      'spec.responseOverride[1].match.statusCodes[0].value, spec.responseOverride[1].redirect.hostname',
    );
    expect(err).toContain('spec.retry.numRetries: the result would be invalid');
    expect(err).toContain('carried over 2 of 6 fields in 1 object');
  });

  it.each<[string, string, Fields[]]>([
    ['an unknown section', 'spec.csrf', [security({ csrf: {} })]],
    ['an unknown field', 'spec.basicAuth.groups', [security({ basicAuth: { ...basicAuth, groups: ['a'] } })]],
    ['a value of the wrong type', 'principal.clientCIDRs', [security(allow({ clientCIDRs: '10.0.0.0/8' }))]],
    ['an invalid value', 'would be invalid', [security(allow({ clientCIDRs: ['office'] }))]],
    ['a second provider', 'providers[1].name', [security({ jwt: { providers: [provider, provider] } })]],
    [
      'two claims for one header',
      'only one claim',
      [
        security({
          jwt: { providers: [{ ...provider, claimToHeaders: ['b', 'c'].map((claim) => ({ header: 'a', claim })) }] },
        }),
      ],
    ],
    [
      'a symmetric key',
      'not printed',
      [security({ jwt: { providers: [{ localJWKS: { inline: '{"keys":[{"k":"hidden"}]}' } }] } })],
    ],
    [
      'a credential in a rule',
      'not printed',
      [security(allow({ headers: [{ name: 'X-Api-Key', values: ['hidden'] }] }))],
    ],
    [
      'API keys without their Secret',
      'add the Secret',
      [security({ apiKeyAuth: { credentialRefs: [{ name: 'a' }], extractFrom: [{ headers: ['a'] }] } })],
    ],
    [
      'addresses from a custom header',
      'finds client addresses',
      [
        security(allow({ clientCIDRs: ['10.0.0.0/8'] })),
        client({ clientIPDetection: { customHeader: { name: 'X-Client' } } }),
      ],
    ],
    [
      'a merge within a section',
      'write the merged policy',
      [security({ basicAuth }, 'Gateway/edge'), security({ basicAuth, mergeType: 'JSONMerge' })],
    ],
    [
      'a rate limit with costs',
      'cost.request.number',
      [
        traffic({
          rateLimit: { global: { rules: [{ limit: { requests: 1, unit: 'Day' }, cost: { request: { number: 5 } } }] } },
        }),
      ],
    ],
    [
      'an extension',
      'spec.lua[0].inline',
      [envoyPolicy('EnvoyExtensionPolicy', 'HTTPRoute/shop', { lua: [{ inline: 'hidden' }] })],
    ],
    [
      'a Backend without an address',
      'unix.path',
      [envoyObject('Backend', 'a', { endpoints: [{ unix: { path: '/hidden' } }] })],
    ],
  ])('closes the route for %s', async (_, reason, objects) => {
    const { code, out, err, specOf } = await convert(objects);
    expect([code, specOf('Pipeline')?.filters?.[0]]).toMatchObject([
      1,
      { name: 'closed', steps: [{ do: [{ respond: { status: 503 } }] }] },
    ]);
    expect(err).toContain(reason);
    expect(out + err).not.toContain('hidden');
  });

  it('gives a Gateway its own address, and prints the values of the chart', async () => {
    const policy = client({
      http3: {},
      tls: { minVersion: '1.3' },
      clientIPDetection: { xForwardedFor: { trustedCIDRs: ['10.0.0.0/8'] } },
    });
    expect((await convert([policy])).specOf('Gateway')).toMatchObject({ gatewayClassName: 'easegress-separate' });
    expect(load((await convert([policy], { flags: ['--values'] })).out)).toEqual({
      gatewayAPI: { enabled: true, separate: { enabled: true }, service: { externalTrafficPolicy: 'Local' } },
      proxy: {
        trustedPeers: ['10.0.0.0/8'],
        http3: true,
        ports: [
          { name: 'http', port: 80 },
          { name: 'https', port: 443, https: true, tls: { minVersion: 'TLSv1.3' } },
        ],
      },
    });
  });

  it('closes TCP listeners and routes that an address list protected', async () => {
    const routing = [
      edge({ name: 'db', protocol: 'TCP', port: 5432 }),
      gatewayApiObject('TCPRoute', 'db', { parentRefs: [{ name: 'edge' }] }),
    ];
    const office = allow({ clientCIDRs: ['10.0.0.0/8'] });
    const [ofGateway, ofRoute] = [
      await convert([security(office, 'Gateway/edge')], { routing }),
      await convert([security(office, 'TCPRoute/db')], { routing }),
    ];
    expect([ofGateway.code, ofGateway.specOf('Gateway')?.['listeners']]).toEqual([1, [http]]);
    expect([ofRoute.code, ofRoute.specOf('TCPRoute')]).toEqual([1, { parentRefs: [] }]);
  });

  it('lets the oldest policy win, and resolves selectors', async () => {
    const targetSelectors = [{ kind: 'HTTPRoute', matchLabels: { tier: 'a' } }];
    const policy = (name: string, year: number): Fields =>
      envoyObject(
        'SecurityPolicy',
        name,
        { targetSelectors, basicAuth },
        { creationTimestamp: `${year}-01-01T00:00:00Z` },
      );
    const routing = [edge(), hostRoute('other'), hostRoute('shop', {}, { labels: { tier: 'a' } })];
    const { written } = await convert([policy('new', 2026), policy('old', 2025)], { routing });
    expect(written.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).toEqual([
      'Pipeline security-old',
      'GlobalFilter edge-edge',
      'HTTPRoute shop',
      'Gateway edge',
    ]);
  });

  it('extends ReferenceGrants to the new objects', async () => {
    const from = [{ group: 'gateway.envoyproxy.io', kind: 'SecurityPolicy', namespace: 'default' }];
    const grant = gatewayApiObject(
      'ReferenceGrant',
      'users',
      { from, to: [{ group: '', kind: 'Secret' }] },
      { namespace: 'auth' },
    );
    const { specOf } = await convert([grant, security({ basicAuth: { users: { name: 'users', namespace: 'auth' } } })]);
    expect(specOf('ReferenceGrant')?.['from']).toMatchObject([
      { kind: 'Pipeline', namespace: 'default' },
      { kind: 'GlobalFilter' },
    ]);
  });

  it('keeps the context extensions of a gRPC check, with the defaults that the API server writes', async () => {
    const backendRefs = [{ group: '', kind: 'Service', name: 'check', port: 80, weight: 1 }];
    const contextExtensions = [{ name: 'robots', type: 'Value', value: 'true' }];
    const { code, specOf } = await convert([
      security({ extAuth: { grpc: { backendRefs }, failOpen: false, contextExtensions } }),
    ]);
    expect([code, specOf('Pipeline')?.filters]).toMatchObject([0, [{ contextExtensions: { robots: 'true' } }]]);
  });

  it('keeps TLS to a Backend', async () => {
    const backend = envoyObject('Backend', 'api', { endpoints: [{ fqdn: { hostname: 'api.test', port: 443 } }] });
    const validation = { hostname: 'a.test', wellKnownCACertificates: 'System' };
    const policy = gatewayApiObject('BackendTLSPolicy', 'api', {
      targetRefs: [{ kind: 'Backend', name: 'api' }],
      validation,
    });
    expect((await convert([backend, policy])).specOf('Pipeline')?.filters).toMatchObject([
      { pools: [{ servers: [{ url: 'https://api.test:443' }] }], mtls: { serverName: 'a.test' } },
    ]);
  });

  it('prints the same objects when it is run on its own result', async () => {
    const policies = [
      security({ basicAuth }),
      client({ tls: { clientValidation: { caCertificateRefs: [{ name: 'ca' }] } } }),
    ];
    const first = await convert(policies, {
      routing: [edge({ name: 'https', protocol: 'HTTPS', port: 443 }), hostRoute('shop')],
    });
    expect(first.specOf('Gateway')).toHaveProperty('tls.frontend.default.validation.caCertificateRefs.0.name', 'ca');
    expect((await convert(policies, { routing: first.written.map((one) => ({ ...one })) })).out).toBe(first.out);
  });

  const verifying = (name: string): Fields => ({ tls: { clientValidation: { caCertificateRefs: [{ name }] } } });
  const https = (name: string, port: number): Fields => ({ name, protocol: 'HTTPS', port });

  it('leaves a listener out if an earlier conversion does not verify its clients', async () => {
    const onListener = (name: string) => envoyPolicy('ClientTrafficPolicy', `Gateway/edge/${name}`, verifying(name));
    const first = await convert([onListener('a')], { routing: [edge(https('a', 443), https('b', 8443))] });
    const routing = first.written.map((one) => ({ ...one }));
    const { err, specOf } = await convert([onListener('a'), onListener('b')], { routing });
    expect(err).toContain('listener b is left out');
    expect(specOf('Gateway')).toMatchObject({ listeners: [{ name: 'http' }, { name: 'a' }] });
  });

  it.each([
    [443, true],
    [8443, false],
  ])('closes ListenerSets on port %i if they would lose the client validation: %s', async (port, isClosed) => {
    const set = gatewayApiObject('ListenerSet', 'more', { parentRef: { name: 'edge' }, listeners: [https('b', port)] });
    const exempt = envoyPolicy('ClientTrafficPolicy', 'Gateway/edge/a', { http3: {} });
    const { err } = await convert([client(verifying('ca')), exempt], { routing: [edge(https('a', 443)), set] });
    expect(err.includes('`allowedListeners` is left out')).toBe(isClosed);
  });

  const parametersRef = { group: 'gateway.envoyproxy.io', kind: 'EnvoyProxy', name: 'inner', namespace: 'default' };
  const gatewayClass = gatewayApiObject('GatewayClass', 'eg', {
    controllerName: 'gateway.envoyproxy.io/x',
    parametersRef,
  });
  const envoyProxy = (envoyService: Fields, more: Fields = {}): Fields =>
    envoyObject('EnvoyProxy', 'inner', { provider: { kubernetes: { envoyService } }, ...more });

  it.each<Fields>([
    { loadBalancerSourceRanges: ['203.0.113.0/24'], annotations: { 'lb.test/scheme': 'internal' } },
    { type: 'ClusterIP' },
    { loadBalancerClass: 'vpn' },
  ])('gives a Gateway a fleet for the Service %j', async (settings) => {
    const objects = [gatewayClass, envoyProxy({ externalTrafficPolicy: 'Local', ...settings })];
    const { code, specOf } = await convert(objects);
    expect([code, specOf('Gateway')?.['gatewayClassName']]).toEqual([0, 'easegress-inner']);
    expect(load((await convert(objects, { flags: ['--values'] })).out)).toHaveProperty('gatewayAPI.fleets', [
      { name: 'inner', service: settings },
    ]);
  });

  it('keeps the annotations and the address of an internal load balancer on the Gateway', async () => {
    const annotations = { 'lb.test/scheme': 'internal' };
    const objects = [gatewayClass, envoyProxy({ type: 'LoadBalancer', annotations, loadBalancerIP: '10.0.0.9' })];
    expect((await convert(objects)).specOf('Gateway')).toMatchObject({
      gatewayClassName: 'easegress-separate',
      infrastructure: { annotations },
      addresses: [{ value: '10.0.0.9' }],
    });
    expect(load((await convert(objects, { flags: ['--values'] })).out)).toHaveProperty('gatewayAPI.addresses', [
      '10.0.0.9',
    ]);
  });

  it.each<[string, Fields[]]>([
    ['EnvoyProxy default/inner is not in the input', [gatewayClass, traffic({ retry: {} })]],
    ['its GatewayClass is not in the input', [envoyProxy({ type: 'ClusterIP' })]],
    ['patch.value.spec.type', [gatewayClass, envoyProxy({ patch: { value: { spec: { type: 'ClusterIP' } } } })]],
    ['filterOrder', [gatewayClass, envoyProxy({}, { filterOrder: [{ name: 'a', before: 'b' }] })]],
  ])('closes a Gateway and its TCP listeners: %s', async (reason, objects) => {
    const routing = [edge({ name: 'db', protocol: 'TCP', port: 5432 }), hostRoute('shop')];
    const { code, err, written, specOf } = await convert(objects, { routing });
    expect([code, specOf('Gateway')?.['listeners']]).toEqual([1, [http]]);
    expect(written.map(({ metadata }) => metadata.name)).toContain('closed-edge');
    expect(err).toContain(reason);
  });

  it('closes a Gateway whose configuration is patched', async () => {
    const { code, out } = await convert([envoyPolicy('EnvoyPatchPolicy', 'Gateway/edge', { type: 'JSONPatch' })]);
    expect([code, out.includes('status: 503')]).toEqual([1, true]);
  });

  it("closes a route whose login must precede a Gateway's login from another namespace", async () => {
    const inShop = { namespace: 'shop' };
    const routing = [edge(), hostRoute('shop', { parentRefs: [{ name: 'edge', namespace: 'default' }] }, inShop)];
    const extAuth = { grpc: { backendRefs: [{ name: 'check', port: 80 }] } };
    const own = envoyPolicy('SecurityPolicy', 'HTTPRoute/shop', { mergeType: 'JSONMerge', extAuth }, inShop);
    const { code, err, written } = await convert([security({ basicAuth }, 'Gateway/edge'), own], { routing });
    expect([code, err.includes("must run after the route's own filters")]).toEqual([1, true]);
    expect(JSON.stringify(written.find(({ metadata }) => metadata.name === 'closed-edge'))).toContain(
      'HTTPRoute/shop/shop',
    );
  });

  it('keeps the other sections of a closed policy', async () => {
    const { err, specOf } = await convert([security({ basicAuth, csrf: {} })]);
    expect(specOf('Pipeline')?.filters).toMatchObject([{ name: 'closed' }, { name: 'basic-auth' }]);
    expect(err).toContain('carried over 1 of 2 fields');
  });

  it('fails if a kustomization may set the namespace of a policy', async () => {
    const kustomization = { apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', namespace: 'shop' };
    expect(await convert([kustomization, security({ basicAuth })])).toMatchObject({
      code: 1,
      err: expect.stringContaining('another namespace'),
    });
  });

  it('fails if a policy is skipped as a template, or if there is nothing to convert', async () => {
    const template = envoyPolicy('SecurityPolicy', 'HTTPRoute/${APP}', { basicAuth });
    expect(await convert([template, traffic({ retry: {} })])).toMatchObject({
      code: 1,
      err: expect.stringContaining('a policy in it was skipped'),
    });
    expect(await convert([])).toMatchObject({ code: 1, err: expect.stringContaining('no policy or Backend') });
  });
});
