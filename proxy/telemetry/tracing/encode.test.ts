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

it.each([
  ['no limits', { count: -1, length: -1 }, { a: 'abcdef', b: 123_456, c: 'x' }, 0],
  ['limits that it meets', { count: 3, length: 6 }, { a: 'abcdef', b: 123_456, c: 'x' }, 0],
  ['a limit on the number', { count: 2, length: -1 }, { a: 'abcdef', b: 123_456 }, 1],
  ['a limit on the length', { count: 128, length: 2 }, { a: 'ab', b: 123_456, c: 'x' }, 0],
])('encodes the attributes of a span with %s', async (_, { count, length }, kept, dropped) => {
  const service = { ...span.service, spanLimits: { attributeCountLimit: count, attributeValueLengthLimit: length } };
  const sent = await asOtlpJson({ ...span, service, attributes: { a: 'abcdef', b: 123_456, c: 'x' } });
  const attributes = Object.entries(kept).map(([key, value]) => ({
    key,
    value: typeof value === 'string' ? { stringValue: value } : { intValue: value },
  }));
  expect([sent.attributes, sent.droppedAttributesCount ?? 0]).toEqual([attributes, dropped]);
});

it.each([
  ['server', '', undefined, 0x101],
  ['server', 'b7ad6b7169203331', 'b7ad6b7169203331', 0x301],
  ['client', 'b7ad6b7169203331', 'b7ad6b7169203331', 0x101],
] as const)(
  'marks whether the parent of a %s span with the parent "%s" is remote',
  async (kind, parentId, sentId, flags) => {
    const sent = await asOtlpJson({ ...span, kind, parentId });
    expect([sent.parentSpanId, sent.flags]).toEqual([sentId, flags]);
  },
);

async function asOtlpJson(facts: SpanFacts) {
  const request = JSON.parse(Buffer.from(await encodeSpans([facts], 'http/json')).toString());
  return request.resourceSpans[0].scopeSpans[0].spans[0];
}
