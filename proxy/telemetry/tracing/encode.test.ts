import { expect, it } from 'vitest';
import { encodeSpans } from './encode.ts';
import type { SpanFacts } from './spans.ts';

const span: SpanFacts = {
  service: { name: 'edge', attributes: {}, spanLimits: undefined },
  traceId: '4bf92f3577b34da6a3ce929d0e0e4736',
  spanId: '00f067aa0ba902b7',
  parentId: '',
  kind: 'client',
  name: 'GET',
  time: 1000,
  durationMs: 1,
  attributes: {},
};
const at = (address: string) => ({ 'server.address': address, 'server.port': 80 });

it.each<[string, Partial<SpanFacts>, object | undefined]>([
  [
    'a Pod of a Service',
    { attributes: at('192.0.2.1'), backendService: 'orders.shop' },
    { serviceName: 'orders.shop', ipv4: '192.0.2.1', port: 80 },
  ],
  [
    'a member of the mesh',
    { attributes: { ...at('2001:db8::1'), 'peer.service': 'stock' } },
    { serviceName: 'stock', ipv6: '2001:db8::1', port: 80 },
  ],
  ['a host name', { attributes: at('api.test') }, { serviceName: 'api.test', port: 80 }],
  ['a call that found no server', {}, undefined],
  ["the gateway's own span", { kind: 'server', attributes: at('shop.test') }, undefined],
])('gives Zipkin the remote endpoint for %s', async (_, facts, expected) => {
  const encoded = await encodeSpans([{ ...span, ...facts }], 'zipkin');
  const spans = JSON.parse(Buffer.from(encoded).toString()) as { remoteEndpoint?: object }[];
  expect(spans.map(({ remoteEndpoint }) => remoteEndpoint)).toEqual([expected]);
});
