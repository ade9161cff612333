import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { readTraceparent } from './trace-context.ts';

const traceId = '4bf92f3577b34da6a3ce929d0e0e4736';
const parentId = '00f067aa0ba902b7';
const valid = `00-${traceId}-${parentId}-01`;

describe('the trace context of a request', () => {
  it.each<[string, string, boolean]>([
    ['recorded', valid, true],
    ['not recorded', `00-${traceId}-${parentId}-02`, false],
    ['of a later version with more in it', `01-${traceId}-${parentId}-01-more`, true],
  ])('is read: %s', (_, value, sampled) => {
    const headers = HeaderList.of(['Traceparent', value]);
    expect(readTraceparent(headers)).toMatchObject({ traceId, parentId, sampled });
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
    expect(readTraceparent(HeaderList.of(...values.map((value) => ['traceparent', value] as const)))).toBeNull();
  });
});
