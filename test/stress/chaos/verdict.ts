// The pass criteria of the mixed run, and its output: one line per minute, and JSON at the end.

import { kinds, type MixedLoad } from './mixed-load.ts';
import { mb, percentOf, type Probe } from './probe.ts';

export interface MixedOutcome {
  readonly minutes: number;
  readonly perSecond: number;
  readonly load: Pick<MixedLoad, 'tallies' | 'unfinished'>;
  readonly swaps: { readonly done: number; readonly rotations: number; readonly faults: readonly string[] };
  /** Before the load. */
  readonly before: Probe;
  /** After one fifth of the run, and at its end. */
  readonly early: Probe | null;
  readonly late: Probe;
  /** After the load has ended. */
  readonly rest: Probe;
  /** Responses that the backends still hold for clients that have left. */
  readonly held: number;
  /** Exit code of the proxy. */
  readonly code: number | null;
}

export interface Totals {
  sent: number;
  ok: number;
  reset: number;
  wrong: number;
}

/** A process grows for its first minutes because of code and garbage, so shorter runs only check the heap. */
const warmMinutes = 10;
export const maxGrowth = 1.1;

/** Excludes aborts and attacks, which have their own criteria. */
export function totalsOf({ tallies }: Pick<MixedLoad, 'tallies'>): Totals {
  const totals = { sent: 0, ok: 0, reset: 0, wrong: 0 };
  for (const kind of kinds) {
    if (kind === 'aborts' || kind === 'attacks') continue;
    for (const key of ['sent', 'ok', 'reset', 'wrong'] as const) totals[key] += tallies[kind][key];
  }
  return totals;
}

export function growthOf({ early, late }: MixedOutcome): { rss: number; heap: number } {
  if (early === null) return { rss: 1, heap: 1 };
  return { rss: late.rss / early.rss, heap: late.heapUsed / early.heapUsed };
}

export function problemsOf(outcome: MixedOutcome): string[] {
  const { load, swaps, before, rest, held, code, minutes } = outcome;
  const problems: string[] = [];
  for (const kind of kinds) {
    const { sent, ok } = load.tallies[kind];
    if (sent === 0) problems.push(`${kind}: nothing was sent`);
    if (ok !== sent) problems.push(`${kind}: ${sent - ok} of ${sent} went wrong`);
  }
  for (const client of load.unfinished) problems.push(`a client never finished: ${client}`);
  if (swaps.faults.length > 0) problems.push(`${swaps.faults.length} changes were not served`);
  const { rss, heap } = growthOf(outcome);
  if (minutes >= warmMinutes && rss > maxGrowth) problems.push(`memory grew by ${percentOf(rss)} %`);
  if (heap > maxGrowth) problems.push(`the heap grew by ${percentOf(heap)} %`);
  for (const [kind, count] of Object.entries(rest.resources)) {
    const was = before.resources[kind] ?? 0;
    if (count > was) problems.push(`${count} ${kind} are open at rest, ${was} were before`);
  }
  if (held > 0) problems.push(`the back ends hold ${held} answers for nobody`);
  if (code !== 0) problems.push(`the proxy ended with ${code}`);
  return problems;
}

export function minuteLine(minute: number, load: MixedLoad, now: Probe, swaps: MixedOutcome['swaps']): string {
  const { sent, ok } = totalsOf(load);
  const { p50, p99, ownP99, slowestAbort } = load.takeTimes();
  const { aborts, attacks } = load.tallies;
  return [
    `minute ${minute}: ${ok} of ${sent}`,
    `aborts ${aborts.ok} of ${aborts.sent} (slowest heard of after ${slowestAbort.toFixed(0)} ms)`,
    `attacks ${attacks.ok} of ${attacks.sent}`,
    `${swaps.done} swaps, ${swaps.rotations} certificates`,
    `p50 ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms (of the clients' own loop ${ownP99.toFixed(1)} ms)`,
    `RSS ${mb(now.rss)} MB, heap ${mb(now.heapUsed)} MB`,
  ].join('; ');
}

export function formatStats(outcome: MixedOutcome, problems: readonly string[]): string {
  const { minutes, perSecond, load, swaps, early, late, before, rest, held } = outcome;
  const { aborts, attacks } = load.tallies;
  const { rss, heap } = growthOf(outcome);
  const lines = [
    JSON.stringify({
      minutes,
      perSecond,
      ...totalsOf(load),
      aborts: { sent: aborts.sent, ok: aborts.ok },
      attacks: { sent: attacks.sent, ok: attacks.ok },
      swaps: swaps.done,
      rotations: swaps.rotations,
      rssMb: [early?.rss, late.rss].map(mb),
      growth: Number(rss.toFixed(3)),
      heapMb: [early?.heapUsed, late.heapUsed].map(mb),
      heapGrowth: Number(heap.toFixed(3)),
      openBefore: before.resources,
      openAtRest: rest.resources,
      held,
      problems,
    }),
  ];
  for (const kind of kinds) {
    const { ok, sent, faults } = load.tallies[kind];
    lines.push(`${kind}: ${ok} of ${sent}`, ...faults.map((fault) => `  ${fault}`));
  }
  lines.push(...swaps.faults.slice(0, 10));
  return lines.join('\n');
}
