import { expect, it } from 'vitest';
import { BurstWatch } from './burst-watch.ts';

type Phase = readonly [seconds: number, sockets: number, busy: number, mebibytes: number];

const calm: Phase = [20, 10, 0.05, 20];
const pulses = (growth: number): Phase[] =>
  Array.from({ length: 30 }, (_, second) => [1, 10, second % 2 === 0 ? 1 : 0, 60 + growth * second]);

it.each<[string, Phase[], number[]]>([
  ['once after waiting clients have left', [calm, [20, 5000, 0.05, 60], [60, 10, 0.05, 60]], [41]],
  ['once after uploads', [calm, [5, 100, 1, 70], [60, 100, 0.05, 70]], [25]],
  [
    'when arrivals end, and again when the clients leave',
    [calm, [5, 5000, 1, 60], [20, 5000, 0, 60], [30, 0, 0, 60]],
    [25, 46],
  ],
  ['never under steady load', [calm, [600, 1000, 0.9, 80]], []],
  ['never after requests that died young', [calm, [30, 1000, 1, 25], calm], []],
  ['only once for memory that survives, such as that of new routes', [calm, ...pulses(0)], [21]],
  ['at most every ten seconds', [calm, ...pulses(10)], [21, 31, 41]],
])('collects %s', (_, phases, expected) => {
  const watch = new BurstWatch();
  const samples = phases.flatMap(([length, sockets, busy, mebibytes]) =>
    Array.from({ length }, () => ({ sockets, busy, bytes: mebibytes * 2 ** 20 })),
  );
  expect(samples.flatMap((sample, second) => (watch.hasEnded(sample) ? [second] : []))).toEqual(expected);
});
