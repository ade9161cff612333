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
