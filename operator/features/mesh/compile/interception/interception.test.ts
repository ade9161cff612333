// What the operator derives from a labelled namespace. test/kubernetes/interception runs it with real connections.

import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import { meshRows, meshTable } from '#operator/commands/status/mesh-rows.ts';
import { Views } from '#operator/fleet/publish/views/views.ts';
import { keyOf } from '#operator/resources/object.ts';
import { gatewayId, workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { podMember } from '#proxy/common/contract/sidecar.ts';
import { fallbackPort } from '#proxy/common/contract/units/mesh-unit.ts';
import { meshUnit } from '#proxy/common/contract/units/names.ts';
import { compile, createCompiler } from '#test/support/extensions.ts';
import {
  asYaml,
  labelledNamespace,
  ownManifest,
  pipelineFilter,
  podManifests,
  serviceManifests,
  serviceRoute,
} from '#test/support/fixtures/mesh-manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { networkAround } from './addresses.ts';
import { protocolOf } from './workloads.ts';

const stock = { name: 'shop/stock-1', app: 'stock', account: 'store', addresses: ['10.1.0.1'] };
const job = { name: 'shop/job-1', app: 'job', addresses: ['10.1.0.2'] };
const bare = { name: 'shop/stock-old', app: 'stock', addresses: ['10.1.0.3'] };
const ports = [
  { name: 'http', port: 80, targetPort: 8080 },
  { name: 'db', port: 5432 },
];
const service = serviceManifests('shop/stock', { clusterIPs: ['10.96.0.1'], ports, pods: [stock, bare] });
const base = [labelledNamespace('shop'), ...[stock, job].flatMap(podManifests), ...service];
const metrics = serviceManifests('shop/metrics', {
  clusterIPs: ['10.96.0.2'],
  ports: [{ name: 'm', port: 9100 }],
  pods: [stock],
});
const direct = ownManifest('Pipeline', 'shop/direct', {
  filters: [{ name: 'p', kind: 'Proxy', pools: [{ service: { name: 'stock', port: 80 } }] }],
});
const login = ownManifest('Pipeline', 'shop/login', {
  filters: [{ name: 'v', kind: 'Validator', headers: { 'X-Key': { values: ['s3cret'] } } }],
});
const backendRefs = [{ name: 'stock', namespace: 'shop', port: 80 }];
const guarded = serviceRoute('shop/guarded', { name: 'stock' }, [{ filters: [pipelineFilter('login')], backendRefs }]);
const consumer = serviceRoute('bank/own', { name: 'stock', namespace: 'shop' }, [
  { matches: [{ path: { value: '/of-bank' } }], backendRefs },
]);
const mesh = (...services: object[]): object => ownManifest('ServiceMesh', 'shop/shop', { services });

const compiled = (all: readonly object[]) => compile(objectsFromYaml(asYaml(all)));

function content(name: string, ...more: object[]): unknown {
  return compiled([...base, ...more]).upserts.find(({ unit }) => unit.name === name)?.unit.content;
}

/** All that a sidecar in `namespace` gets when it asks for an address, as JSON. */
function sentFor(address: string, namespace: string, ...more: object[]): string {
  const views = new Views();
  views.update(compiled([...base, ...more]));
  const view = views.of([`mesh/${namespace}/pod:any`]);
  view.request([address], namespace);
  return JSON.stringify(Array.from(view.names(), (name) => view.unit(name)?.unit));
}

it.each([
  [{ name: 'grpc-web', port: 5432 }, 'http'],
  [{ name: 'tcp', port: 1, appProtocol: 'kubernetes.io/h2c' }, 'http'],
  [{ name: 'http', port: 80, appProtocol: 'mysql' }, 'tcp'],
  [{ name: '', port: 3306 }, 'tcp'],
  [{ name: 'web', port: 80 }, 'detect'],
])('takes the port %j as %s', (port, protocol) => {
  expect(protocolOf(port)).toBe(protocol);
});

it('gives undeclared ports a rule for exactly the callers who may open opaque TCP to them', () => {
  const allow = [{ from: ['orders'] }, { from: ['rates'], pathRegex: '/public' }];
  const guard = mesh({ name: 'stock', tenant: 'store', allow }, { name: 'orders' }, { name: 'rates' });
  const callers = [gatewayId, ...['orders', 'stock', 'store'].map((account) => workloadId('shop', account))];
  expect(content('mesh/pod/shop/stock-1', guard)).toMatchObject({ otherPorts: { tcpCallers: callers } });
  expect(content(meshUnit('rule', 'shop', podMember('stock-1'), 'incoming', fallbackPort), guard)).toMatchObject({
    paths: [{ callers }],
  });
});

it('derives the usual CIDR of Services or Pods from one address', () => {
  expect([networkAround('10.107.3.4', 'Service'), networkAround('fd00:244::5', 'SidecarPod')]).toEqual([
    '10.96.0.0/12',
    'fd00:0244:0000::/48',
  ]);
});

describe('a sidecar', () => {
  it('gets the Pods of a Service with more than 100 ports', () => {
    const range = Array.from({ length: 101 }, (_, n) => ({ name: `tcp-${n}`, port: 30_000 + n }));
    const ftp = serviceManifests('shop/ftp', { clusterIPs: ['10.96.0.3'], ports: range, pods: [stock] });
    expect(sentFor('10.96.0.3', 'shop', ...ftp)).toContain('"10.1.0.1"');
  });

  it('gets only the Services that it has asked for, and learns which addresses are outside', () => {
    expect(sentFor('10.96.0.1', 'shop', ...metrics)).toBe(sentFor('10.96.0.1', 'shop'));
    expect(JSON.parse(sentFor('10.96.9.9', 'shop'))).toMatchObject([{ content: { type: 'outside' } }]);
  });

  it('gets no Pipeline with credentials from another namespace, and gets a refusal in its place', () => {
    expect(sentFor('10.96.0.1', 'shop', login, guarded)).toContain('s3cret');
    const foreign = sentFor('10.96.0.1', 'bank', login, guarded);
    expect(foreign).toContain('only runs for callers in its own namespace');
    expect(foreign).not.toMatch(/s3cret|"kind":"upstream"/);
  });

  it('gets a Filter of another namespace that only changes headers', () => {
    const filter = ownManifest('Filter', 'shop/mark', {
      kind: 'RequestAdaptor',
      header: { set: { 'X-Mark': 'marked' } },
    });
    const route = serviceRoute('shop/r', { name: 'stock' }, [
      { filters: [pipelineFilter('mark', 'Filter')], backendRefs },
    ]);
    expect(sentFor('10.96.0.1', 'bank', filter, route)).toContain('marked');
  });

  it('gets the consumer routes of its own namespace only', () => {
    expect(sentFor('10.96.0.1', 'bank', consumer)).toContain('/of-bank');
    expect(sentFor('10.96.0.1', 'shop', consumer)).toBe(sentFor('10.96.0.1', 'shop'));
  });
});

describe('a ServiceMesh', () => {
  const pod = 'mesh/pod/shop/stock-1';
  const [store, batch] = [workloadId('shop', 'store'), workloadId('shop', 'job')];

  it.each([
    [{}, true],
    [{ tenant: 'other' }, false],
    [{ tenant: 'other', allow: [{ from: ['job'] }] }, true],
    [{ tenant: 'other', allow: [{ from: ['*'], methods: ['GET'] }] }, false],
  ])('with %j admits TCP from an unlisted Pod: %s, at every port', (fields, isAdmitted) => {
    const policy = {
      strict: true,
      tcpCallers: [gatewayId, ...(isAdmitted ? [batch] : []), workloadId('shop', 'stock'), store],
    };
    expect(content(pod, mesh({ name: 'stock', ...fields }), ...metrics)).toMatchObject({
      ports: { 5432: policy, 9100: policy },
      otherPorts: policy,
    });
  });

  it('opens the port of a permissive service, and no other', () => {
    const open = ownManifest('ServiceMesh', 'shop/open', {
      mtls: { mode: 'permissive' },
      services: [{ name: 'metrics' }],
    });
    const expected = { ports: { 9100: { strict: false }, 8080: { strict: true } }, otherPorts: { strict: true } };
    expect(content(pod, mesh({ name: 'stock' }), open, ...metrics)).toMatchObject(expected);
    expect(content(pod, mesh(), open, ...metrics)).toMatchObject(expected);
  });

  it('sends no calls to the Pods of a strict service that lack a sidecar', () => {
    const endpoints = 'endpoints/ServiceMesh/shop/stock/stock/80/main';
    expect(content(endpoints)).toMatchObject({ addresses: [{ port: 8080, meshId: store }, { ip: '10.1.0.3' }] });
    expect(content(endpoints, mesh({ name: 'stock' }))).toMatchObject({ addresses: [{ meshId: store }] });
  });

  it('with errors closes the Pods of its namespace', () => {
    expect(content(pod, mesh({ name: 'stock' }, { name: 'stock' }))).toMatchObject({
      ports: { 8080: { strict: true, tcpCallers: [gatewayId] } },
    });
  });

  it('makes the gateway use mutual TLS', () => {
    expect(JSON.stringify(content('endpoints/shop/stock/80', direct))).not.toContain('meshId');
    expect(content('endpoints/shop/stock/80', direct, mesh())).toMatchObject({ addresses: [{ meshId: store }, {}] });
  });

  it('warns of traffic that bypasses sidecars that do not intercept', () => {
    const warnings = (all: object[]): string[] =>
      [...compiled([...all, mesh({ name: 'stock' }), direct]).diagnostics.values()]
        .flat()
        .flatMap(({ code, message }) => (code === 'MeshBypassed' ? message : []))
        .toSorted();
    expect(warnings([...service, ...podManifests({ ...stock, explicit: { port: 8080, isUsed: false } })])).toEqual(
      ['ports 80, 5432', 'past its sidecars', 'mesh-http-proxy'].map((text) => expect.stringContaining(text)),
    );
    expect(warnings(base)).toEqual([]);
  });
});

it('lists in the status which calls are encrypted, and which Pods lack a sidecar', () => {
  const { upserts } = compiled([...base, ...metrics, mesh()]);
  const table = meshTable(meshRows(new Map(upserts.map((one) => [one.unit.name, one]))));
  expect(table).toMatch(
    /shop\/metrics +strict +encrypted +refused +-\nshop\/stock +strict +partly cleartext +cleartext +stock-old/,
  );
});

it('lists a strict Service without Pods as refusing cleartext', () => {
  const empty = serviceManifests('shop/empty', { clusterIPs: ['10.96.0.4'], ports, pods: [] });
  expect(content('mesh/summary/shop/empty', ...empty, mesh())).toMatchObject({ refusesCleartext: true });
  expect(content('mesh/summary/shop/empty', ...empty)).toMatchObject({ refusesCleartext: false });
});

/** A Service without a selector, whose endpoint has nothing but the address of the Pod `stock`. */
function byHand(namespace: string): object[] {
  const [own, slice] = serviceManifests(`${namespace}/by-hand`, { clusterIPs: ['10.96.0.5'], ports, pods: [] });
  return [
    { ...own, spec: { clusterIPs: ['10.96.0.5'], ports } },
    { ...slice, endpoints: [{ addresses: stock.addresses }] },
  ];
}

it('matches an endpoint to a Pod by its address, but only in the namespace of the Service', () => {
  expect(sentFor('10.96.0.5', 'shop', ...byHand('shop'))).toContain(workloadId('shop', 'store'));
  expect(sentFor('10.96.0.5', 'bank', labelledNamespace('bank'), ...byHand('bank'))).not.toContain('meshId');
});

it('compiles any sequence of changes to the same units as the final objects', async () => {
  const all = objectsFromYaml(
    asYaml([...base, ...metrics, ...byHand('shop'), direct, login, guarded, consumer, mesh({ name: 'stock' })]),
  );
  const property = fc.property(fc.array(fc.constantFrom(...all), { minLength: 8, maxLength: 16 }), (toggled) => {
    const compiler = createCompiler();
    const present = new Set(all);
    compiler.update(all.map((object) => ({ type: 'upsert', object })));
    for (const object of toggled) {
      if (!present.delete(object)) present.add(object);
      compiler.update([present.has(object) ? { type: 'upsert', object } : { type: 'delete', key: keyOf(object) }]);
    }
    expect(compiler.units()).toEqual(new Map(compile([...present]).upserts.map((one) => [one.unit.name, one])));
  });
  await fc.assert(property, { numRuns: 20 });
});
