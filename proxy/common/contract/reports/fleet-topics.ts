// State that a whole fleet shares. Every proxy reports its own part of a topic, a map of keys to values. Operators
// merge the parts, and each proxy gets the result. A topic defines how two values of a key are merged, and the maximum
// number of shared keys. Above that limit, the busiest keys are kept.
//
// Any report may be lost or late. Consumers keep the last result and never treat silence as zero.

import { z } from 'zod';
import { rateUse, joinUses, maxReportedCounters, rankOfUse, type RateUse } from './rate-use.ts';
import {
  demand,
  heartbeatKey,
  joinDemand,
  laterDemand,
  rankOfDemand,
  silentAfterMs,
  type Demand,
} from './function-demand.ts';
import { byUrgency, joinStates, maxStates, reportedState, type ReportedState } from './live-state.ts';
import { maxReportBytes } from '../messages.ts';
import { withOwnAddress } from './quic-ports.ts';
import { dataMessage, joinMessages, type DataMessage } from './shared-data.ts';

/** Milliseconds between two reports of a topic, and between two results. */
export const fleetIntervalMs = 5_000;
/** The same for topics that are `fast`. */
export const fastIntervalMs = 200;

interface Merge<V> {
  readonly value: z.ZodType<V>;
  readonly join: (a: V, b: V, key: string) => V;
  /** Keys with a higher rank are kept first. */
  readonly rank: (value: V, key: string) => number;
  /** Changes the order of the ranked entries, before those over the limit are dropped. */
  readonly reorder?: (entries: [key: string, value: V][]) => [key: string, value: V][];
  /** The value after `ms` milliseconds have passed. */
  readonly later: (value: V, ms: number, key: string) => V;
}

const same = <V>(value: V): V => value;
const number = z.number().nonnegative();
const maxMembers = 100;
const maxCharacters = 512;
const text = z.string().max(maxCharacters);
const dated = z.object({ value: z.union([z.number(), text]), ageMs: number });

export const merges = {
  sum: { value: number, join: (a, b) => a + b, rank: same, later: same } satisfies Merge<number>,
  max: { value: number, join: (a, b) => Math.max(a, b), rank: same, later: same } satisfies Merge<number>,
  /** The value that was set last. Ages are sent instead of timestamps, because clocks differ. */
  newest: {
    value: dated,
    join: (a, b) => (a.ageMs <= b.ageMs ? a : b),
    rank: ({ ageMs }) => -ageMs,
    later: ({ value, ageMs }, ms) => ({ value, ageMs: ageMs + ms }),
  } satisfies Merge<z.infer<typeof dated>>,
  /** All members that any proxy has, sorted. */
  set: {
    value: z.array(text).max(maxMembers),
    join: (a, b) => [...new Set([...a, ...b])].toSorted().slice(0, maxMembers),
    rank: (members) => members.length,
    later: same,
  } satisfies Merge<string[]>,
  /** Counts the proxies that are in the same state. */
  state: {
    value: reportedState,
    join: joinStates,
    rank: () => 0,
    reorder: (entries) => byUrgency(entries, ([, state]) => state),
    later: same,
  } satisfies Merge<ReportedState>,
  rateUse: { value: rateUse, join: joinUses, rank: rankOfUse, later: same } satisfies Merge<RateUse>,
  demand: { value: demand, join: joinDemand, rank: rankOfDemand, later: laterDemand } satisfies Merge<Demand>,
  data: { value: dataMessage, join: joinMessages, rank: ({ turn }) => -turn, later: same } satisfies Merge<DataMessage>,
  /** Each report goes to the leader as it is, and the owner of the topic makes the result. */
  relay: { value: z.unknown(), join: same, rank: () => 0, later: same } satisfies Merge<unknown>,
} as const;

export interface FleetTopic {
  readonly merge: keyof typeof merges;
  readonly maxKeys: number;
  /** The result is not returned to proxies. */
  readonly operatorsOnly?: true;
  /** Proxies only report such a topic while they need it. */
  readonly fast?: true;
  /**
   * The leader acts on this topic. Only the leader gets the result, a new leader has it immediately, and senders that
   * have left still count for a while.
   */
  readonly forLeader?: true;
  /** Data threads get the result, and each other's parts. */
  readonly forThreads?: true;
  /**
   * Whether a report is sent at once instead of in the next round. Operators only forward it at once if the topic is
   * `fast`.
   */
  readonly isUrgent?: (values: FleetValues) => boolean;
  /**
   * Proxies add each result to their earlier results, so a new leader may send a result before all proxies have
   * reported.
   */
  readonly isAdditive?: true;
  /** Debug pages leave the topic out. */
  readonly isHidden?: true;
  /** Completes a report with the local address of the proxy's connection to its operator. */
  readonly withAddress?: (values: FleetValues, address: string) => FleetValues;
}

