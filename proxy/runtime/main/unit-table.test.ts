import { expect, it } from 'vitest';
import { preparationTimeoutMessage } from '#proxy/pipeline/build/build-error.ts';
import { reject } from '#proxy/runtime/worker/read-unit.ts';
import { UnitTable } from './unit-table.ts';

function retriesAfter(message: string, hashes: readonly string[]): number[] {
  const table = new UnitTable();
  return hashes.map((hash) => {
    const unit = { kind: 'pipeline', name: 'pipeline/default/a', hash, content: {}, origins: [], refs: [] };
    const rejection = reject(unit, 'BuildFailed', 'filters[0].spec', message);
    table.apply({ version: hash, upserts: [unit], removes: [] }, [rejection]);
    return table.retryable().length;
  });
}

it('tries each version of a filter three times if its build times out', () => {
  expect(retriesAfter(preparationTimeoutMessage, ['a', 'a', 'a', 'b'])).toEqual([1, 1, 0, 1]);
});

it('does not retry an invalid filter', () => {
  expect(retriesAfter('no such policy', ['a'])).toEqual([0]);
});
