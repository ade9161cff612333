import { expect, it } from 'vitest';
import { compile } from '#test/support/extensions.ts';
import { manifest, pipeline } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';

function findingsOf(pool: object, ...objects: Record<string, unknown>[]): string[] {
  const text = manifest(pipeline('app', [{ name: 'proxy', kind: 'Proxy', pools: [pool] }]), ...objects);
  const found = compile(objectsFromYaml(text), { portMode: 'files' }).diagnostics.get('Pipeline/default/app') ?? [];
  return found.filter(({ severity }) => severity !== 'info').map(({ message }) => message);
}

const ports = (...names: string[]) => names.map((name, index) => ({ name, port: 80 + index }));
const slice = (name: string, fields: object = {}) => ({
  apiVersion: 'discovery.k8s.io/v1',
  kind: 'EndpointSlice',
  metadata: { name, labels: { 'kubernetes.io/service-name': 'app' } },
  addressType: 'IPv4',
  endpoints: [{ addresses: ['10.0.0.1'] }],
  ports: ports('http', 'metrics'),
  ...fields,
});
const named = { addressType: 'FQDN', endpoints: [{ addresses: ['a.test'] }] };
const ofPods = { endpoints: [{ addresses: ['10.0.0.2'], targetRef: { kind: 'Pod', name: 'a' } }] };
const selector = { selector: { app: 'app' } };

it.each<[string, object, object, string | null]>([
  ['has DNS names', named, {}, 'has DNS names in EndpointSlice app-2'],
  ['has DNS names beside the Pods of a selector', named, selector, 'has DNS names in EndpointSlice app-2'],
  ['has no port of the Service', { ports: ports('web') }, {}, 'gets no endpoints from EndpointSlice app-2'],
  ['misspells one of its ports', { ports: ports('htp', 'metrics') }, {}, 'gets no endpoints from EndpointSlice app-2'],
  ['lacks the label', { metadata: { name: 'app-2' } }, {}, 'does not use EndpointSlice app-2'],
  ['lacks the label, and has an unrelated name', { metadata: { name: 'apple' } }, {}, null],
  ['has the other address family', { addressType: 'IPv6', endpoints: [{ addresses: ['fd00::1'] }] }, {}, null],
  ['has only another port', { ports: ports('metrics') }, {}, null],
  ['has a further port', { ports: ports('http', 'debug') }, {}, null],
  ['is empty, as Kubernetes writes it without Pods', { ports: [], endpoints: [] }, selector, null],
  ['has the former port names of its Pods', { ...ofPods, ports: ports('a', 'b') }, selector, null],
])('judges a second EndpointSlice that %s', (_, fields, spec, expected) => {
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'app' },
    spec: { ports: ports('http', 'metrics'), ...spec },
  };
  const found = findingsOf(
    { service: { name: 'app', port: 80 } },
    service,
    slice('app-1', ofPods),
    slice('app-2', fields),
  );
  expect(found).toEqual(expected === null ? [] : [expect.stringContaining(expected)]);
});

it.each([
  ['http://_http._tcp.stock.test', 1],
  ['http://_stock._TCP.service.consul:8080', 1],
  ['http://stock_1.test', 0],
  ['http://_a.tcp.test', 0],
])('points to the registry type `dns` if the server %s is an SRV record', (url, count) => {
  expect(findingsOf({ servers: [{ url }] }).filter((message) => message.includes('`type: dns`'))).toHaveLength(count);
});
