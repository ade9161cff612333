// The targets. A ratio is taken within each round, and its median is checked. A bar inside the spread of the rounds
// counts as not shown. The short run in `.ci/run --all` only catches a gross regression: its CPU bars are wider by
// `looseFactor`, and a row misses only when all its rounds do. It does not check latency, because one-second rounds say
// more about the machine and about opening connections than about the gateway. Memory is checked in the same way in
// both runs.

import type { Round, RowResult } from './contest.ts';
import { idleBars, type IdleMemory } from '../idle-memory.ts';
import { filterMemoryBar } from '../in-process/filter-memory.ts';
import type { FilterStats } from '../in-process/filters.ts';
import type { LookupStats } from '../in-process/lookup.ts';
import type { RestStats } from './rest.ts';

export interface Verdict {
  readonly row: string;
  readonly what: string;
  readonly bar: number;
  readonly value: number;
  readonly spread: readonly [low: number, high: number];
  readonly passed: boolean;
  readonly note: string;
}

interface Bar {
  readonly row: string;
  readonly what: string;
  /** The gateway whose result is divided by the peer's. */
  readonly own: string;
  readonly peer: string;
  readonly of: (round: Round) => number;
  readonly bar: number;
}

const cpu = (round: Round): number => round.cpuPerRequest;
const p99 = (round: Round): number => round.load.p99Ms;
const request = 'CPU per request';
const ours = { own: 'easegress', peer: 'nginx', of: cpu };

/** `download` counts bytes, and every response has the same size. */
const bars: readonly Bar[] = [
  { ...ours, row: 'base', what: `${request} / nginx`, bar: 1.6 },
  { ...ours, row: 'base', what: `${request} / Envoy`, peer: 'envoy', bar: 0.5 },
  { ...ours, row: 'base', what: `${request} / http-proxy`, peer: 'http-proxy', bar: 0.25 },
  { ...ours, row: 'hosts', what: `1,000 hosts: ${request} / nginx`, bar: 1.6 },
  { ...ours, row: 'tls', what: `TLS keep-alive: ${request} / nginx`, bar: 1.5 },
  { ...ours, row: 'file', what: `file of 10 KB: ${request} / nginx`, bar: 1.5 },
  { ...ours, row: 'large', what: `64 KiB: ${request} / nginx`, bar: 1.1 },
  { ...ours, row: 'download', what: '10 MB: CPU per byte / nginx', bar: 1.2 },
  { ...ours, row: 'http2', what: `HTTP/2 over TLS: ${request} / nginx`, bar: 1.3 },
  { ...ours, row: 'grpc', what: 'gRPC unary: CPU per call / Envoy', peer: 'envoy', bar: 0.6 },
  { ...ours, row: 'gzip', what: `gzip of 64 KiB: ${request} / nginx`, bar: 1.1 },
  { ...ours, row: 'cache-1k', what: `cache hit, 1 KiB: ${request} / nginx`, bar: 1.2 },
  { ...ours, row: 'cache-64k', what: `cache hit, 64 KiB: ${request} / nginx`, bar: 1.2 },
  { ...ours, row: 'crowd', what: '1,000 connections: p99 / nginx', of: p99, bar: 2 },
  { ...ours, row: 'ecdsa', what: 'handshake, ECDSA P-256: CPU / nginx', bar: 1.5 },
  { ...ours, row: 'rsa', what: 'handshake, RSA 2048: CPU / nginx', bar: 1.5 },
  {
    row: 'threads',
    what: `two data threads: ${request} / one`,
    own: 'easegress, 2 threads',
    peer: 'easegress',
    of: cpu,
    bar: 1.1,
  },
];

export const looseFactor = 3;

/** The gateways that a short run compares in a row. It measures no others. */
export function peersOfShortRun(row: string): readonly string[] {
  return bars.filter((bar) => bar.row === row && bar.of !== p99).flatMap(({ own, peer }) => [own, peer]);
}

export interface Measured {
  readonly results: readonly RowResult[];
  readonly idle: readonly IdleMemory[];
  readonly rest: RestStats | null;
  readonly lookups: readonly LookupStats[];
  readonly filters: readonly FilterStats[];
  /** MB; null = not measured. */
  readonly filterMemory: number | null;
  /** Median milliseconds; absent = not measured. */
  readonly aggregation?: number;
  /** Messages per second, for each round. */
  readonly kafka?: readonly number[];
}

export function checkBars(
  { results, idle, rest, lookups, filters, kafka = [], filterMemory, aggregation }: Measured,
  options: { loose: boolean },
): Verdict[] {
  const factor = options.loose ? looseFactor : 1;
  const verdicts = bars.flatMap((bar) => {
    if (options.loose && bar.of === p99) return [];
    const result = results.find(({ row }) => row.name === bar.row);
    const own = result?.rounds.get(bar.own);
    const theirs = result?.rounds.get(bar.peer);
    if (own === undefined || theirs === undefined) return [];
    return [verdict(bar, bar.bar * factor, ratios(own, theirs, bar.of), options.loose)];
  });
  for (const { kind, connections, above } of idle) {
    const what = `idle connection, ${kind}: KB above a bare server (${connections})`;
    verdicts.push(verdict({ row: 'idle', what }, idleBars[kind] / 1024, [above / 1024]));
  }
  if (rest !== null) {
    const { loadSeconds, restSeconds, warmMb, afterMb } = rest;
    const what = `RSS after ${loadSeconds} s of load and ${restSeconds} s of rest / before`;
    verdicts.push(verdict({ row: 'rest', what }, 1.2, [afterMb / warmMb]));
  }
  for (const { what, micros } of lookups)
    verdicts.push(verdict({ row: 'lookup', what: `us per look-up, ${what}` }, 2 * factor, [micros]));
  for (const { what, micros, bar } of filters)
    verdicts.push(verdict({ row: 'filters', what: `CPU us per request, ${what}` }, bar * factor, [micros]));
  if (kafka.length > 0) {
    const seconds = kafka.map((rate) => 10_000 / rate);
    verdicts.push(verdict({ row: 'kafka', what: 'Kafka: seconds for 10,000 acknowledged messages' }, factor, seconds));
  }
  if (aggregation !== undefined) {
    const what = 'median ms for three parallel services of 20 ms';
    verdicts.push(verdict({ row: 'filters', what }, 25 * factor, [aggregation]));
  }
  if (filterMemory !== null) {
    const what = 'MB of 10,000 routes with ten filters each';
    verdicts.push(verdict({ row: 'filters', what }, filterMemoryBar, [filterMemory]));
  }
  return verdicts;
}

function ratios(own: readonly Round[], theirs: readonly Round[], of: (round: Round) => number): number[] {
  return own.flatMap((round, i) => {
    const other = theirs[i];
    return other === undefined ? [] : [of(round) / of(other)];
  });
}

/** The CPU ratio within each round. */
export function cpuRatios(own: readonly Round[], theirs: readonly Round[]): number[] {
  return ratios(own, theirs, cpu);
}

function verdict(
  { row, what }: { row: string; what: string },
  bar: number,
  values: readonly number[],
  loose = false,
): Verdict {
  const value = median(values);
  const spread =
    values.length === 0 ? ([value, value] as const) : ([Math.min(...values), Math.max(...values)] as const);
  const passed = (loose ? spread[0] : value) <= bar;
  const note = passed && spread[1] > bar ? 'bar inside the spread: not shown' : '';
  return { row, what, bar, value, spread, passed, note };
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? Number.NaN) + upper) / 2;
}
