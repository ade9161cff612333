import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { TimeShares } from './time-shares.ts';

function shares(maxEntries?: number): { clock: FakeClock; shares: TimeShares } {
  const clock = new FakeClock();
  return { clock, shares: new TimeShares(() => clock.now(), { burstMs: 100, share: 0.1, leastMs: 1 }, maxEntries) };
}

describe('a time share', () => {
  it('is consumed by the time taken, and refills proportionally', () => {
    const { clock, shares: all } = shares();
    all.take('a', 250);
    expect(all.mayAsk('a')).toBe(false);
    clock.advance(1_400);
    expect(all.mayAsk('a')).toBe(false);
    clock.advance(200);
    expect(all.mayAsk('a')).toBe(true);
  });

  it('reports how long it stays exhausted', () => {
    const { clock, shares: all } = shares();
    expect(all.waitMs('a')).toBe(0);
    all.take('a', 150);
    clock.advance(all.waitMs('a') - 20);
    expect(all.mayAsk('a')).toBe(false);
    clock.advance(20);
    expect(all.mayAsk('a')).toBe(true);
  });

  it('belongs to one requester and does not affect the others', () => {
    const { shares: all } = shares();
    all.take('a', 10_000);
    expect([all.mayAsk('a'), all.mayAsk('b')]).toEqual([false, true]);
  });

  it('charges a minimum for even the smallest request', () => {
    const { shares: all } = shares();
    for (let i = 0; i < 100; i++) all.take('a', 0);
    expect(all.mayAsk('a')).toBe(false);
  });

  it('never exceeds the allowed burst', () => {
    const { clock, shares: all } = shares();
    all.take('a', 1);
    clock.advance(1_000_000);
    all.take('a', 100);
    expect(all.mayAsk('a')).toBe(false);
  });

  it('tracks a limited number of requesters, keeping the most recent', () => {
    const { shares: all } = shares(3);
    for (const asker of ['a', 'b', 'c', 'a', 'd']) all.take(asker, 1000);
    expect(all.size).toBe(3);
    expect(['a', 'b', 'c', 'd'].map((asker) => all.mayAsk(asker))).toEqual([false, true, false, false]);
  });
});
