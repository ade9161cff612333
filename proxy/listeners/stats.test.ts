import { describe, expect, it } from 'vitest';
import { statIndex, statsOf, RequestCount, sumOf, threadsOf, wordsFor } from './stats.ts';

describe('the stats of a port', () => {
  it('are kept per thread and summed over all threads', () => {
    const words = new Int32Array(wordsFor(3));
    expect(threadsOf(words)).toBe(3);
    for (const thread of [0, 1, 2]) statsOf(words, thread)[statIndex.waiting] = 10 ** thread;
    expect(sumOf(words, statIndex.waiting)).toBe(111);
    expect(sumOf(words, statIndex.inFlight)).toBe(0);
  });
});

describe('requests in flight', () => {
  it('are visible to every thread, except those of a thread that has ended', () => {
    const words = new Int32Array(wordsFor(2));
    const [first, second] = [new RequestCount(words, 0), new RequestCount(words, 1)];
    first.add();
    second.add();
    second.add();
    expect([first.total, second.total]).toEqual([3, 3]);
    second.remove();
    expect(first.total).toBe(2);
    // The main thread does the same for a thread that has ended.
    statsOf(words, 1)[statIndex.inFlight] = 0;
    expect(first.total).toBe(1);
  });
});