export const fleetTopics = {
  /** Requests in the last minute, by listener. */
  requests: { merge: 'sum', maxKeys: 1_000 },
  /** How many proxies have closed a unit because the operator cannot read its inputs, by a digest of what is closed. */
  closed: { merge: 'sum', maxKeys: 1_000 },
  /** States that `status` shows, such as an open circuit breaker (live-state.ts). */
  states: { merge: 'state', maxKeys: maxStates, operatorsOnly: true },
  /** The use of fleet-wide rate limits (rate-use.ts). */
  limits: { merge: 'rateUse', maxKeys: maxReportedCounters, fast: true },
  /** The demand for each function, by which the leader scales it (function-demand.ts). */
  functions: { merge: 'demand', maxKeys: 1_000, fast: true, forLeader: true, isUrgent: hasWaiting },
  /** `namespace/function/id` of asynchronous calls that clients have just cancelled. */
  cancels: { merge: 'max', maxKeys: 500, fast: true, forThreads: true },
  /** See shared-data.ts. The topic is hidden because shared data has its own debug page. */
  data: { merge: 'data', maxKeys: 1_000, fast: true, isHidden: true },
  /** The HTTP/3 ports of each proxy, so that others can relay its packets (quic-ports.ts). */
  quic: {
    merge: 'newest',
    maxKeys: 500,
    forThreads: true,
    isUrgent: () => true,
    isAdditive: true,
    isHidden: true,
    withAddress: withOwnAddress,
  },
  /** The use of token budgets (budgets.ts). */
  tokens: { merge: 'relay', maxKeys: 16, fast: true },
  usage: { merge: 'relay', maxKeys: 16, fast: true },
  /** Workers by `namespace/revision`. Only runners report it. */
  runners: { merge: 'sum', maxKeys: 1_000, operatorsOnly: true },
} as const satisfies Record<string, FleetTopic>;
export type TopicName = keyof typeof fleetTopics;

export type FleetValues = Readonly<Record<string, unknown>>;

/** The merged reports of several proxies. */
export interface FleetState {
  readonly values: FleetValues;
  readonly proxies: number;
}

export function isTopic(name: string): name is TopicName {
  return Object.hasOwn(fleetTopics, name);
}

export function isFast(topic: TopicName): boolean {
  return 'fast' in fleetTopics[topic];
}

/** Returns null if the payload is not valid for the topic. */
export function readValues({ merge }: FleetTopic, payload: unknown): FleetValues | null {
  return recordOf(merge).safeParse(payload).data ?? null;
}

const records = new Map<keyof typeof merges, z.ZodType<FleetValues>>();

function recordOf(merge: keyof typeof merges): z.ZodType<FleetValues> {
  const record = records.get(merge) ?? z.record(text, merges[merge].value);
  records.set(merge, record);
  return record;
}

interface Part {
  /** As readValues() returned them. */
  readonly values: FleetValues;
  /** Milliseconds since the values arrived. */
  readonly ageMs: number;
}

export interface Merged {
  readonly values: FleetValues;
  /** The number of keys dropped because they exceed the topic's limit. */
  readonly dropped: number;
}

export function mergeValues({ merge, maxKeys }: FleetTopic, parts: Iterable<Part>): Merged {
  // Each value was validated by the schema of this same merge.
  const { join, rank, reorder = same, later } = merges[merge] as unknown as Merge<unknown>;
  const joined = new Map<string, unknown>();
  for (const { values, ageMs } of parts) {
    for (const [key, value] of Object.entries(values)) {
      const now = later(value, ageMs, key);
      joined.set(key, joined.has(key) ? join(joined.get(key), now, key) : now);
    }
  }
  const busiest = [...joined].toSorted(([keyA, a], [keyB, b]) => rank(b, keyB) - rank(a, keyA));
  const kept = withinBytes(reorder(busiest).slice(0, maxKeys));
  return { values: Object.fromEntries(kept), dropped: joined.size - kept.length };
}

/** Whether the values are at the limit, so that keys may have been dropped along the way. */
export function isFull({ maxKeys }: FleetTopic, values: FleetValues): boolean {
  return Object.keys(values).length >= maxKeys || Buffer.byteLength(JSON.stringify(values)) > maxReportBytes - 2048;
}

export interface FleetDemand {
  /** By `demandKey()`. */
  readonly revisions: ReadonlyMap<string, Demand>;
  /** No contributing proxy is silent and no key was dropped, so unlisted revisions are idle on those proxies. */
  readonly isComplete: boolean;
}

/** `values`: a result of the topic `functions`. */
export function demandOf(values: FleetValues): FleetDemand {
  // Results contain only values that their topic's schema has validated.
  const revisions = new Map(Object.entries(values as Readonly<Record<string, Demand>>));
  const ageMs = revisions.get(heartbeatKey)?.idleMs ?? Number.POSITIVE_INFINITY;
  revisions.delete(heartbeatKey);
  return { revisions, isComplete: ageMs < silentAfterMs && !isFull(fleetTopics.functions, values) };
}

function hasWaiting(values: Readonly<Record<string, unknown>>): boolean {
  return Object.values(values as Readonly<Record<string, Demand>>).some(({ waiting }) => waiting > 0);
}

/** Returns as many entries as fit into a report. */
function withinBytes<T>(entries: readonly (readonly [string, T])[]): readonly (readonly [string, T])[] {
  let left = maxReportBytes - 2;
  const fitting = entries.findIndex(([key, value]) => {
    left -= Buffer.byteLength(JSON.stringify(key)) + Buffer.byteLength(JSON.stringify(value)) + 2;
    return left < 0;
  });
  return fitting === -1 ? entries : entries.slice(0, fitting);
}
