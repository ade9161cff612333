// Properties of all rate-limiting algorithms, and the specifics of the leaky bucket and the concurrency limit.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { fc } from '#test/support/property.ts';
import { refused } from './rate-algorithm.ts';
import { type LimitSettings, RateLimit } from './rate-limit.ts';
import { FleetCounterTable, fleetCounterTableKey, fleetCounterTableWords } from './fleet-counter-table.ts';

function limitOf(
  settings: Partial<LimitSettings>,
  { now, timer, shared }: Pick<TestDeps, 'now' | 'timer' | 'shared'> = new TestDeps(),
): RateLimit {
  const all = { name: 'p', timeout: 0, period: 1000, perCycle: 7, ...settings };
  return new RateLimit(all, 'it', { now, timer, sharedByAll: shared, count() {} });
}

const gaps = fc.array(fc.oneof({ arbitrary: fc.nat(20), weight: 12 }, fc.nat(3000)), { minLength: 50, maxLength: 100 });

describe.each<[string, Partial<LimitSettings>, burst: number]>([
  // A window can span the end of one period and the start of another.
  ['periods', {}, 14],
  ['periods for each client', { per: 'client' }, 14],
  ['periods of the fleet', { fleet: true, per: 'client' }, 14],
  ['a leaky bucket', { burst: 3 }, 4],
  ['a leaky bucket for each client', { burst: 3, per: 'client' }, 4],
])('7 requests a second by %s', (_, settings, burst) => {
  it('admit at most the burst and the rate in any window', async () => {
    const limit = limitOf(settings);
    let now = 1000;
    await fc.assert(
      fc.property(gaps, (pauses) => {
        const times = pauses.map((pause) => (now += pause)).filter((time) => limit.take('a', time) === 0);
        const excess = times.flatMap((from, i) => times.slice(i).map((to, n) => n + 1 - (7 * (to - from)) / 1000));
        expect(Math.max(...excess)).toBeLessThanOrEqual(burst + 1e-3);
      }),
    );
  });

  it('do not drift under saturation, also after years of uptime', () => {
    const limit = limitOf(settings);
    const times = Array.from({ length: 6100 }, (_, n) => 1e11 + n * 10).filter((time) => limit.take('a', time) === 0);
    expect(Math.abs(times.filter((time) => time >= 1e11 + 1000).length - 420)).toBeLessThanOrEqual(1);
  });

  it('report exactly how many requests remain and when the next one passes', async () => {
    const limit = limitOf(settings);
    let now = 1000;
    await fc.assert(
      fc.property(fc.nat(2000), (pause) => {
        now += pause;
        expect(limit.take('a', now)).toBe(0);
        for (let left = limit.quota(now).remaining; left > 0; left--) expect(limit.take('a', now)).toBe(0);
        expect(limit.take('a', now)).toBe(refused);
        now += limit.retryAfter(now);
        expect(limit.take('a', now - 0.001)).toBe(refused);
        now += 0.01;
      }),
    );
  });

  it('ignore a jump of the wall clock', () => {
    onTestFinished(() => void vi.useRealTimers());
    const limit = limitOf(settings);
    for (let n = 0; n < 7; n++) limit.take('a', 1000);
    vi.setSystemTime(Date.now() + 3_600_000);
    expect(limit.take('a', 1001)).toBe(refused);
  });
});

it.each([{}, { burst: 3 }, { fleet: true }])('treats equal clients equally with %j (Jain index)', async (settings) => {
  const limit = limitOf({ ...settings, per: 'client' });
  const order = await fc.sample(fc.noBias(fc.nat(19)), { numRuns: 10_000 });
  const admitted = Map.groupBy(
    order.filter((client, n) => limit.take(`${client}`, 1000 + n) === 0),
    String,
  );
  const counts = [...admitted.values()].map(({ length }) => length);
  const [sum, squares] = [counts.reduce((a, b) => a + b), counts.reduce((a, b) => a + b * b, 0)];
  expect(sum ** 2 / (20 * squares)).toBeGreaterThanOrEqual(0.99);
});

it('returns to the current period of a fleet-wide limit after a wrong clock, without a second allowance', () => {
  const deps = new TestDeps();
  const table = new FleetCounterTable(deps.shared(fleetCounterTableKey, fleetCounterTableWords).words);
  const limit = limitOf({ fleet: true, perCycle: 1, period: 60_000 }, deps);
  table.setEpoch(60_000);
  expect(limit.take('', 1000)).toBe(0);
  table.setEpoch(0);
  expect([limit.take('', 1000), limit.retryAfter(1000), limit.take('', 60_000)]).toEqual([refused, 59_000, 0]);
});

describe('a leaky bucket', () => {
  it("acts like nginx's `limit_req burst=2 nodelay` at 1 r/s", () => {
    const limit = limitOf({ perCycle: 1, burst: 2, per: 'client' });
    const times = [1990, 1995, 2000, 2005, 2980, 2991, 2992, 3991, 3992];
    expect(times.filter((time) => limit.take('a', time) === 0)).toEqual([1990, 1995, 2000, 2991, 3991]);
  });

  it('delays requests beyond the burst, up to the timeout', () => {
    const limit = limitOf({ perCycle: 10, burst: 1, timeout: 200 });
    expect([1, 2, 3, 4, 5].map(() => Math.round(limit.take('', 1000)))).toEqual([0, 0, 100, 200, refused]);
  });

  it('is empty after any long pause', async () => {
    const limit = limitOf({ burst: 0 });
    let now = 1000;
    await fc.assert(
      fc.property(fc.integer({ min: 143, max: 1e9 }), (pause) => {
        expect(limit.take('', (now += pause))).toBe(0);
      }),
    );
  });
});

describe('a concurrency limit', () => {
  const settings = { maxConcurrent: 1, per: 'client' };

  it('applies across all threads for as long as a request lasts', () => {
    const deps = new TestDeps();
    const [one, other] = [limitOf(settings, deps), limitOf(settings, deps)];
    const leave = one.enter('a', deps.now());
    deps.clock.advance(3_600_000);
    expect(other.enter('a', deps.now())).toBeNull();
    leave?.();
    expect(deps.clock.pending).toBe(0);
    expect(['a', 'b', 'a'].map((client) => other.enter(client, deps.now()) !== null)).toEqual([true, true, false]);
  });

  it('forgets the requests of a thread that has crashed', () => {
    const { now, shared } = new TestDeps();
    const limit = limitOf(settings, { now, shared, timer: () => () => {} });
    expect([1000, 30_000, 32_000].map((time) => limit.enter('a', time) !== null)).toEqual([true, false, true]);
  });
});
