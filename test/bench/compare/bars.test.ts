import { expect, it } from 'vitest';
import { checkBars } from './bars.ts';
import type { Round, RowResult } from './contest.ts';
import { rows } from './rows.ts';

function round(cpuPerRequest: number, p99Ms = 1): Round {
  const load = { requests: 1000, perSecond: 1000, p50Ms: 1, p99Ms, unexpected: 0, socketErrors: 0 };
  return { cpuPerRequest, load };
}

function result(name: string, rounds: Record<string, readonly Round[]>): RowResult {
  const row = rows.find((known) => known.name === name);
  if (row === undefined) throw new Error(`no row ${name}`);
  return { row, rounds: new Map(Object.entries(rounds)), memoryAfter: new Map(), faults: [] };
}

function verdicts(results: readonly RowResult[], loose = false): ReturnType<typeof checkBars> {
  return checkBars({ results, idle: [], rest: null, lookups: [], filters: [], filterMemory: null }, { loose });
}

const tls = (own: readonly number[], nginx: readonly number[]): RowResult =>
  result('tls', { nginx: nginx.map((cpu) => round(cpu)), easegress: own.map((cpu) => round(cpu)) });

it('takes ratios within a round, so that a noisy round counts once', () => {
  // In the second round everything was ten times as slow, for both.
  const [verdict] = verdicts([tls([12, 120, 12], [10, 100, 10])]);
  expect(verdict).toMatchObject({ value: 1.2, spread: [1.2, 1.2], bar: 1.5, passed: true, note: '' });
});

it('checks the median and reports when the bar lies inside the spread', () => {
  const [verdict] = verdicts([tls([12, 13, 20], [10, 10, 10])]);
  expect(verdict).toMatchObject({ value: 1.3, passed: true, note: 'bar inside the spread: not shown' });
  expect(verdicts([tls([12, 16, 17], [10, 10, 10])])[0]).toMatchObject({ value: 1.6, passed: false });
});

it('fails a row in which nothing was answered, and a row that could not be run', () => {
  const nothing = 0 / 0;
  expect(verdicts([tls([nothing, nothing], [10, 10])])[0]?.passed).toBe(false);
  expect(verdicts([tls([], [])])[0]).toMatchObject({ passed: false, note: '' });
});

it('widens the CPU bars in a short run and does not check latency there', () => {
  const crowd = result('crowd', { nginx: [round(1, 10)], easegress: [round(1, 30)] });
  expect(verdicts([crowd])[0]).toMatchObject({ value: 3, passed: false });
  expect(verdicts([crowd], true)).toEqual([]);
  expect(verdicts([tls([20], [10])], true)[0]).toMatchObject({ bar: 4.5, passed: true });
  expect(verdicts([tls([46, 52, 60], [10, 10, 10])], true)[0]?.passed).toBe(false);
  expect(verdicts([tls([18, 52, 60], [10, 10, 10])], true)[0]).toMatchObject({ value: 5.2, passed: true });
});

it('checks memory in the same way in a short run', () => {
  const idle = [{ kind: 'plain', connections: 10_000, bare: 0, gateway: 11_000, above: 11_000 }] as const;
  const rest = { loadSeconds: 8, restSeconds: 8, freshMb: 100, warmMb: 100, afterMb: 121 };
  const found = checkBars({ results: [], idle, rest, lookups: [], filters: [], filterMemory: null }, { loose: true });
  expect(found.map(({ row, bar, passed }) => [row, bar, passed])).toEqual([
    ['idle', 10, false],
    ['rest', 1.2, false],
  ]);
});

it('has a load row for every bar that names one', () => {
  const compared = rows.map(({ peers }) => peers.map(({ name }) => name));
  const all = rows.map((row, i) =>
    result(row.name, Object.fromEntries((compared[i] ?? []).map((name) => [name, [round(1)]]))),
  );
  expect(new Set(verdicts(all).map(({ row }) => row))).toEqual(new Set(rows.map(({ name }) => name)));
});
