// Sums the answers to the question `traffic`. A proxy sums those of its threads, and an operator those of its proxies.
//
// Each source sends only its own top rows. A row that one source has left out would be too low in the sum, so the top
// rows are then requested again by name. The stats are therefore exact; only the selection of rows near the cutoff may
// not be.

import { mergeHistograms } from './histogram.ts';
import {
  columnCount,
  statsId,
  statsKinds,
  scoreOf,
  secondsOf,
  windowNames,
  type FullQuery,
  type RateWindow,
  type TrafficAnswer,
  type TrafficRow,
} from './traffic.ts';

export type AskSources = (query: FullQuery) => Promise<readonly TrafficAnswer[]>;

/** This many rows fit into one answer, even with wide histograms and a history. */
const namesPerQuestion = 50;

/** Orders the rows by rank across kinds, so that a truncated list still has the top rows of every kind. */
export async function gatherTraffic(ask: AskSources, query: FullQuery): Promise<TrafficAnswer> {
  if (query.names !== undefined) return gatherByName(ask, query, query.names);
  const answers = await ask(query);
  const all = sumOf(answers);
  const rows = bestRows(all.rows, query);
  const isCut = all.isCut || rows.length < all.rows.length;
  const sent = answers.map((answer) => new Set(answer.rows.map(idOf)));
  const doubtful = new Set(rows.map(idOf).filter((id) => sent.some((ids) => !ids.has(id))));
  const again = await gatherByName(ask, query, [...doubtful]);
  const exact = new Map(again.rows.map((row) => [idOf(row), row]));
  const best = bestRows(
    rows.map((row) => exact.get(idOf(row)) ?? row),
    query,
  );
  return { ...all, rows: best, isCut, isPartial: all.isPartial || again.isPartial };
}

async function gatherByName(ask: AskSources, query: FullQuery, names: readonly string[]): Promise<TrafficAnswer> {
  const { sort, history, pastLatency, limit, sinceSeconds } = query;
  const unique = [...new Set(names)];
  const answers: TrafficAnswer[] = [];
  for (let from = 0; from < unique.length; from += namesPerQuestion) {
    answers.push(
      ...(await ask({
        names: unique.slice(from, from + namesPerQuestion),
        kinds: [],
        sort,
        limit,
        history,
        pastLatency,
        sinceSeconds,
      })),
    );
  }
  const sum = sumOf(answers);
  return { ...sum, isPartial: sum.isPartial || sum.isCut };
}

/** Adds the counts, and divides them once, by the time of the oldest source. A young source has had no earlier requests. */
function sumOf(answers: readonly TrafficAnswer[]): TrafficAnswer {
  const span = Math.max(0, ...answers.map(({ spanSeconds = Infinity }) => spanSeconds));
  return {
    rows: mergeRows(answers.flatMap((answer) => rowsOver(span, answer))),
    ...(span < Infinity && { spanSeconds: span }),
    isCut: answers.some(({ isCut }) => isCut),
    isPartial: answers.some(({ isPartial }) => isPartial),
  };
}

function rowsOver(span: number, { rows, spanSeconds }: TrafficAnswer): readonly TrafficRow[] {
  const factors = windowNames.map((window) => secondsOf(window, spanSeconds) / secondsOf(window, span));
  if (factors.every((factor) => factor === 1)) return rows;
  const scaled = (value: number, at: number): number => value * (factors[Math.floor(at / columnCount)] ?? 1);
  return rows.map((row) => ({ ...row, rates: row.rates.map(([from, values]) => [from, values.map(scaled)]) }));
}

/** Adds up the rows that have the same id. */
function mergeRows(rows: readonly TrafficRow[]): TrafficRow[] {
  const byId = Map.groupBy(rows, idOf);
  return [...byId.values()].flatMap((same) => sumRows(same) ?? []);
}

/** The sum has the name of the first row. Null if there is none. */
export function sumRows(rows: readonly TrafficRow[]): TrafficRow | null {
  const [first] = rows;
  if (first === undefined || rows.length === 1) return first ?? null;
  const total = (key: keyof TrafficRow['totals']): number => rows.reduce((sum, { totals }) => sum + totals[key], 0);
  const rates = new Map<string, number[]>();
  const codes = new Map<string, number>();
  for (const row of rows) {
    for (const [from, values] of row.rates) rates.set(from, added(rates.get(from) ?? [], values));
    for (const [code, count] of row.codes) codes.set(code, (codes.get(code) ?? 0) + count);
  }
  const pasts = rows.map(({ pastLatency }) => pastLatency).filter((past) => past !== undefined);
  return {
    ...first,
    pipeline: rows.find(({ pipeline }) => pipeline !== '')?.pipeline ?? '',
    rates: [...rates],
    totals: {
      requests: total('requests'),
      errors: total('errors'),
      bytesIn: total('bytesIn'),
      bytesOut: total('bytesOut'),
      durationMs: total('durationMs'),
    },
    latency: mergeHistograms(rows.map(({ latency }) => latency)),
    pastLatency: pasts[0]?.map((_, age) => mergeHistograms(pasts.map((past) => past[age] ?? []))),
    codes: [...codes],
    history: rows.reduce<number[]>((sum, { history }) => added(sum, history), []),
  };
}

/** One column of one window, summed over the given origins. */
export function rateOf(rates: TrafficRow['rates'], window: RateWindow, column: number): number {
  const at = windowNames.indexOf(window) * columnCount + column;
  return rates.reduce((sum, [, values]) => sum + (values[at] ?? 0), 0);
}

function bestRows(rows: readonly TrafficRow[], { sort, limit }: FullQuery): TrafficRow[] {
  const scored = rows
    .map((row) => ({ row, score: scoreOf(sort, (window, column) => rateOf(row.rates, window, column)) }))
    .toSorted((a, b) => b.score - a.score || (idOf(a.row) < idOf(b.row) ? -1 : 1));
  const byKind = Map.groupBy(scored, ({ row }) => row.kind);
  return Array.from({ length: limit }, (_, rank) =>
    statsKinds.flatMap((kind) => byKind.get(kind)?.[rank]?.row ?? []),
  ).flat();
}

function idOf({ unit, part }: TrafficRow): string {
  return statsId(unit, part);
}

function added(sum: number[], values: readonly number[]): number[] {
  for (const [at, value] of values.entries()) sum[at] = (sum[at] ?? 0) + value;
  return sum;
}
