import { describe, expect, it } from 'vitest';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { resultBuilder } from './filter.ts';

describe('ResultBuilder', () => {
  const byHeader = new FilterBench(resultBuilder, { template: '{{ .req.Header.Get "X-Want" }}\n' });

  it.each([
    ['result0', 'result0'],
    ['result9', 'result9'],
    ['"result3"', 'result3'],
    ['', ''],
    ['result10', 'unknown'],
    ['buildErr', 'unknown'],
    ['something else', 'unknown'],
  ])('turns %j into the result %j', (printed, result) => {
    expect(byHeader.send('/', { headers: HeaderList.of(['x-want', printed]) }).result).toBe(result);
  });

  it('returns buildErr if the template fails', () => {
    const run = new FilterBench(resultBuilder, { template: '{{ fail "no" }}' }).send();
    expect([run.result, run.end, run.response?.status]).toEqual(['buildErr', 'ended', 503]);
    expect(run.ctx.failure?.message).toBe('filter it: line 1, column 4: no');
  });
});
