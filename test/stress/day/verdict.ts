// What the steady clients may lose, and the output of the day: one line for each step, and a table at the end.

import type { Attempt } from './clients.ts';

/** A time in which a failure may cost requests, in milliseconds since 1970. */
export interface Period {
  readonly kind: 'rush' | 'hang' | 'kill';
  /** The host that the failure concerns. */
  readonly host: string;
  readonly from: number;
  to: number;
}

export interface Traffic {
  readonly sent: number;
  /** Lost requests that no failure accounts for. */
  readonly lost: number;
  /** The lowest percentage of timely responses among the quiet clients in a rush. */
  readonly quiet: number | null;
  /** What each client lost. */
  readonly text: string;
  readonly problems: readonly string[];
  /** The clients that have missed the target for a rush, but held its guard. */
  readonly missedTargets: readonly string[];
}

export interface Outcome {
  readonly title: string;
  readonly minute: number;
  readonly traffic: Traffic;
  /** What `top` or `status` said, and what the failures remarked. */
  readonly notes: readonly string[];
  readonly memory: string;
  readonly problems: readonly string[];
}

/** The target for a quiet host during a rush. */
const quietTarget = { percent: 95, withinMs: 1000 };
/**
 * With 250m of CPU, some rushes miss the target, as docs/operations/overload.md says: 87 to 93 % have been measured. A
 * step therefore only fails below this guard, or if the failed requests alone miss the target.
 */
const quietGuardPercent = 80;

export function judgeTraffic(attempts: readonly Attempt[], periods: readonly Period[]): Traffic {
  const [parts, problems, shares]: [string[], string[], number[]] = [[], [], []];
  const missedTargets: string[] = [];
  let lost = 0;
  const clients = Map.groupBy(attempts, (attempt) => attempt.client);
  // All clients send at one rate. A host whose own failure begins seconds after the rush has too few requests for a
  // percentage of its own, so each client's misses count against the requests of a whole rush.
  const isQuiet = (one: Attempt): boolean => classOf(one, periods) === 'quiet';
  const inRush = Math.max(...Array.from(clients.values(), (own) => own.filter(isQuiet).length));
  for (const [client, own] of clients) {
    const {
      concerned = [],
      killed = [],
      quiet = [],
      ordinary = [],
    } = Object.groupBy(own, (one) => classOf(one, periods));
    const failed = ordinary.filter(hasFailed);
    const missed = quiet.filter((one) => hasFailed(one) || one.ended - one.began > quietTarget.withinMs);
    lost += failed.length;
    if (failed.length > 0) problems.push(`${client} lost ${failed.length} requests: ${reasonsOf(failed)}`);
    const percentWithout = (some: readonly Attempt[]): number => 100 - (100 * some.length) / inRush;
    if (quiet.length > 0) shares.push(percentWithout(missed));
    if (percentWithout(missed) < quietTarget.percent) {
      const isHeld =
        percentWithout(missed) >= quietGuardPercent && percentWithout(quiet.filter(hasFailed)) >= quietTarget.percent;
      const miss = `${client} missed ${missed.length} of ${quiet.length} in the rush: ${reasonsOf(missed)}`;
      (isHeld ? missedTargets : problems).push(miss);
    }
    const counts = Object.entries({
      lost: failed.length,
      'in the killed proxy': killed.length,
      'to its own failure': concerned.filter(hasFailed).length,
      [`of ${quiet.length} late or lost in the rush`]: missed.length,
    }).flatMap(([what, count]) => (count === 0 ? [] : `${count} ${what}`));
    if (counts.length > 0) parts.push(`${client} ${counts.join(', ')}`);
  }
  const text = parts.join('; ') || 'nothing lost';
  const quiet = shares.length === 0 ? null : Math.min(...shares);
  return { sent: attempts.length, lost, quiet, text, problems, missedTargets };
}

function classOf(attempt: Attempt, periods: readonly Period[]): 'concerned' | 'killed' | 'quiet' | 'ordinary' {
  const met = periods.filter(({ from, to }) => attempt.ended >= from && attempt.began <= to);
  if (met.some(({ host }) => host === attempt.host)) return 'concerned';
  // A dead proxy sends no response, so a wrong status is never its fault.
  if (attempt.isCut && met.some(({ kind }) => kind === 'kill')) return 'killed';
  return met.some(({ kind }) => kind === 'rush') ? 'quiet' : 'ordinary';
}

function hasFailed({ fault }: Attempt): boolean {
  return fault !== null;
}

function reasonsOf(attempts: readonly Attempt[]): string {
  const timeOf = (attempt?: Attempt): string => new Date(attempt?.began ?? 0).toISOString().slice(11, 21);
  return Array.from(
    Map.groupBy(attempts, ({ fault }) => fault?.slice(0, 120) ?? 'late'),
    ([reason, some]) => `${some.length} × ${reason} (${timeOf(some[0])} to ${timeOf(some.at(-1))})`,
  )
    .slice(0, 4)
    .join(', ');
}

export function formatOutcome({ title, minute, traffic, notes, memory, problems }: Outcome): string {
  const parts = [`${traffic.sent} requests: ${traffic.text}`, ...notes, memory];
  const line = `minute ${minute.toFixed(1)}, ${title}: ${problems.length === 0 ? 'passed' : 'FAILED'} | ${parts.join(' | ')}`;
  const target = `${quietTarget.percent} % within ${quietTarget.withinMs} ms`;
  const misses = traffic.missedTargets.map((miss) => `missed target: ${target} in ${title}: ${miss}`);
  return [line, ...problems.map((problem) => `    ${problem}`), ...misses].join('\n');
}

export function formatTable(outcomes: readonly Outcome[]): string {
  const rows = outcomes.map(({ title, minute, traffic: { sent, lost, quiet }, memory, problems }) => [
    minute.toFixed(1),
    title,
    `${lost} of ${sent}`,
    quiet === null ? '' : `${quiet.toFixed(1)} %`,
    memory,
    problems.length === 0 ? 'passed' : `FAILED (${problems.length})`,
  ]);
  const titles = ['Minute', 'Step', 'Lost', 'Worst quiet client in the rush', 'Memory', 'Result'];
  return [titles, titles.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
