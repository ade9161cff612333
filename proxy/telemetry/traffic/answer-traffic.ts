// A data thread's reply to the `traffic` query. Unit totals come from the series of /metrics, so the two agree and the
// totals survive the removal of a meter or a thread restart.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { sumRows } from '#proxy/common/contract/reports/traffic-merge.ts';
import {
  columnCount,
  statsId,
  historySteps,
  scoreOf,
  type StatsKind,
  type FullQuery,
  type RateWindow,
  type TrafficAnswer,
  type TrafficRow,
} from '#proxy/common/contract/reports/traffic.ts';
import { cell, type SeriesPages } from '#proxy/common/process/metrics/series.ts';
import type { MeterTable } from './meter-table.ts';
import type { TrafficMeter } from './meter.ts';

export interface TrafficSources {
  readonly table: MeterTable;
  readonly series: SeriesPages;
}

interface Candidate {
  readonly meter: TrafficMeter;
  readonly score: number;
}

/** A slice of this many rows delays requests by about a millisecond. */
const rowsPerTurn = 20;

const kindsOfUnits = new Map<string, StatsKind>([
  ['listener', 'listener'],
  ['owner', 'owner'],
  ['pipeline', 'pipeline'],
  ['upstream', 'pool'],
]);

export async function answerTraffic(sources: TrafficSources, query: FullQuery): Promise<TrafficAnswer> {
  const { table } = sources;
  const { names, isCut } =
    query.names === undefined ? await select(table, query) : { names: query.names, isCut: false };
  const rows: TrafficRow[] = [];
  for (const [index, id] of names.entries()) {
    if (index % rowsPerTurn === rowsPerTurn - 1) await nextTurn();
    const row = rowOf(id, sources, query);
    if (row !== null) rows.push(row);
  }
  return { rows, isCut, isPartial: table.isPartial, spanSeconds: table.spanOf(query) };
}

/** The IDs of the highest-ranked meters of each kind. */
async function select(table: MeterTable, query: FullQuery): Promise<{ names: string[]; isCut: boolean }> {
  const { sort, limit } = query;
  const under = query.under === undefined ? null : new Set(query.under);
  const lists = new Map(query.kinds.map((kind) => [kind, new BestMeters(limit)]));
  await table.visit((meter, now) => {
    const { kind, unit, from, owner } = meter.name;
    const list = lists.get(kind);
    if (list === undefined || (under !== null && !under.has(unit) && !under.has(from) && !under.has(owner))) return;
    // A route and its siblings are ranked together, and only once.
    const same = kind === 'route' ? siblingsOf(table.find(unit, meter.name.part)) : [meter];
    if (same.length > 1 && list.hasSeen(same[0])) return;
    const rate = (window: RateWindow, column: number): number =>
      same.reduce((sum, one) => sum + one.rate(now, window, column, query.sinceSeconds), 0);
    list.offer(meter, scoreOf(sort, rate));
  });
  const names = [...lists.values()].flatMap((list) => list.best().map(({ name }) => statsId(name.unit, name.part)));
  return { names, isCut: [...lists.values()].some((list) => list.offered > limit) };
}

/** Keeps the highest-ranked meters without sorting all of them. */
class BestMeters {
  offered = 0;
  private readonly limit: number;
  private readonly seen = new Set<TrafficMeter | undefined>();
  private candidates: Candidate[] = [];
  private floor = Number.NEGATIVE_INFINITY;

  constructor(limit: number) {
    this.limit = limit;
  }

  /** Marks the meter as seen, and returns whether it was seen before. */
  hasSeen(meter: TrafficMeter | undefined): boolean {
    return this.seen.size === this.seen.add(meter).size;
  }

  offer(meter: TrafficMeter, score: number): void {
    this.offered++;
    if (score <= this.floor || this.candidates.push({ meter, score }) < 2 * this.limit) return;
    this.prune();
    this.floor = this.candidates.at(-1)?.score ?? this.floor;
  }

  best(): TrafficMeter[] {
    this.prune();
    return this.candidates.map(({ meter }) => meter);
  }

  private prune(): void {
    this.candidates = this.candidates.toSorted((a, b) => b.score - a.score).slice(0, this.limit);
  }
}

function rowOf(id: string, { table, series }: TrafficSources, query: FullQuery): TrafficRow | null {
  const now = table.now();
  const row = sumRows(siblingsOf(meterOf(id, table)).map((meter) => meter.row(now, query)));
  const kind = kindsOfUnits.get(id.slice(0, id.indexOf('/')));
  if (kind === undefined || !series.has(id)) return row;
  const totals = totalsOf(series, id);
  // The series count neither MQTT packets, nor the requests that pass a pipeline on their way to another pipeline.
  if (row !== null)
    return (kind === 'pipeline' || kind === 'pool') && row.totals.requests > totals.requests ? row : { ...row, totals };
  const history = query.history ? Array.from({ length: historySteps * columnCount }, () => 0) : [];
  return { kind, unit: id, part: '', pipeline: '', rates: [], totals, latency: [], codes: [], history };
}

/** Names of units and parts may both contain `#`. */
function meterOf(id: string, table: MeterTable): TrafficMeter | null {
  let meter = table.find(id, '');
  for (let at = id.indexOf('#'); meter === null && at >= 0 && at < id.length - 1; at = id.indexOf('#', at + 1))
    meter = table.find(id.slice(0, at), id.slice(at + 1));
  return meter;
}

function siblingsOf(first: TrafficMeter | null): TrafficMeter[] {
  const meters: TrafficMeter[] = [];
  for (let meter = first; meter !== null; meter = meter.sibling) meters.push(meter);
  return meters;
}

function totalsOf(series: SeriesPages, unit: string): TrafficRow['totals'] {
  const { cells, base } = series.handle(unit);
  const at = (index: number): number => cells[base + index] as number;
  const ofClasses = (...classes: number[]): number => classes.reduce((sum, one) => sum + at(cell.code + one), 0);
  return {
    requests: ofClasses(0, 1, 2, 3, 4, 5),
    errors: ofClasses(0, 4, 5),
    bytesIn: at(cell.bytesIn),
    bytesOut: at(cell.bytesOut),
    durationMs: at(cell.durationSum) * 1000,
  };
}
