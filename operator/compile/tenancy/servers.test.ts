import { describe, expect, it } from 'vitest';
import type { EndpointsContent, PipelineContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import type { Tenancy } from './options.ts';
import { createCompiler } from '#test/support/extensions.ts';

const controller = { 'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io' };

function service(namespace: string, name: string, spec: object = {}): RawObject {
  const usual = { selector: { app: name }, ports: [{ port: 80 }] };
  return rawObject('Service', name, { ...usual, ...spec }, { namespace });
}

function slice(
  namespace: string,
  name: string,
  { address, labels = controller }: { readonly address: string; readonly labels?: Readonly<Record<string, string>> },
): RawObject {
  const spec = { addressType: 'IPv4', endpoints: [{ addresses: [address] }], ports: [{ port: 8080 }] };
  const own = { 'kubernetes.io/service-name': name, ...labels };
  return rawObject('EndpointSlice', `${name}-${address}`, spec, { namespace, labels: own });
}

const objects = [
  service('team', 'api', { clusterIPs: ['10.96.0.5'] }),
  slice('team', 'api', { address: '10.0.0.5' }),
  service('other', 'api', { clusterIPs: ['10.96.0.6'] }),
  slice('other', 'api', { address: '10.0.0.6' }),
  service('team', 'alias', { type: 'ExternalName', externalName: 'api.other.svc.cluster.local', selector: {} }),
  service('team', 'written', { selector: {} }),
  slice('team', 'written', { address: '10.0.0.6', labels: {} }),
  service('team', 'forged', { selector: {} }),
  slice('team', 'forged', { address: '10.0.0.6' }),
  service('team', 'mixed'),
  slice('team', 'mixed', { address: '10.0.0.7' }),
  slice('team', 'mixed', { address: '10.0.0.6', labels: {} }),
];

const grant = rawObject(
  'ReferenceGrant',
  'g',
  {
    from: [{ group: 'easegress.megaease.com', kind: 'Pipeline', namespace: 'team' }],
    to: [{ group: '', kind: 'Service', name: 'api' }],
  },
  { namespace: 'other' },
);

/** Compiles a pool in a Pipeline of namespace `team`. */
function pool(configured: object, { tenancy = 'strict', more = [] }: { tenancy?: Tenancy; more?: RawObject[] } = {}) {
  const compiler = createCompiler({ portMode: 'files', tenancy });
  const filters = [{ name: 'proxy', kind: 'Proxy', pools: [configured] }];
  const all = [...objects, ...more, rawObject('Pipeline', 'p', { filters }, { namespace: 'team' })];
  compiler.update(all.map((object) => ({ type: 'upsert', object })));
  const content = (name: string) => compiler.units().get(name)?.unit.content;
  const upstream = content('upstream/team/p/proxy/pools[0]') as UpstreamContent;
  return {
    servers: upstream.servers.map(({ host, outside }) => (outside === true ? `${host} outside` : host)),
    endpoints: upstream.endpoints === null ? null : (content(upstream.endpoints) as EndpointsContent),
    found: (compiler.diagnostics().get('Pipeline/team/p') ?? []).map(({ code, path }) => `${code} ${path}`),
  };
}

const refused = ['CrossNamespaceReference spec.filters[0].pools[0].servers[0].url'];

describe('with `tenancy: strict` a server', () => {
  it.each([
    'api.other.svc.cluster.local',
    'API.Other.svc.',
    'api.other.svc',
    'api.other',
    'api-0.api.other.svc.cluster.local',
    '10.96.0.6',
    '10.0.0.6',
  ])('needs a grant to point to a Service or Pod of another namespace: %s', (host) => {
    const configured = { servers: [{ url: `http://${host}:80` }, { url: 'http://203.0.113.5' }] };
    expect(pool(configured)).toMatchObject({ servers: ['203.0.113.5 outside'], found: refused });
    expect(pool(configured, { more: [grant] })).toMatchObject({
      servers: [host.toLowerCase(), '203.0.113.5 outside'],
      found: [],
    });
    expect(pool(configured, { tenancy: 'trusted' })).toMatchObject({
      servers: [host.toLowerCase(), '203.0.113.5'],
      found: [],
    });
  });

  it.each(['api.team.svc.cluster.local', 'api.team', '10.96.0.5', '10.0.0.5'])(
    'may point to its own namespace: %s',
    (host) => {
      expect(pool({ servers: [{ url: `http://${host}` }] })).toMatchObject({ servers: [host], found: [] });
    },
  );

  it.each([
    ['a name of the world', 'api.example.com'],
    ['an address that nobody knows', '10.0.0.99'],
    ['an ExternalName', 'alias.team.svc'],
    ['a Service whose addresses a person states', 'written.team.svc'],
    ['one with some such addresses', 'mixed.team.svc'],
    ['one whose addresses look as if Kubernetes had stated them', 'forged.team.svc'],
    ['a Service that is not there', 'absent.team.svc'],
    ['a name that only looks like one of the cluster', 'api.team.svc.example.com'],
  ])('is kept out of the cluster by proxies if it is %s', (_title, host) => {
    expect(pool({ servers: [{ url: `http://${host}` }] })).toMatchObject({ servers: [`${host} outside`], found: [] });
  });

  it('is kept out of the cluster and gets a warning if the search path completes its name', () => {
    const found = ['ServerNameUnqualified spec.filters[0].pools[0].servers[0].url'];
    expect(pool({ servers: [{ url: 'http://api' }] })).toMatchObject({ servers: ['api outside'], found });
  });
});

describe('with `tenancy: strict` a server that a filter calls directly', () => {
  function validator(jwksUrl: string, more: readonly RawObject[] = []) {
    const filters = [{ name: 'v', kind: 'Validator', jwt: { jwksUrl } }];
    const compiler = createCompiler({ portMode: 'files', tenancy: 'strict' });
    const all = [...objects, ...more, rawObject('Pipeline', 'p', { filters }, { namespace: 'team' })];
    compiler.update(all.map((object) => ({ type: 'upsert', object })));
    const content = compiler.units().get('pipeline/team/p')?.unit.content as PipelineContent | undefined;
    const found = (compiler.diagnostics().get('Pipeline/team/p') ?? []).map(({ code, path }) => `${code} ${path}`);
    return { inside: content?.filters[0]?.inside, found };
  }

  it('may be a Service of the same namespace or a granted one, and without the grant all requests are refused', () => {
    expect(validator('http://api.team.svc/keys')).toEqual({ inside: ['api.team.svc'], found: [] });
    const url = 'https://API.other.svc.cluster.local:8443/keys';
    expect(validator(url, [grant])).toEqual({ inside: ['api.other.svc.cluster.local'], found: [] });
    expect(validator(url)).toEqual({
      inside: undefined,
      found: ['CrossNamespaceReference spec.filters[0].jwt.jwksUrl'],
    });
  });

  it('is kept out of the cluster by proxies if it is anything else', () => {
    expect(validator('https://login.example.com/keys')).toEqual({ inside: [], found: [] });
  });
});

it('with `tenancy: strict` hand-written addresses in an EndpointSlice do not lead into the cluster', () => {
  const addresses = (name: string, tenancy: Tenancy) =>
    pool({ service: { name, port: 80 } }, { tenancy }).endpoints?.addresses.map(({ ip, outside }) => [ip, outside]);
  expect(addresses('api', 'strict')).toEqual([['10.0.0.5', undefined]]);
  expect(addresses('written', 'strict')).toEqual([['10.0.0.6', true]]);
  expect(addresses('forged', 'strict')).toEqual([['10.0.0.6', true]]);
  expect(addresses('mixed', 'strict')).toEqual([
    ['10.0.0.6', true],
    ['10.0.0.7', undefined],
  ]);
  expect(addresses('mixed', 'trusted')).toEqual([
    ['10.0.0.6', undefined],
    ['10.0.0.7', undefined],
  ]);
});

it('with `tenancy: strict` an ExternalName behind an Ingress does not lead into the cluster', () => {
  const compiler = createCompiler({
    portMode: 'files',
    tenancy: 'strict',
    ingress: { ...ingressOfFiles, externalNames: true },
  });
  const backend = { service: { name: 'far', port: { number: 80 } } };
  const rules = [{ host: 'x.test', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
  const far = service('team', 'far', { type: 'ExternalName', externalName: 'api.example.com', selector: {} });
  const all = [far, rawObject('Ingress', 'web', { rules }, { namespace: 'team' })];
  compiler.update(all.map((object) => ({ type: 'upsert', object })));
  const upstreams = [...compiler.units().values()].filter(({ unit }) => unit.kind === 'upstream');
  expect(upstreams.map(({ unit }) => unit.content)).toMatchObject([
    { servers: [{ host: 'api.example.com', outside: true }] },
  ]);
});
