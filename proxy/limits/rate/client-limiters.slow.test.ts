import { describe, expect, it } from 'vitest';
import { ClientLimiters } from './client-limiters.ts';
import { clientTableWords } from './client-table.ts';
import { type LimiterPolicy, limiterSlots, Permissions } from './limiter.ts';
import { refused } from './rate-algorithm.ts';

const newTable = (): Int32Array => new Int32Array(new SharedArrayBuffer(clientTableWords * 4));
const crowded = { count: 0 };

function limiters(table = newTable(), policy: Partial<LimiterPolicy> = {}, owner = 'a'): ClientLimiters {
  const crowd = new Int32Array(new SharedArrayBuffer(limiterSlots * 4));
  return new ClientLimiters(new Permissions({ timeout: 0, period: 1000, perCycle: 2, ...policy }, 0), owner, {
    table: { words: table },
    crowd: { words: crowd },
    onCrowd: () => crowded.count++,
  });
}

describe('per-client limits', () => {
  it('are separate for each client and shared by all threads', () => {
    const table = newTable();
    const [one, other] = [limiters(table), limiters(table)];
    expect([one.take('x', 5000), other.take('x', 5001), one.take('x', 5002)]).toEqual([0, 0, refused]);
    expect(one.retryAfter(5002)).toBe(998);
    expect([other.take('y', 5002), other.take('x', 6000)]).toEqual([0, 0]);
  });

  it('belong to one entry of one filter', () => {
    const table = newTable();
    const [one, other] = [limiters(table), limiters(table, {}, 'b')];
    expect([one.take('x', 0), one.take('x', 0), one.take('x', 0), other.take('x', 0)]).toEqual([0, 0, refused, 0]);
  });

  it('delay requests as other limits do', () => {
    const it = limiters(newTable(), { timeout: 1000 });
    expect(Array.from({ length: 5 }, () => it.take('x', 400))).toEqual([0, 0, 600, 600, refused]);
    expect([it.take('x', 1000), it.take('x', 1000), it.take('x', 1000)]).toEqual([1000, 1000, refused]);
  });

  it('hold a hundred thousand clients at a time, and as many again once those have expired', () => {
    crowded.count = 0;
    const it = limiters();
    const visit = (from: number, now: number): number[] =>
      Array.from({ length: 100_000 }, (_, i) => it.take(`${from + i}`, now));
    expect(visit(0, 5000).every((wait) => wait === 0)).toBe(true);
    // Two minutes later the earlier clients have been forgotten.
    expect(visit(1_000_000, 125_000).every((wait) => wait === 0)).toBe(true);
    expect(crowded.count).toBe(0);
  });

  it('give no client a second allowance when other clients flood the table', () => {
    crowded.count = 0;
    const it = limiters(newTable(), { period: 60_000 });
    const early = Array.from({ length: 1000 }, (_, i) => `early ${i}`);
    for (const client of early) expect([it.take(client, 1000), it.take(client, 1000)]).toEqual([0, 0]);
    const crowd = Array.from({ length: 400_000 }, (_, i) => it.take(`crowd ${i}`, 2000));
    expect(crowded.count).toBeGreaterThan(100_000);
    // Clients that get no limiter of their own all share one.
    expect(crowd.filter((wait) => wait === refused)).toHaveLength(crowded.count - 2);
    expect(early.filter((client) => it.take(client, 3000) !== refused)).toEqual([]);
  });
});
