// Turns the rounds of the rows in rows.ts into figures.

import {
  confirmedReleaseCheck,
  type Figure,
  type Limit,
  median,
  type PlainCost,
  ratioOf,
  type Settings,
  shown,
} from '../figures.ts';
import { easegress, released } from '../peers/easegress.ts';
import type { Peer } from '../peers/peer.ts';
import { runRow, type Round } from './contest.ts';
import { baseRow, type Row, rows } from './rows.ts';

let plain: PlainCost | undefined;

/** `names`: the gateways to measure beside the two that a row compares. Default: all. */
export function comparedRows(names?: readonly string[]): Record<string, (settings: Settings) => Promise<Figure[]>> {
  const measure = (row: Row, settings: Settings): Promise<Figure[]> => {
    const others = row.others.filter(({ name }) => names?.includes(name) ?? !settings.short);
    const extraRounds = row.isHeadline === true && !settings.short ? 2 : 0;
    return measureRow(row, others, { ...settings, rounds: settings.rounds + extraRounds });
  };
  return Object.fromEntries(rows.map((row) => [row.name, (settings: Settings) => measure(row, settings)]));
}

export async function plainCost(settings: Settings): Promise<PlainCost> {
  return (plain ??= median(cpuOf((await runRow(baseRow, [[easegress]], settings))[0] ?? [])));
}

async function measureRow(row: Row, others: readonly Peer[], settings: Settings): Promise<Figure[]> {
  const peers = [row.own, row.peer, ...others];
  const turns = peers.map((peer) => [peer]);
  const results = await runRow(row, turns, settings);
  if (row === baseRow) plain = median(cpuOf(results[0] ?? []));

  const compare = (what: string, unit: string, valuesOf: typeof cpuOf, target?: Limit): Figure => {
    const series = results.map(valuesOf);
    const medians = peers.map(({ name }, index) => [name, median(series[index] ?? [])] as const);
    const title = `${row.title}: ${what}`;
    return {
      ...ratioOf(`${title} ÷ ${row.peer.name}`, target, series[0] ?? [], series[1] ?? []),
      detail: medians.map(([name, value]) => `${name} ${shown(value, unit)}`).join('; '),
      ...(row.isHeadline === true && { headline: { title, unit, values: Object.fromEntries(medians) } }),
    };
  };
  const cpu = compare('CPU', ' µs', cpuOf, row.target);
  const hasLatency = row.traffic === 'steady' || row.p99Target !== undefined;
  const latency = hasLatency ? [compare('p99', ' ms', p99Of, row.p99Target)] : [];

  return [cpu, ...latency, ...(row.own === easegress ? [await compareWithRelease(row, settings)] : [])];
}

/**
 * Both versions get the load at once and without pauses. After a pause V8 may compile again, and two processes of one
 * version then differ by up to a third.
 */
function compareWithRelease(row: Row, settings: Settings): Promise<Figure> {
  const rounds = settings.rounds + (settings.short ? 0 : 4);
  return confirmedReleaseCheck(`${row.title}: CPU ÷ ${released.name}`, async () => {
    const [now = [], before = []] = await runRow(row, [[easegress, released]], { ...settings, rounds });
    return [cpuOf(now), cpuOf(before)];
  });
}

const cpuOf = (rounds: readonly Round[]): number[] => rounds.map(({ cpuPerRequest }) => cpuPerRequest);
const p99Of = (rounds: readonly Round[]): number[] => rounds.map(({ load }) => load.p99Ms);
