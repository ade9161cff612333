import { describe, expect, test } from 'vitest';
import { endpointSliceKind } from '#operator/resources/builtin/endpoint-slice.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { offerOf, registriesOf } from './wanted.ts';

const announce = 'easegress.megaease.com/announce';
const ports = [
  { name: 'admin', port: 443, appProtocol: 'https' },
  { name: 'http', port: 80 },
];
const slice = endpointSliceKind.schema.parse({
  addressType: 'IPv4',
  ports: ports.map(({ name, port }) => ({ name, port: 8000 + port })),
  endpoints: [{ addresses: ['10.0.0.1'] }, { addresses: ['10.0.0.2'], conditions: { ready: false } }],
});

function offer(given: Readonly<Record<string, string>>, spec: object = {}) {
  const annotations = Object.fromEntries(Object.entries(given).map(([key, value]) => [`${announce}-${key}`, value]));
  return offerOf(rawObject('Service', 'orders', { ports, clusterIPs: ['10.96.0.5'], ...spec }, { annotations }), [
    slice,
  ]);
}

describe('the annotations that announce a Service', () => {
  test.each([
    [{}, { service: 'orders', address: '10.0.0.1', port: 8080, scheme: 'http' }],
    [{ port: 'admin' }, { port: 8443, scheme: 'https' }],
    [
      { port: '443', address: 'ClusterIP' },
      { address: '10.96.0.5', port: 443 },
    ],
    [{ address: 'https://orders.example' }, { address: 'orders.example', port: 443, scheme: 'https' }],
    [
      { name: 'ORDER 100%', tags: 'v2, k8s,' },
      { service: 'ORDER 100%', tags: ['v2', 'k8s'] },
    ],
  ])('%j give one instance', (given, instance) => {
    expect(offer(given)).toMatchObject({ instances: [instance] });
  });

  test.each([
    [{ name: 'shop-/../payments' }, {}, 'announce-name is "shop-/../payments"; write 1 to 255'],
    [{ name: 'shop@@payments' }, {}, 'announce-name is'],
    [{ name: '..' }, {}, 'announce-name is'],
    [{ name: '' }, {}, 'announce-name is ""'],
    [{ port: 'web' }, {}, 'announce-port is "web"; write one of admin, http'],
    [{}, { ports: [{ port: 1 }, { port: 2 }] }, 'announce-port is missing; write one of 1, 2'],
    [{ address: 'host:0' }, {}, 'write `pods`, `clusterIP`, `host:port`'],
    [{ address: 'clusterIP' }, { clusterIPs: ['None'] }, 'the Service has no such address'],
    [{ adress: 'pods' }, {}, `did you mean ${announce}-address?`],
  ])('%j are refused', (given, spec, text) => {
    expect(offer(given, spec)).toEqual({ reason: 'InvalidAnnotation', message: expect.stringContaining(text) });
  });

  test('name registries of this and of other namespaces', () => {
    const service = rawObject('Service', 'orders', {}, { annotations: { [announce]: 'a, infra/b,a' } });
    expect(registriesOf(service)).toEqual(['ServiceRegistry/default/a', 'ServiceRegistry/infra/b']);
  });
});
