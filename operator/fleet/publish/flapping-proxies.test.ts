import { expect, it } from 'vitest';
import { FlappingProxies } from './flapping-proxies.ts';

/** Sessions of one second each, which begin at the given times. */
function after(sessions: readonly number[], acknowledged: readonly number[] = []): FlappingProxies {
  const unproven = new FlappingProxies(10_000, 2);
  for (const from of sessions) unproven.ended('p', acknowledged.includes(from), { from, now: from + 1_000 });
  return unproven;
}

it.each([
  ['three in a row, the first long ago', after([0, 4_000, 8_000]), true],
  ['two', after([0, 8_000]), false],
  ['three within a moment', after([8_000, 8_500, 9_000]), false],
  ['three, of which the last acknowledged', after([0, 4_000, 8_000], [8_000]), false],
  ['three, of which the first acknowledged', after([0, 4_000, 8_000], [0]), false],
])('a proxy is doubted after sessions without an ack: %s', (_, unproven, doubted) => {
  expect(unproven.has('p', 12_000)).toBe(doubted);
  expect(unproven.has('q', 12_000)).toBe(false);
});

it('forgets a proxy that stayed away for a minute, and the oldest proxy if there are too many', () => {
  expect(after([0, 4_000, 8_000]).has('p', 69_000)).toBe(true);
  expect(after([0, 4_000, 8_000]).has('p', 69_001)).toBe(false);
  // Sessions before the absence do not count either.
  expect(after([0, 2_000, 70_000]).has('p', 75_000)).toBe(false);
  const crowded = after([0, 4_000, 8_000]);
  for (const name of ['q', 'r']) crowded.ended(name, false, { from: 9_000, now: 9_500 });
  expect(crowded.has('p', 12_000)).toBe(false);
});
