// A proxy's answers to the questions `traffic`, `endpoints` and `hostTraffic`: the sums over its data threads.

import { maxAnswerBytes } from '#proxy/common/contract/messages.ts';
import {
  type HostTraffic,
  hostTrafficQuery,
  hostTrafficQuestion,
  sumHostTraffic,
} from '#proxy/common/contract/reports/host-traffic.ts';
import { gatherTraffic } from '#proxy/common/contract/reports/traffic-merge.ts';
import {
  trafficQuery,
  trafficQuestion,
  type TrafficAnswer,
  type TrafficRow,
} from '#proxy/common/contract/reports/traffic.ts';

export interface TrafficThreads {
  readonly serving: number;
  ask<T>(question: string, input: unknown): Promise<T[]>;
}

/** Leaves room for the envelope around the rows. */
const maxRowBytes = maxAnswerBytes - 4096;

/** Truncated to the maximum answer size. */
export async function trafficOf(
  threads: TrafficThreads,
  input: unknown,
  question = trafficQuestion,
): Promise<TrafficAnswer> {
  const { data: query, error } = trafficQuery.safeParse(input);
  if (query === undefined)
    throw new Error(error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; '));
  let isThreadMissing = false;
  const sum = await gatherTraffic(async (next) => {
    const { serving } = threads;
    const answers = await threads.ask<TrafficAnswer>(question, next);
    isThreadMissing ||= answers.length < serving;
    return answers;
  }, query);
  let bytes = 0;
  const rows = sum.rows
    .map(rounded)
    .filter((row) => (bytes += Buffer.byteLength(JSON.stringify(row)) + 1) <= maxRowBytes);
  return {
    ...sum,
    rows,
    isCut: sum.isCut || rows.length < sum.rows.length,
    isPartial: sum.isPartial || isThreadMissing,
  };
}

/** Truncated to the maximum answer size. */
export async function hostTrafficOf(threads: TrafficThreads, input: unknown): Promise<unknown> {
  const { serving } = threads;
  const answers = await threads.ask<HostTraffic[]>(hostTrafficQuestion, hostTrafficQuery.parse(input));
  const texts = Array.from(sumHostTraffic(answers.flat()).values(), (host) => JSON.stringify(host, withoutDefaults));
  let bytes = 0;
  const kept = texts.filter((text) => (bytes += Buffer.byteLength(text) + 1) <= maxRowBytes);
  const hosts: unknown = JSON.parse(`[${kept.join()}]`);
  return { hosts, isPartial: answers.length < serving || kept.length < texts.length };
}

/** These counts are mostly zero, and would take up a third of an answer. */
function withoutDefaults(key: string, value: unknown): unknown {
  return value === 0 && ['abandoned', 'cached', 'open'].includes(key) ? undefined : value;
}

/** Unrounded fractions would take up most of an answer. */
function rounded(row: TrafficRow): TrafficRow {
  return {
    ...row,
    rates: row.rates.map(([from, values]) => [from, values.map(short)]),
    history: row.history.map(short),
  };
}

function short(value: number): number {
  return value === 0 ? 0 : Number(value.toPrecision(5));
}
