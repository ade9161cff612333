import { describe, expect, it } from 'vitest';
import type { TracingContent } from '#proxy/common/contract/units/tracing.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { policyOf } from './policy.ts';
import { TracedRequest } from './traced-request.ts';

const long = '4bf92f3577b34da6a3ce929d0e0e4736';
const short = 'a3ce929d0e0e4736';
const parent = '00f067aa0ba902b7';
const w3c = `traceparent: 00-${long}-${parent}-01`;

function listOf(lines: readonly string[]): HeaderList {
  return HeaderList.of(...lines.map((line) => [line.split(': ')[0] ?? '', line.split(': ')[1] ?? ''] as const));
}

function begin(headers: HeaderList, settings: TracingContent = {}): TracedRequest {
  return new TracedRequest(policyOf({ sampleRate: 0, ...settings }, { tracesAll: true, instance: 'p' }), null, headers);
}

/** SPAN stands for the gateway's span, and NEW for a trace that the gateway has started. */
function passedOn(lines: readonly string[], settings?: TracingContent): string[] {
  const headers = listOf(lines);
  const { spanId, traceId, parentId } = begin(headers, settings);
  return headers.names.map((name, i) => {
    const line = `${name}: ${headers.values[i]}`.replace(spanId, 'SPAN');
    return parentId === '' ? line.replace(traceId, 'NEW') : line;
  });
}

const fresh = 'traceparent: 00-NEW-SPAN-00';
const continued = `traceparent: 00-${long}-SPAN-01`;

describe('headers that servers get', () => {
  it.each<[string, string[], string[], TracingContent?]>([
    ['a new trace', [], [fresh]],
    ['a sampled one', [], ['traceparent: 00-NEW-SPAN-01'], { sampleRate: 1 }],
    [
      'the decision of the client',
      [`TraceParent: 00-${long}-${parent}-00`],
      [`traceparent: 00-${long}-SPAN-00`],
      { sampleRate: 1 },
    ],
    ['a later version', [`traceparent: cc-${long}-${parent}-09-more`], [continued]],
    ['the flag of random IDs', [`traceparent: 00-${long}-${parent}-0b`], [`traceparent: 00-${long}-SPAN-03`]],
    ['an empty state', [w3c, 'tracestate: '], [continued]],
    [
      'B3 without leading zeros',
      ['X-B3-TraceId: abc', 'X-B3-SpanId: def', 'X-B3-Sampled: 1'],
      ['X-B3-TraceId: 0000000000000abc', 'X-B3-SpanId: SPAN', 'X-B3-Sampled: 1'],
      { headerFormat: 'b3-multi' },
    ],
    ['two parents', [w3c, w3c, 'tracestate: a=1'], [fresh]],
    ['an ID of zeros', [`traceparent: 00-${'0'.repeat(32)}-${parent}-01`], [fresh]],
    ['a state without a parent', ['tracestate: a=1'], [fresh]],
    [
      'a state in two fields',
      [w3c, 'tracestate: a@b=1 ,', 'tracestate: c=2'],
      ['tracestate: a@b=1 ,', 'tracestate: c=2', continued],
    ],
    ['an invalid state', [w3c, 'tracestate: A=1'], [continued]],
    [
      'a state with 33 members',
      [w3c, `tracestate: ${Array.from({ length: 33 }, (_, i) => `k${i}=1`).join(',')}`],
      [continued],
    ],
    ['an untrusted client', [w3c, 'tracestate: a=1'], [fresh], { trustIncoming: false }],
    ['B3 from the client', [`b3: ${long}-${parent}-1-${short}`], [continued, `b3: ${long}-SPAN-1`]],
    ['64 bits and debug', [`b3: ${short}-${parent}-d`], [`b3: ${short}-SPAN-d`], { headerFormat: 'b3' }],
    ['only a decision', ['b3: 0'], ['b3: NEW-SPAN-0'], { headerFormat: 'b3', sampleRate: 1 }],
    ['no decision', [`b3: ${long}-${parent}`], [`b3: ${long}-SPAN-1`], { headerFormat: 'b3', sampleRate: 1 }],
    ['invalid B3', ['b3: x-y-1'], ['b3: NEW-SPAN-0'], { headerFormat: 'b3' }],
    [
      'several B3 headers',
      [`x-b3-traceid: ${short}`, `x-b3-spanid: ${parent}`, `X-B3-ParentSpanId: ${short}`, 'X-B3-Sampled: true'],
      [`X-B3-TraceId: ${short}`, 'X-B3-SpanId: SPAN', 'X-B3-Sampled: 1'],
      { headerFormat: 'b3-multi' },
    ],
    ['two formats that disagree', [`b3: ${short}-${parent}-0`, w3c], [continued, `b3: ${long}-SPAN-1`]],
  ])('%s', (_, lines, expected, settings) => {
    expect(passedOn(lines, settings)).toEqual(expected);
  });
});

describe('attempts', () => {
  it('add the trace to a request that a filter has built', () => {
    const built = new HeaderList();
    const spanId = begin(listOf([w3c])).passOn(built);
    expect(built.values).toEqual([`00-${long}-${spanId}-01`]);
  });

  it('do not touch a header that a filter has removed or replaced', () => {
    const headers = listOf([w3c]);
    const trace = begin(headers);
    headers.set('traceparent', 'own');
    trace.passOn(headers);
    expect(headers.values).toEqual(['own']);
    headers.delete('traceparent');
    trace.passOn(headers);
    expect(headers.values).toEqual([]);
  });
});

it('samples the stated fraction, with distinct IDs', () => {
  const traces = Array.from({ length: 4000 }, () => begin(new HeaderList(), { sampleRate: 0.25 }));
  // Seven standard deviations.
  expect(Math.abs(traces.filter(({ isSampled }) => isSampled).length - 1000)).toBeLessThan(200);
  expect(new Set(traces.map(({ traceId }) => traceId)).size).toBe(4000);
});
