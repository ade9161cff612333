// Writes the results of a long run into test/bench/README.md, between two markers.

import { saveBenchResults, measuredOn } from '#test/support/bench-results.ts';
import { kinds } from './mixed-load.ts';
import { mb, percentOf } from './probe.ts';
import { growthOf, totalsOf, type MixedOutcome } from './verdict.ts';

export function writeStats(outcome: MixedOutcome, problems: readonly string[]): void {
  saveBenchResults('soak', tableOf(outcome, problems));
}

function tableOf(outcome: MixedOutcome, problems: readonly string[]): string {
  const { minutes, perSecond, load, swaps, early, late, before, rest } = outcome;
  const totals = totalsOf(load);
  const { rss, heap } = growthOf(outcome);
  const open = (resources: Readonly<Record<string, number>>): string =>
    String(Object.values(resources).reduce((sum, count) => sum + count, 0));
  return [
    `${measuredOn()}, ${minutes} minutes at up to ${perSecond} requests a second.`,
    '',
    '| what | sent | right |',
    '|---|---|---|',
    ...kinds.map((kind) => `| ${kind} | ${load.tallies[kind].sent} | ${load.tallies[kind].ok} |`),
    `| all but aborts and attacks | ${totals.sent} | ${totals.ok} |`,
    '',
    '| | at one fifth | at the end | growth |',
    '|---|---|---|---|',
    `| RSS, MB | ${mb(early?.rss)} | ${mb(late.rss)} | ${percentOf(rss)} % |`,
    `| heap, MB | ${mb(early?.heapUsed)} | ${mb(late.heapUsed)} | ${percentOf(heap)} % |`,
    '',
    `${swaps.done} swaps, ${swaps.rotations} new certificates. Handles, sockets and timers open before: ` +
      `${open(before.resources)}, after: ${open(rest.resources)}. ` +
      `${problems.length === 0 ? 'Passed.' : `Failed: ${problems.join('; ')}.`}`,
  ].join('\n');
}
