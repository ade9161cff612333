// The figures by which an ordinary month is judged, and their table.

import type { Activities } from './activities.ts';

export interface Figure {
  readonly what: string;
  readonly found: string;
  readonly wanted: string;
  readonly result: 'passed' | 'MISSED' | 'not judged';
  /** The first failures. */
  readonly details?: readonly string[];
}

/** A figure that could not be measured is undefined, and is a miss. */
export function exactly(what: string, found: number | undefined, wanted: number): Figure {
  return { what, found: String(found ?? 'unknown'), wanted: String(wanted), result: resultOf(found === wanted) };
}

export function atLeast(what: string, found: number | undefined, least: number): Figure {
  return { ...exactly(what, found, least), wanted: `at least ${least}`, result: resultOf((found ?? -1) >= least) };
}

export function none(what: string, failures: readonly string[]): Figure {
  return { ...exactly(what, failures.length, 0), details: failures.slice(0, 10) };
}

export function resultOf(hasPassed: boolean): Figure['result'] {
  return hasPassed ? 'passed' : 'MISSED';
}

export function activityFigures({ all }: Activities): Figure[] {
  return Array.from(all, ([what, { sent, ok, least, faults }]) => ({
    what,
    found: `${ok} of ${sent}`,
    wanted: `all, at least ${least}`,
    result: resultOf(ok === sent && ok >= least),
    details: faults,
  }));
}

/** The details of the misses, and then the table, in which the misses come last. */
export function formatFigures(figures: readonly Figure[]): string {
  const missed = figures.filter(({ result }) => result === 'MISSED');
  const rows = [...figures.filter((figure) => !missed.includes(figure)), ...missed];
  return [
    ...missed.flatMap(({ what, details = [] }) => details.map((line) => `${what}: ${line.slice(0, 1500)}`)),
    '',
    '| Figure | Found | Wanted | Result |',
    '| --- | --- | --- | --- |',
    ...rows.map(({ what, found, wanted, result }) => `| ${what} | ${found} | ${wanted} | ${result} |`),
    `${missed.length} of ${figures.length} figures missed`,
  ].join('\n');
}
