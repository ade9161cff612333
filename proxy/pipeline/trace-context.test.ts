import { describe, expect, it } from 'vitest';
import { RequestWorld, answer } from '#test/support/gateway/request-world.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { RequestContext } from './filter.ts';
import { readTraceContext } from './trace-context.ts';

const traceId = '4bf92f3577b34da6a3ce929d0e0e4736';
const parentId = '00f067aa0ba902b7';
const valid = `00-${traceId}-${parentId}-01`;

describe('the trace context of a request', () => {
  it.each<[string, string, boolean]>([
    ['recorded', valid, true],
    ['not recorded', `00-${traceId}-${parentId}-02`, false],
    ['of a later version with more in it', `01-${traceId}-${parentId}-01-more`, true],
  ])('is read: %s', (_, value, sampled) => {
    const headers = HeaderList.of(['Traceparent', value], ['tracestate', 'a=1'], ['Tracestate', 'b=2']);
    expect(readTraceContext(headers)).toEqual({ traceId, parentId, sampled, state: 'a=1,b=2' });
  });

  it.each<[string, string[]]>([
    ['absent', []],
    ['there twice', [valid, valid]],
    ['without a trace', [`00-${'0'.repeat(32)}-${parentId}-01`]],
    ['without a span', [`00-${traceId}-${'0'.repeat(16)}-01`]],
    ['in capitals', [valid.toUpperCase()]],
    ['longer than version 00 has it', [`${valid}-more`]],
    ['of version ff', [`ff${valid.slice(2)}`]],
    ['something else', ['x']],
  ])('is null when the field is %s', (_, values) => {
    expect(readTraceContext(HeaderList.of(...values.map((value) => ['traceparent', value] as const)))).toBeNull();
  });
});

describe('the request metadata that every filter gets', () => {
  it('has the logged id, the trace and the start time', () => {
    let seen: unknown[] = [];
    const world = new RequestWorld({
      requestIds: true,
      scripts: {
        main: (ctx: RequestContext) => {
          seen = [ctx.requestId, ctx.startedAt, ctx.traceContext?.traceId];
          return answer(200)(ctx);
        },
      },
    });
    const exchange = world.send({ headers: HeaderList.of(['traceparent', valid]) });
    expect(seen).toEqual([world.record.requestId, exchange.startedAt, traceId]);
    expect(world.record.requestId).not.toBe('');
  });

  it('has no trace in a namespace without a request', () => {
    let trace: unknown;
    const world = new RequestWorld({
      pipelines: { main: { filters: [{ name: 'main' }], flow: [{ filter: 'main', namespace: 'other' }] } },
      scripts: {
        main: (ctx) => {
          trace = ctx.traceContext;
          return '';
        },
      },
    });
    world.send();
    expect(trace).toBeNull();
  });
});
