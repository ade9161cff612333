import { expect, test } from 'vitest';
import { bytes, duration, rate, share, toneOf } from './format.ts';

test.each([
  [rate(0), '0/s'],
  [rate(0.001), '<0.01/s'],
  [rate(12.345), '12.3/s'],
  [rate(45_678), '45.7K/s'],
  [duration(null), '–'],
  [duration(0.456), '0.46 ms'],
  [duration(999.7), '1 s'],
  [bytes(0), '0 B'],
  [bytes(1_234_567), '1.23 MB'],
  [share(0, 0), '0%'],
  [share(1, 100_000), '<0.1%'],
  [share(1, 3), '33%'],
])('prints %s as %s', (printed, expected) => expect(printed).toBe(expected));

test('colors traffic by failures only, not by refused requests', () => {
  const tones = [0, 1, 50].map((failureRate) => toneOf({ rate: 1000, errorRate: 900, failureRate }));
  expect(tones).toEqual(['ok', 'warning', 'error']);
});
