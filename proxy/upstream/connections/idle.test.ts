import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { DeadlineQueue } from '../resilience/deadlines.ts';
import { IdleBudget, IdleConnections, type IdleEntry } from './idle.ts';

function world(bounds: { freely: number; maxIdle: number }): {
  clock: FakeClock;
  thread: IdleConnections;
  upstream: () => IdleBudget;
  rest: (budget: IdleBudget, name: string) => void;
  closed: string[];
  counted: () => number;
} {
  const clock = new FakeClock();
  let count = 0;
  const thread = new IdleConnections((change) => void (count += change), bounds);
  const closed: string[] = [];
  const rest = (budget: IdleBudget, name: string): void => {
    const entry: IdleEntry = {
      due: 0,
      previous: null,
      next: null,
      older: null,
      newer: null,
      expire() {
        closed.push(name);
        budget.remove(entry);
      },
    };
    budget.add(entry);
  };
  const queue = new DeadlineQueue(90_000, clock);
  const upstream = (): IdleBudget => new IdleBudget(100, 100, queue, thread);
  return { clock, thread, upstream, rest, closed, counted: () => count };
}

describe('idle connections of a thread', () => {
  it('are closed when there are many and they have been idle for a while, least recently used upstream first', () => {
    const { clock, thread, upstream, rest, closed, counted } = world({ freely: 2, maxIdle: 100 });
    const [a, b, c] = [upstream(), upstream(), upstream()];
    rest(a, 'a1');
    rest(b, 'b1');
    rest(a, 'a2');
    clock.advance(1000);
    rest(c, 'c1');
    expect(closed).toEqual(['b1', 'a1']);
    expect(thread.total).toBe(2);
    expect(counted()).toBe(2);
  });

  it('stay open if they are used occasionally, but are closed at any age above the hard limit', () => {
    const { upstream, rest, closed } = world({ freely: 1, maxIdle: 3 });
    const budgets = [upstream(), upstream(), upstream(), upstream()];
    for (const [index, budget] of budgets.slice(0, 3).entries()) rest(budget, `c${index}`);
    expect(closed).toEqual([]);
    rest(budgets[3] ?? upstream(), 'c3');
    expect(closed).toEqual(['c0']);
  });
});
