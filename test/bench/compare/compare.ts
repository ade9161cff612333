// Turns the rounds of the rows in rows.ts into figures.

import { type Figure, median, type PlainCost, ratioOf, type Settings, shown } from '../figures.ts';
import { easegress } from '../peers/easegress.ts';
import { runRow, type Round } from './contest.ts';
import { baseRow, type Row, rows } from './rows.ts';

let plain: PlainCost | undefined;

/** `names`: the gateways to measure beside the two that a row compares. Default: all. */
export function comparedRows(names?: readonly string[]): Record<string, (settings: Settings) => Promise<Figure[]>> {
  const measure = async (row: Row, settings: Settings): Promise<Figure[]> => {
    const others = row.others.filter(({ name }) => names?.includes(name) ?? !settings.short);
    const [own = [], peer = [], ...rest] = await runRow(row, [row.own, row.peer, ...others], settings);
    if (row === baseRow) plain = median(cpuOf(own));
    const beside = others.map(({ name }, index) => {
      const ratios = cpuOf(rest[index] ?? []).map(
        (micros, round) => micros / (peer[round]?.cpuPerRequest ?? Number.NaN),
      );
      return { name, ratio: median(ratios) };
    });
    const detail = [
      `${shown(median(cpuOf(own)), ' µs')} ÷ ${shown(median(cpuOf(peer)), ' µs')}`,
      ...beside.toSorted((a, b) => a.ratio - b.ratio).map(({ name, ratio }) => `${name} ${shown(ratio)}`),
    ].join('; ');
    const cpu = { ...ratioOf(`${row.title}: CPU ÷ ${row.peer.name}`, row.target, cpuOf(own), cpuOf(peer)), detail };
    return row.p99Target === undefined
      ? [cpu]
      : [cpu, ratioOf(`the same: p99 ÷ ${row.peer.name}`, row.p99Target, p99Of(own), p99Of(peer))];
  };
  return Object.fromEntries(rows.map((row) => [row.name, (settings: Settings) => measure(row, settings)]));
}

export async function plainCost(settings: Settings): Promise<PlainCost> {
  return (plain ??= median(cpuOf((await runRow(baseRow, [easegress], settings))[0] ?? [])));
}

const cpuOf = (rounds: readonly Round[]): number[] => rounds.map(({ cpuPerRequest }) => cpuPerRequest);
const p99Of = (rounds: readonly Round[]): number[] => rounds.map(({ load }) => load.p99Ms);
