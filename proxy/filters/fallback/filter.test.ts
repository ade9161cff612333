import { describe, expect, it } from 'vitest';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { fallback } from './filter.ts';

const bench = new FilterBench(fallback, {
  mockCode: 503,
  mockHeaders: { 'Retry-After': '10', 'x-note': 'Zoë' },
  mockBody: 'sorry',
});

describe('Fallback', () => {
  it('replaces the status, the body and the configured headers', () => {
    const body = new BodyProbe();
    const headers = HeaderList.of(
      ['X-Note', 'a'],
      ['X-Kept', 'b'],
      ['ETag', '"1"'],
      ['Content-Encoding', 'gzip'],
      ['x-note', 'c'],
    );
    const run = bench.send('/', {}, (ctx) => (ctx.response = { status: 500, reason: 'Oops', headers, body }));
    expect([run.result, run.end, run.response?.status, run.response?.reason, run.text]).toEqual([
      'fallback',
      'ended',
      503,
      '',
      'sorry',
    ]);
    expect(run.response?.headers.names).toEqual(['X-Note', 'X-Kept', 'Retry-After', 'Content-Type']);
    expect(run.response?.headers.get('x-note')).toBe(Buffer.from('Zoë').toString('latin1'));
    expect(body.cancels).toBe(1);
  });

  it('reports when there is no response', () => {
    const run = bench.send();
    expect([run.result, run.end, run.response]).toEqual(['responseNotFound', 'ended', null]);
  });

  it.each([
    {},
    { mockCode: 99 },
    { mockCode: 200, mockHeaders: { 'a b': 'c' } },
    { mockCode: 200, mockHeaders: { a: 'b\r\nc: d' } },
  ])('refuses %j', (spec) => {
    expect(fallback.schema.spec.safeParse(spec).success).toBe(false);
  });
});
