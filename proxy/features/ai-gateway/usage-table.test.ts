import { expect, it } from 'vitest';
import { sumUsage, usageLimits } from '#proxy/common/contract/reports/ai-usage.ts';
import { UsageTable } from './usage-table.ts';

const row = (controller: string, consumer: number) => ({
  labels: { controller, consumer: String(consumer) },
  cells: [1],
});

it('tells 1,000 consumers apart, however many models they use', () => {
  const table = new UsageTable(() => 0);
  for (let index = 0; index < 1000; index++)
    for (const model of 'abcde')
      for (const error of ['', 'cancelled', 'provider_error'])
        table.add([{ labels: { ...row('a', index).labels, model, error }, cells: [1] }]);
  expect(sumUsage(table.rows(), ['consumer']).map(({ cells }) => cells[0])).toEqual(Array(1000).fill(15));
});

it('loses no call above its limit, leaves room for other controllers, and forgets idle ones', () => {
  let now = 0;
  const table = new UsageTable(() => now);
  table.add(Array.from({ length: 2 * usageLimits.rowsOfController + 9 }, (_, index) => row('a', index)));
  table.add([row('a', 0), row('b', 0)]);
  expect(table.rows()[0]?.cells).toEqual([2]);
  expect(table.rows().slice(-2)).toMatchObject([{ labels: { consumer: '(other)' }, cells: [9] }, row('b', 0)]);
  now = usageLimits.idleDays * 86_400_000;
  table.add([row('b', 1)]);
  expect(table.rows()).toMatchObject([row('b', 0), row('b', 1)]);
});
