// Records the gateway's memory, and compares the end of the month with its fifth minute.

import { appendFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import path from 'node:path';
import { probe } from '../chaos/probe.ts';
import { Pace } from '../chaos/tally.ts';
import { maxGrowth } from '../chaos/verdict.ts';
import type { Activities } from './activities.ts';
import type { Gateway } from './processes.ts';
import { type Figure, resultOf } from './verdict.ts';

const baselineMinute = 5;

/**
 * Prints a line each minute. Bursts and garbage make single readings vary, so each figure is the mean over a minute: the
 * minute around the baseline, and the last one.
 */
export async function watchMemory(activities: Activities, { all, collected }: Gateway, dir: string): Promise<Figure[]> {
  const { minutes, signal } = activities;
  const began = performance.now();
  const samples: { minute: number; sizes: number[] }[] = [];
  const meanUntil = (end: number, index: number): number => {
    const some = samples.filter(({ minute }) => minute > end - 1 && minute <= end);
    return some.reduce((sum, { sizes }) => sum + (sizes[index] ?? Number.NaN), 0) / some.length;
  };
  const write = (cells: readonly string[]): void => appendFileSync(path.join(dir, 'memory.csv'), `${cells.join()}\n`);
  write(['time', 'minute', ...all.map(({ name }) => `${name} MiB`)]);
  const pace = new Pace(1, signal);
  const elapsed = (): number => (performance.now() - began) / 60_000;
  for (let minute = 1; minute <= minutes; minute++) {
    while (elapsed() < minute && (await pace.turn())) {
      const sizes = all.map(({ memory }) => memory);
      samples.push({ minute: elapsed(), sizes });
      write([new Date().toISOString(), ...[elapsed(), ...sizes].map((value) => value.toFixed(2))]);
    }
    const heap = await probe(collected.member).then(
      ({ heapUsed }) => heapUsed / 2 ** 20,
      () => Number.NaN,
    );
    const failing = [...activities.all].flatMap(([name, { sent, ok }]) => (sent === ok ? [] : `${sent - ok} ${name}`));
    const means = all.map(({ name }, index) => `${name} ${meanUntil(minute, index).toFixed(0)} MiB`);
    const line = `minute ${minute}: ${means.join(', ')}; live heap of ${collected.name} ${heap.toFixed(1)} MiB; load average ${loadavg()[0]}; failed: ${failing.join(', ') || 'nothing'}`;
    console.log(line);
    activities.note(line);
  }
  return all.map(({ name }, index) => {
    const [early, late] = [meanUntil(baselineMinute + 0.5, index), meanUntil(minutes, index)];
    const figure = { what: `${name}: memory at the end`, found: `${late.toFixed(1)} MiB` };
    if (minutes < baselineMinute + 2)
      return { ...figure, wanted: `needs ${baselineMinute + 2} minutes`, result: 'not judged' };
    return {
      ...figure,
      wanted: `at most ${maxGrowth} × ${early.toFixed(1)} MiB`,
      result: resultOf(late <= early * maxGrowth),
    };
  });
}
