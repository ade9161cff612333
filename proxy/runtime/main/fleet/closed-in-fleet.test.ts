import { expect, it } from 'vitest';
import { Fleet } from './fleet.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { compareClosedUnits } from './closed-in-fleet.ts';

it.each([
  ['all proxies have closed the same units', { a: 3, b: 3 }, 3, false],
  ['one proxy serves one of the units', { a: 3, b: 2 }, 3, true],
  ['one proxy has not reported', { a: 2, b: 2 }, 2, true],
])('a new proxy whose fleet says that %s', (_, values, proxies, waits) => {
  using fleet = new Fleet(new FakeClock());
  const mustWait = compareClosedUnits(() => ['a', 'b'], fleet);
  expect(mustWait()).toBe(true);
  fleet.receive('requests', { values: {}, proxies: 3 });
  fleet.receive('closed', { values, proxies });
  expect(mustWait()).toBe(waits);
});

it('reports nothing until a unit is closed, and withdraws the report when the unit opens', () => {
  using fleet = new Fleet(new FakeClock());
  const reports: unknown[] = [];
  fleet.report = (_, payload) => reports.push(payload) > 0;
  const unread = { closedKeys: [] as string[] };
  expect(compareClosedUnits(() => unread.closedKeys, fleet)()).toBe(false);
  for (unread.closedKeys of [[], ['a'], []]) fleet.sendNow('closed');
  expect(reports).toEqual([{ a: 1 }, {}]);
});
