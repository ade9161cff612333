import { expect, it } from 'vitest';
import { PipelineBuildError } from '#proxy/pipeline/assembly/build-error.ts';
import { rejectionOf } from '#proxy/runtime/worker/read-unit.ts';
import { UnitTable } from './unit-table.ts';

function retriesAfter(isLate: boolean, hashes: readonly string[]): number[] {
  const table = new UnitTable();
  return hashes.map((hash) => {
    const unit = { kind: 'pipeline', name: 'pipeline/default/a', hash, content: {}, origins: [], refs: [] };
    const rejection = rejectionOf(unit, new PipelineBuildError('filters[0].spec', 'failed', { isLate }));
    table.apply({ version: hash, upserts: [unit], removes: [] }, [rejection]);
    return table.retryable().length;
  });
}

it('tries each version of a filter three times if its build times out', () => {
  expect(retriesAfter(true, ['a', 'a', 'a', 'b'])).toEqual([1, 1, 0, 1]);
});

it('does not retry an invalid filter', () => {
  expect(retriesAfter(false, ['a'])).toEqual([0]);
});
