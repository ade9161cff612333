import { expect, it, vi } from 'vitest';
import { LeakyBucket } from './leaky-bucket.ts';
import { refused } from './rate-algorithm.ts';

it.each([1, 2, 3])('admits one request to an idle bucket if another thread runs after swap %i', (pausedAfter) => {
  const bucket = new LeakyBucket({ period: 60_000, perCycle: 1, timeout: 0 }, 0);
  const state = new Int32Array(new SharedArrayBuffer(8));
  const waits: number[] = [];
  const take = (): unknown => waits.push(bucket.take(state, 0, 5000));
  const swap = Atomics.compareExchange.bind(Atomics);
  let swaps = 0;
  using _paused = vi.spyOn(Atomics, 'compareExchange').mockImplementation((...words) => {
    const found = swap(...words);
    if (++swaps === pausedAfter) take();
    return found;
  });
  take();
  expect(waits.toSorted((a, b) => a - b)).toEqual([refused, 0]);
});

it('enforces a limit of one request in ten years, without looping for ever', () => {
  const bucket = new LeakyBucket({ period: 87_600 * 3_600_000, perCycle: 1, timeout: 0 }, 0);
  const state = new Int32Array(new SharedArrayBuffer(8));
  const swap = Atomics.compareExchange.bind(Atomics);
  let swaps = 0;
  using _bounded = vi.spyOn(Atomics, 'compareExchange').mockImplementation((...words) => {
    if (++swaps > 100) throw new Error('the loop does not end');
    return swap(...words);
  });
  expect([bucket.take(state, 0, 5000), bucket.take(state, 0, 86_400_000)]).toEqual([0, refused]);
});
