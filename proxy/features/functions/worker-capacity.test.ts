import { expect, it } from 'vitest';
import { nextCapacity, timeToNextCall } from './worker-capacity.ts';

const mebibyte = 1024 * 1024;

it.each([
  ['grows into free memory', 770, 0, 70],
  ['stays between the two thresholds', 920, 0, 60],
  ['shrinks by the excess', 1015, 0, 55],
  ['does not shrink again for workers that are stopping', 1015, 5, 60],
  ['keeps one worker per 24 MiB', 3000, 0, 42],
])('the capacity for 60 workers in 1,000 MiB %s', (_, used, stopping, capacity) => {
  expect(nextCapacity(60, { bytes: used * mebibyte, bound: 1000 * mebibyte, loaded: 60, stopping })).toBe(capacity);
});

it('ranks functions by their expected next call: frequent, due soon, just called, abandoned', () => {
  const waits = [timeToNextCall(1, 5), timeToNextCall(990, 1000), timeToNextCall(10, 1000), timeToNextCall(9000, 5)];
  expect(waits).toEqual(waits.toSorted((a, b) => a - b));
});
