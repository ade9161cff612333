// Records the gateway's memory, and compares the live heaps at the end of the month with those at a baseline.

import { appendFileSync, readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import path from 'node:path';
import { median } from '#test/bench/figures.ts';
import { Pace } from '../chaos/tally.ts';
import type { Activities } from './activities.ts';
import type { Gateway, WatchedProcess } from './processes.ts';
import { type Figure, resultOf } from './verdict.ts';

const maxGrowth = 1.03;
/** Bursts make single readings vary, so each figure is the median over this time. */
const windowMinutes = 3;

interface Sample {
  readonly minute: number;
  readonly mebibytes: number;
}

/** Tables with a retention, such as the statistics, are full by minute 15. A long run can afford a later baseline. */
function baselineOf(minutes: number): number {
  return minutes >= 30 ? 25 : 15;
}

/** Prints a line each minute. */
export async function watchMemory(activities: Activities, { all, collected }: Gateway, dir: string): Promise<Figure[]> {
  const { minutes, signal } = activities;
  const began = Date.now();
  const minuteOf = (time: number): number => (time - began) / 60_000;
  const resident = new Map(all.map((each): [WatchedProcess, Sample[]] => [each, []]));
  const write = (cells: readonly string[]): void => appendFileSync(path.join(dir, 'memory.csv'), `${cells.join()}\n`);
  write(['time', 'minute', ...all.map(({ name }) => `${name} MiB`)]);
  const pace = new Pace(1, signal);
  for (let end = 1; end <= minutes; end++) {
    while (minuteOf(Date.now()) < end && (await pace.turn())) {
      const minute = minuteOf(Date.now());
      for (const [{ memory }, samples] of resident) samples.push({ minute, mebibytes: memory });
      write([
        new Date().toISOString(),
        ...[minute, ...all.map(({ memory }) => memory)].map((value) => value.toFixed(2)),
      ]);
    }
    const failing = [...activities.all].flatMap(([name, { sent, ok }]) => (sent === ok ? [] : `${sent - ok} ${name}`));
    const sizes = Array.from(resident, ([{ name }, samples]) => `${name} ${medianUntil(end, samples).toFixed(0)} MiB`);
    const line = `minute ${end}: ${sizes.join(', ')}; load average ${loadavg()[0]}; failed: ${failing.join(', ') || 'nothing'}`;
    console.log(line);
    activities.note(line);
  }
  const live = collected.flatMap((each) =>
    Array.from(liveHeapsOf(each, minuteOf), ([thread, samples]) =>
      growthFigure(`${each.name}, thread ${thread}: live heap without code`, samples, minutes),
    ),
  );
  // Resident memory also has code, garbage and the pages of shared tables, which all have other bounds.
  const reported = Array.from(resident, ([{ name }, samples]): Figure => {
    return { ...growthFigure(`${name}: resident memory`, samples, minutes), wanted: '', result: 'not judged' };
  });
  return [...live, ...reported];
}

/** Reads what preload.cjs has recorded, by thread. */
function liveHeapsOf({ files }: WatchedProcess, minuteOf: (time: number) => number): Map<string, Sample[]> {
  const rows = readFileSync(`${files}.live.csv`, 'utf8').trim().split('\n').slice(1);
  const samples = rows.map((row) => {
    const [time = '', thread = '', mebibytes] = row.split(',');
    return { thread, minute: minuteOf(Date.parse(time)), mebibytes: Number(mebibytes) };
  });
  return Map.groupBy(samples, ({ thread }) => thread);
}

function growthFigure(what: string, samples: readonly Sample[], minutes: number): Figure {
  const baseline = baselineOf(minutes);
  const [early, late] = [medianUntil(baseline + windowMinutes / 2, samples), medianUntil(minutes, samples)];
  const needed = baseline + 5;
  if (minutes < needed)
    return { what, found: `${late.toFixed(1)} MiB`, wanted: `needs ${needed} minutes`, result: 'not judged' };
  return {
    what,
    found: `${late.toFixed(1)} MiB, after ${early.toFixed(1)} at minute ${baseline}`,
    wanted: `at most ${(early * maxGrowth).toFixed(1)} MiB`,
    result: resultOf(late <= early * maxGrowth),
  };
}

function medianUntil(end: number, samples: readonly Sample[]): number {
  return median(
    samples.flatMap(({ minute, mebibytes }) => (minute > end - windowMinutes && minute <= end ? mebibytes : [])),
  );
}
