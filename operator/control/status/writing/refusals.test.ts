import { expect, it } from 'vitest';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { RefusalLog } from './refusals.ts';

it('logs thousands of refusals as one line per kind, response and minute, with the refused object and a count of the rest', () => {
  const clock = new FakeClock();
  const lines: Record<string, unknown>[] = [];
  const log = logTo((_level, fields, message) => void lines.push({ ...fields, message }));
  const refusals = new RefusalLog(log, () => clock.now());
  const invalid = new ApiError(422, {
    reason: 'Invalid',
    message: 'status.conditions[0].reason: Invalid value: "x y"',
  });
  for (let i = 0; i < 1_000; i++) refusals.refused(`Pipeline/n/${i}`, invalid);
  refusals.refused('Filter/n/f', new ApiError(404, {}));
  for (let i = 0; i < 10; i++) refusals.lost('loud');
  clock.advance(60_000);
  refusals.refused('Pipeline/n/last', invalid);
  expect(lines.map(({ object, namespace, status, untold }) => [object ?? namespace, status, untold])).toEqual([
    ['Pipeline/n/0', 422, undefined],
    ['Filter/n/f', 404, undefined],
    ['loud', undefined, undefined],
    ['Pipeline/n/last', 422, 999],
  ]);
  expect(lines[0]?.['err']).toBe(invalid);
  expect(String(lines[1]?.['message'])).toContain('no status for this kind');
});
