import { expect, it } from 'vitest';
import { usageCsv } from './usage-rows.ts';

it.each([
  ['marketing', 'marketing'],
  ['007', "'007"],
  ['1e5', "'1e5"],
  ['march-1', "'march-1"],
  ['true', "'true"],
  ['@sum', "'@sum"],
  ['=f("a",1)', `"'=f(""a"",1)"`],
])('keeps the name %s text in CSV', (consumer, field) => {
  const counts = { today: 1, thisMonth: 2.5, lastMonth: 0, leftToday: null, leftThisMonth: 3 };
  const added = { date: '2030-01-31', month: '2030-01', previousMonth: '2029-12', unpricedTokensThisMonth: 7 };
  const csv = usageCsv([{ namespace: 'a', consumer, controller: '', plan: '', measure: 'usd', ...counts, ...added }]);
  expect(csv.split('\n')[1]).toBe(`a,${field},,,usd,1,2.5,0,,3,2030-01-31,2030-01,2029-12,,7,`);
});
