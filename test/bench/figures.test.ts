import { expect, it } from 'vitest';
import {
  atMost,
  confirmedReleaseCheck,
  isRegression,
  noisyReleaseCheck,
  ratioOf,
  releaseCheck,
  shareOf,
  tableLine,
} from './figures.ts';

it('takes ratios within a round, so that a noisy round counts once', () => {
  expect(ratioOf('cpu', 1.3, [12, 120, 20], [10, 100, 10])).toMatchObject({ value: '1.20 (1.20–2)', passed: true });
  expect(ratioOf('cpu', 1.3, [12, 16, 17], [10, 10, 10]).passed).toBe(false);
});

it('misses a target if nothing was answered or measured', () => {
  expect([ratioOf('cpu', 2, [0 / 0], [10]).passed, ratioOf('cpu', 2, [], []).passed]).toEqual([false, false]);
});

it('never shows a guard as a goal that is met', () => {
  expect([1.5, 2.5].map((value) => tableLine('base', atMost('CPU', { guard: 2 }, value)))).toEqual([
    '| `base` | CPU | 1.50 | guard ≤ 2 | held |  |',
    '| `base` | CPU | 2.50 | guard ≤ 2 | missed |  |',
  ]);
});

it.each([
  ['a missed goal', false, atMost('CPU', 2, 3)],
  ['a guard that holds', false, atMost('CPU', { guard: 2 }, 2)],
  ['a missed guard', true, atMost('CPU', { guard: 2 }, 3)],
  ['more CPU than the last release', true, releaseCheck('CPU', [12], [10])],
  ['noisy rounds that overlap with those of the release', false, noisyReleaseCheck('served', [30, 35, 50], [50, 80])],
  ['noisy rounds that are all worse', true, noisyReleaseCheck('served', [30, 35, 40], [50, 80])],
])('takes %s for a regression: %s', (_, expected, figure) => {
  expect(isRegression(figure)).toBe(expected);
});

it.each([
  ['a first pair that holds', [11], false],
  ['one slow process among three', [12, 10, 11], false],
  ['two slow processes among three', [12, 10, 12], true],
  ['three slow processes', [12, 12, 12], true],
])('judges the comparison with the last release for %s', async (_, costs, expected) => {
  const unmeasured = [...costs];
  const figure = await confirmedReleaseCheck('CPU', async () => [[unmeasured.shift() ?? Number.NaN], [10]]);
  expect([isRegression(figure), unmeasured]).toEqual([expected, []]);
  expect(figure.detail?.match(/\(/g)?.length ?? 1).toBe(costs.length);
});

it('writes a miss as .ci/run looks for it', () => {
  expect(tableLine('filters', shareOf('a token', 6, 40, 10))).toBe(
    '| `filters` | CPU of a token, in plain requests | 15 % | ≤ 10 % | missed | 6 µs |',
  );
});
