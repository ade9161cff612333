// Backends of HTTPRoutes, from manifests to the bytes that a server gets.

import { createServer, type Server } from 'node:http';
import { createServer as createTls } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, mock } from '#test/support/fixtures/manifests.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

type Fields = Readonly<Record<string, unknown>>;

const authority = testAuthority('backends');
const identity = 'spiffe://cluster.test/ns/default/sa/cart';
const rest = new AsyncDisposableStack();
const ports = { anonymous: 0, known: 0, broken: 0, plain: 0, secure: 0 };
const plainRequests: string[] = [];
let world: World;

function object(kind: string, name: string, spec: Fields, metadata: Fields = {}): Fields {
  return { apiVersion: 'gateway.networking.k8s.io/v1', kind, metadata: { name, ...metadata }, spec };
}

function gateway(name: keyof typeof ports, secret?: string): Fields {
  const tls = secret === undefined ? {} : { tls: { backend: { clientCertificateRef: { name: secret } } } };
  const listeners = [{ name: 'http', protocol: 'HTTP', port: ports[name] }];
  return object('Gateway', name, { gatewayClassName: 'easegress', listeners, ...tls });
}

/** Serves the path `/name` on all Gateways. */
function route(name: string, ...backendRefs: Fields[]): Fields {
  const parentRefs = ['anonymous', 'known', 'broken'].map((each) => ({ name: each }));
  return object('HTTPRoute', name, {
    parentRefs,
    rules: [{ matches: [{ path: { value: `/${name}` } }], backendRefs }],
  });
}

function policy(name: string, validation: Fields = {}, target: Fields = {}, metadata: Fields = {}): Fields {
  const caCertificateRefs = [{ group: '', kind: 'ConfigMap', name: 'ca' }];
  const spec = {
    targetRefs: [{ group: '', kind: 'Service', name, ...target }],
    validation: { caCertificateRefs, hostname: 'cart.test', ...validation },
  };
  return object('BackendTLSPolicy', name, spec, metadata);
}

function served(name: string, port: number): Fields[] {
  return [...service(name, port), route(name, { name, port: 80 })];
}

async function startServer(server: Server): Promise<number> {
  const port = await listen(server);
  rest.defer(() => server.close().closeAllConnections());
  return port;
}

async function answer(path: string, on: keyof typeof ports = 'anonymous'): Promise<string> {
  const { status, body } = await world.get(ports[on], `/${path}`);
  return status === 200 ? body : String(status);
}

const missingCa = { group: '', kind: 'ConfigMap', name: 'absent' };
const invalidPolicies: Readonly<Record<string, readonly [validation: Fields, target?: Fields]>> = {
  'missing-ca': [{ caCertificateRefs: [missingCa] }],
  'garbled-ca': [{ caCertificateRefs: [{ ...missingCa, name: 'garbled' }] }],
  'ca-kind': [{ caCertificateRefs: [{ ...missingCa, kind: 'Bundle' }] }],
  'no-ca': [{ caCertificateRefs: [] }],
  'unknown-set': [{ caCertificateRefs: [], wellKnownCACertificates: 'example.com/ours' }],
  'wildcard-host': [{ hostname: '*.cart.test' }],
  'empty-name': [{ subjectAltNames: [{ type: 'URI' }] }],
  'misspelt-field': [{ subjectAltName: [] }],
  'misspelt-port': [{}, { sectionName: 'htps' }],
};

beforeAll(async () => {
  const { certificate: cert, key } = authority.server('cart.test', identity);
  const options = { cert, key, ca: authority.ca, requestCert: true, rejectUnauthorized: false };
  ports.secure = await startServer(
    createTls(options, ({ socket }, response) => {
      const secure = socket as TLSSocket;
      response.end(`${secure.servername} ${secure.getPeerX509Certificate()?.subject ?? 'nobody'}`);
    }),
  );
  ports.plain = await startServer(
    createServer(({ url = '' }, response) => {
      plainRequests.push(url);
      response.end('plain');
    }),
  );
  for (const name of ['anonymous', 'known', 'broken'] as const) ports[name] = await reservePort();
  const configMap = (name: string, text: string) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name },
    data: { 'ca.crt': text },
  });
  const plain = { name: 'plain', port: 80 };
  const [, slice = {}] = service('undeclared', ports.plain);
  const all = [
    gateway('anonymous'),
    gateway('known', 'client'),
    gateway('broken', 'absent'),
    tlsSecret('client', authority.client('edge')),
    configMap('ca', authority.ca),
    configMap('garbled', 'not a certificate'),
    ...served('plain', ports.plain),
    ...service('far', ports.plain, { namespace: 'other' }),
    route('far', { name: 'far', namespace: 'other', port: 80 }),
    route('missing', { name: 'absent', port: 80 }),
    route('wrong-port', { name: 'plain', port: 81 }),
    route('wrong-kind', { ...plain, kind: 'Bucket' }),
    route('no-weight', { ...plain, weight: 0 }),
    route(
      'half',
      plain,
      { name: 'absent', port: 80 },
      { group: 'easegress.megaease.com', kind: 'Pipeline', name: 'mocked', weight: 0 },
    ),
    route('pipeline', { group: 'easegress.megaease.com', kind: 'Pipeline', name: 'mocked' }),
    mock('mocked', 'mocked'),
    ...served('empty', 1).filter(({ kind }) => kind !== 'EndpointSlice'),
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'undeclared' },
      spec: { ports: [{ name: 'http', port: 80, appProtocol: 'HTTPS' }] },
    },
    slice,
    route('undeclared', { name: 'undeclared', port: 80 }),
    ...['named', 'misnamed', 'uri', 'other-uri', 'system', 'twice'].flatMap((name) => served(name, ports.secure)),
    policy('named'),
    policy('misnamed', { hostname: 'other.test' }),
    policy('uri', { hostname: 'sni.test', subjectAltNames: [{ type: 'URI', uri: identity }] }),
    policy('other-uri', { subjectAltNames: [{ type: 'URI', uri: `${identity}2` }] }),
    policy('system', { caCertificateRefs: [], wellKnownCACertificates: 'System' }),
    policy('twice', { hostname: 'other.test' }),
    policy('twice-old', {}, { name: 'twice', sectionName: 'http' }, { creationTimestamp: '2026-01-01T00:00:00Z' }),
    policy(
      'twice-new',
      { hostname: 'other.test' },
      { name: 'twice', sectionName: 'http' },
      { creationTimestamp: '2026-01-02T00:00:00Z' },
    ),
    ...Object.entries(invalidPolicies).flatMap(([name, fields]) => [
      ...served(name, ports.plain),
      policy(name, ...fields),
    ]),
  ];
  world = rest.use(await startWorld({ manifests: { 'all.yaml': manifest(...all) } }));
});

