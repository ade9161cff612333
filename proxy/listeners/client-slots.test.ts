import { describe, expect, it } from 'vitest';
import { ClientSlots, createClientCounters, forgetClients } from './client-slots.ts';

describe('client slots', () => {
  it('are shared by all threads, and released when their thread dies', () => {
    const counters = createClientCounters(2);
    const [first, second] = [new ClientSlots(3, counters, 0), new ClientSlots(3, counters, 1)];
    expect([first.take(), second.take(), second.take(), first.take(), second.take()]).toEqual([
      true,
      true,
      true,
      false,
      false,
    ]);
    first.leave();
    expect([second.open, second.take(), first.take()]).toEqual([2, true, false]);
    forgetClients(counters, 1);
    expect([first.open, first.take(), first.take(), first.take(), first.take()]).toEqual([0, true, true, true, false]);
  });

  it('are unlimited when no limit is known', () => {
    const slots = new ClientSlots(0);
    for (let n = 0; n < 100; n++) expect(slots.take()).toBe(true);
    expect(slots.open).toBe(100);
  });
});
