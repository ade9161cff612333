// Colours and weighted splits in the mesh.

import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Mesh, type MeshInstance, startMesh } from '#test/support/gateway/mesh.ts';

const colour = 'x-mesh-service-canary';

const manifests = `
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: {name: shop}
spec:
  services: [{name: orders}, {name: stock}, {name: audit}, {name: rates}, {name: rates-v2}, {name: rates-v3}]
  canaries:
  - name: beta
    priority: 1
    selector: {matchServices: [stock], matchInstanceLabels: {version: v2}}
    trafficRules: {headers: {X-User: {exact: b}}}
  - name: alpha
    priority: 2
    selector: {matchServices: [stock], matchInstanceLabels: {version: v3}}
    trafficRules: {headers: {X-User: {regex: '^[ab]$'}}}
  - name: shadow
    selector: {matchServices: [stock], matchInstanceLabels: {shadow: s1}}
    trafficRules: {headers: {X-Mesh-Shadow: {exact: s1}}}
    fallback: false
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: split}
spec:
  parentRefs: [{group: '', kind: Service, name: rates, port: 80}]
  rules:
  - matches: [{path: {value: /api}}]
    backendRefs:
    - {name: rates, port: 80, weight: 90}
    - {name: rates-v2, port: 80, weight: 10}
    - {name: rates-v3, port: 80, weight: 0}
  - matches: [{path: {value: /api}, headers: [{name: X-Try, value: v3}]}]
    filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: X-Routed, value: 'yes'}]}}]
    backendRefs: [{name: rates-v3, port: 80}]
`;

let mesh: Mesh;
let orders: MeshInstance;
let stock: MeshInstance;
let canary: MeshInstance;
let audit: MeshInstance;

beforeAll(async () => {
  mesh = await startMesh(manifests);
  [orders, stock, canary, audit] = await Promise.all([
    mesh.instance('orders'),
    mesh.instance('stock', { name: 'stock-a', labels: 'version=v1' }),
    mesh.instance('stock', { name: 'stock-c', labels: 'version=v2' }),
    mesh.instance('audit'),
  ]);
});

afterAll(() => mesh[Symbol.asyncDispose]());

/** Makes ten calls to stock, and returns the instances that respond, or else the statuses. */
async function reached(headers: Readonly<Record<string, string>>): Promise<(string | number)[]> {
  const answers = await Promise.all(Array.from({ length: 10 }, () => orders.call('stock', '/', { headers })));
  return [...new Set(answers.map(({ instance, status }) => instance || status))];
}

const lastColour = ({ seen }: MeshInstance): unknown => seen.at(-1)?.headers[colour];

describe('canary routing in the mesh', () => {
  it('sends coloured requests to the canary, and no others', async () => {
    expect(await reached({ 'X-User': 'b' })).toEqual(['stock-c']);
    expect(lastColour(canary)).toBe('beta');
    expect(await reached({})).toEqual(['stock-a']);
    expect(lastColour(stock)).toBeUndefined();
  });

  it('assigns the colour with the lowest priority number, and never changes an existing colour', async () => {
    const colourOf = async (headers: Record<string, string>): Promise<unknown> => {
      await orders.call('audit', '/', { headers });
      return lastColour(audit);
    };
    expect(await colourOf({ 'X-User': 'a' })).toBe('alpha');
    expect(await colourOf({ 'X-User': 'b' })).toBe('beta');
    expect(await colourOf({ 'X-User': 'b', [colour]: 'alpha' })).toBe('alpha');
  });

  it('keeps the colour on the way to a service without a canary', async () => {
    await orders.call('stock', '/', { headers: { 'X-User': 'b' } });
    const onward = await canary.call('audit', '/', { headers: { [colour]: String(lastColour(canary)) } });
    expect([onward.instance, lastColour(audit)]).toEqual(['audit', 'beta']);
  });

  it('never sends the requests of a canary without `fallback` to ordinary instances', async () => {
    expect(await reached({ 'X-Mesh-Shadow': 's1' })).toEqual([503]);
  });

  it('falls back to ordinary instances, but never to those of a canary', async () => {
    await canary.stop();
    expect(await reached({ 'X-User': 'b' })).toEqual(['stock-a']);
    await using _only = await mesh.instance('stock', { name: 'stock-d', labels: 'version=v2' });
    await stock.stop();
    expect([await reached({}), await reached({ 'X-User': 'b' })]).toEqual([[503], ['stock-d']]);
  });
});

describe('an HTTPRoute whose parent is a service of the mesh', () => {
  let versions: MeshInstance[];

  beforeAll(async () => {
    versions = await Promise.all(['rates', 'rates-v2', 'rates-v3'].map((service) => mesh.instance(service)));
  });

  it('splits requests by weight, and is accepted', async () => {
    const url = `http://127.0.0.1:${orders.sidecar.portOf('outgoing')}/api`;
    const send = async (): Promise<string> =>
      text((await once(get(url, { headers: { host: 'rates' } }), 'response'))[0] as IncomingMessage);
    for (let round = 0; round < 625; round++) await Promise.all([send(), send(), send(), send()]);
    const [first = 0, second = 0, third] = versions.map(({ seen }) => seen.length);
    expect([first + second, third]).toEqual([2500, 0]);
    // With this many requests, 3 percentage points are five standard deviations, so the test does not fail by chance.
    expect(Math.abs(second / 25 - 10)).toBeLessThanOrEqual(3);
    const status = mesh.operator.control.statuses.all.get('HTTPRoute/default/split')?.gatewayApi;
    const holds = ['Accepted', 'ResolvedRefs', 'Programmed'].map((type) => ({
      type,
      status: 'True',
      observedGeneration: mesh.operator.control.store.list('HTTPRoute')[0]?.generation,
    }));
    expect(status).toMatchObject({ entries: [{ ref: { kind: 'Service', name: 'rates' }, conditions: holds }] });
  });

  it('prefers the more specific match, runs its filters, and answers 404 if none matches', async () => {
    const answer = await orders.call('rates', '/api/x', { headers: { 'X-Try': 'v3' } });
    expect([answer.instance, versions[2]?.seen.at(-1)?.headers['x-routed']]).toEqual(['rates-v3', 'yes']);
    expect((await orders.call('rates', '/apix')).status).toBe(404);
  });
});