afterAll(() => rest.disposeAsync());

describe('a backendRef', () => {
  it.each([
    ['plain', 'plain'],
    ['pipeline', 'mocked'],
    ['missing', '500'],
    ['wrong-port', '500'],
    ['wrong-kind', '500'],
    ['no-weight', '500'],
    ['undeclared', '500'],
    ['empty', '503'],
  ])('route %s returns %s', async (path, expected) => {
    expect(await answer(path)).toBe(expected);
  });

  it.each([
    ['missing', 'BackendInvalid spec.rules[0].backendRefs[0].name'],
    ['wrong-port', 'BackendInvalid spec.rules[0].backendRefs[0].port'],
    ['wrong-kind', 'BackendInvalid spec.rules[0].backendRefs[0].kind'],
    ['undeclared', 'BackendTlsUnusable spec.rules[0].backendRefs[0].port'],
  ])('route %s is reported once', (name, finding) => {
    expect(world.findings(`HTTPRoute ${name}`)).toEqual([finding]);
  });

  it('keeps its share of traffic if it is invalid, and has none with weight 0', async () => {
    const seen = new Set<string>();
    for (let count = 0; count < 40; count++) seen.add(await answer('half'));
    expect([...seen].toSorted()).toEqual(['500', 'plain']);
  });

  it('reaches another namespace only while a grant allows it', async () => {
    expect(await answer('far')).toBe('500');
    const grant = (kind: string) => {
      const from = [{ group: 'gateway.networking.k8s.io', kind, namespace: 'default' }];
      return manifest(
        object('ReferenceGrant', 'g', { from, to: [{ group: '', kind: 'Service' }] }, { namespace: 'other' }),
      );
    };
    await world.write('grant.yaml', grant('HTTPRoute'));
    expect(await answer('far')).toBe('plain');
    await world.write('grant.yaml', grant('GRPCRoute'));
    expect(await answer('far')).toBe('500');
  });
});

describe('a BackendTLSPolicy', () => {
  it.each([
    ['named', 'cart.test nobody'],
    ['uri', 'sni.test nobody'],
    ['misnamed', '502'],
    ['other-uri', '502'],
    ['system', '502'],
  ])('makes Service %s return %s', async (path, expected) => {
    expect(await answer(path)).toBe(expected);
  });

  it('takes precedence if it targets the port rather than the Service, or is the older of two', async () => {
    expect(await answer('twice')).toBe('cart.test nobody');
    const findings = ['twice', 'twice-old', 'twice-new'].map((name) => world.findings(`BackendTLSPolicy ${name}`));
    expect(findings).toEqual([[], [], [expect.stringContaining('BackendTlsPolicyInvalid')]]);
  });

  it.each(Object.keys(invalidPolicies))('is reported and blocks its Service if it is invalid (%s)', async (name) => {
    expect(await answer(name)).toBe('500');
    expect(plainRequests).not.toContain(`/${name}`);
    expect(world.findings(`BackendTLSPolicy ${name}`)).not.toEqual([]);
  });

  it('presents the client certificate of the Gateway that took the request', async () => {
    expect(await answer('named', 'known')).toBe('cart.test CN=edge');
    expect(await answer('named', 'anonymous')).toBe('cart.test nobody');
    expect([await answer('named', 'broken'), await answer('plain', 'broken')]).toEqual(['500', 'plain']);
    expect(world.findings('Gateway broken')).toEqual([
      'ClientCertificateInvalid spec.tls.backend.clientCertificateRef',
    ]);
  });

  it('applies new names to connections that are already open', async () => {
    const expecting = (uri: string) =>
      manifest(...served('edited', ports.secure), policy('edited', { subjectAltNames: [{ type: 'URI', uri }] }));
    await world.write('edited.yaml', expecting(identity));
    expect(await answer('edited')).toBe('cart.test nobody');
    await world.write('edited.yaml', expecting(`${identity}2`));
    expect(await answer('edited')).toBe('502');
  });
});
