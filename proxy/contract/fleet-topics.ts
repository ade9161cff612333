// State that a whole fleet shares. Every proxy reports its own part of a topic, a map of keys to values; operators merge
// the parts, and each proxy gets the result. A topic states how two values of a key become one, and how many keys are
// shared at most: of more, the busiest ones.
//
// Any report may be lost or late. Consumers keep the last result and never treat silence as zero.

import { z } from 'zod';
import { budgetUse, joinUses, maxSharedBudgets, rankOfUse, type BudgetUse } from './budget-use.ts';
import {
  demand,
  heartbeatKey,
  joinDemand,
  laterDemand,
  rankOfDemand,
  silentAfterMs,
  type Demand,
} from './function-demand.ts';
import { joinStates, maxStates, reportedState, type ReportedState } from './live-state.ts';
import { maxReportBytes } from './messages.ts';
import { dataMessage, joinMessages, type DataMessage } from './shared-data.ts';

/** Milliseconds between two reports of a topic, and between two results. */
export const fleetIntervalMs = 5_000;
/** The same for topics that are `fast`. */
export const fastIntervalMs = 200;

interface Merge<V> {
  readonly value: z.ZodType<V>;
  readonly join: (a: V, b: V, key: string) => V;
  /** Higher = kept rather than others. */
  readonly rank: (value: V, key: string) => number;
  /** The value as it is that many milliseconds later. */
  readonly later: (value: V, ms: number, key: string) => V;
}

const same = <V>(value: V): V => value;
const number = z.number().nonnegative();
const mostMembers = 100;
const mostCharacters = 512;
const text = z.string().max(mostCharacters);
const dated = z.object({ value: z.union([z.number(), text]), ageMs: number });

export const merges = {
  sum: { value: number, join: (a, b) => a + b, rank: same, later: same } satisfies Merge<number>,
  max: { value: number, join: (a, b) => Math.max(a, b), rank: same, later: same } satisfies Merge<number>,
  /** The value that was set last. Ages travel instead of times, because clocks differ. */
  newest: {
    value: dated,
    join: (a, b) => (a.ageMs <= b.ageMs ? a : b),
    rank: ({ ageMs }) => -ageMs,
    later: ({ value, ageMs }, ms) => ({ value, ageMs: ageMs + ms }),
  } satisfies Merge<z.infer<typeof dated>>,
  /** All members that any proxy has, sorted. */
  set: {
    value: z.array(text).max(mostMembers),
    join: (a, b) => [...new Set([...a, ...b])].toSorted().slice(0, mostMembers),
    rank: (members) => members.length,
    later: same,
  } satisfies Merge<string[]>,
  /** Counts the proxies that are in the same state. */
  state: {
    value: reportedState,
    join: joinStates,
    rank: ({ degraded }) => Number(degraded),
    later: same,
  } satisfies Merge<ReportedState>,
  budget: { value: budgetUse, join: joinUses, rank: rankOfUse, later: same } satisfies Merge<BudgetUse>,
  demand: { value: demand, join: joinDemand, rank: rankOfDemand, later: laterDemand } satisfies Merge<Demand>,
  data: { value: dataMessage, join: joinMessages, rank: ({ turn }) => -turn, later: same } satisfies Merge<DataMessage>,
} as const;

export interface FleetTopic {
  readonly merge: keyof typeof merges;
  readonly mostKeys: number;
  /** The result is not returned to proxies. */
  readonly operatorsOnly?: true;
  /** Proxies only report such a topic while they need it. */
  readonly fast?: true;
  /** The leader acts on it. The result goes to nobody else, a new leader has it at once, and senders that left linger. */
  readonly forLeader?: true;
  /** Data threads get the result, and each other's parts. */
  readonly forThreads?: true;
  /** Whether a report is passed on at once, instead of in the next round. Only for fast topics. */
  readonly isUrgent?: (values: FleetValues) => boolean;
}

export const fleetTopics = {
  /** Requests in the last minute, by listener. */
  requests: { merge: 'sum', mostKeys: 1_000 },
  /** See live-state.ts. */
  states: { merge: 'state', mostKeys: maxStates, operatorsOnly: true },
  /** See budget-use.ts. */
  limits: { merge: 'budget', mostKeys: maxSharedBudgets, fast: true },
  /** See function-demand.ts. */
  functions: { merge: 'demand', mostKeys: 1_000, fast: true, forLeader: true, isUrgent: hasWaiting },
  /** `namespace/function/id` of asynchronous calls that clients have just cancelled. */
  cancels: { merge: 'max', mostKeys: 500, fast: true, forThreads: true },
  /** See shared-data.ts. */
  data: { merge: 'data', mostKeys: 1_000, fast: true },
  /** Workers by `namespace/revision`. Only runners report it. */
  runners: { merge: 'sum', mostKeys: 1_000, operatorsOnly: true },
} as const satisfies Record<string, FleetTopic>;
export type TopicName = keyof typeof fleetTopics;

export type FleetValues = Readonly<Record<string, unknown>>;

/** What some proxies reported, merged. */
export interface FleetState {
  readonly values: FleetValues;
  /** How many proxies it comes from. */
  readonly proxies: number;
}

export function isTopic(name: string): name is TopicName {
  return Object.hasOwn(fleetTopics, name);
}

export function isFast(topic: TopicName): boolean {
  return 'fast' in fleetTopics[topic];
}

/** Null when it is not of that topic. */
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
  /** Milliseconds since they came. */
  readonly ageMs: number;
}

export interface Merged {
  readonly values: FleetValues;
  /** Keys that were left out, because there are more than the topic shares. */
  readonly dropped: number;
}

export function mergeValues({ merge, mostKeys }: FleetTopic, parts: Iterable<Part>): Merged {
  // Each value was read by the schema of this very merge.
  const { join, rank, later } = merges[merge] as unknown as Merge<unknown>;
  const joined = new Map<string, unknown>();
  for (const { values, ageMs } of parts) {
    for (const [key, value] of Object.entries(values)) {
      const now = later(value, ageMs, key);
      joined.set(key, joined.has(key) ? join(joined.get(key), now, key) : now);
    }
  }
  const busiest = [...joined].toSorted(([keyA, a], [keyB, b]) => rank(b, keyB) - rank(a, keyA)).slice(0, mostKeys);
  const kept = withinBytes(busiest);
  return { values: Object.fromEntries(kept), dropped: joined.size - kept.length };
}

/** Whether keys may have been left out on the way, because there is no room for another one. */
export function isFull({ mostKeys }: FleetTopic, values: FleetValues): boolean {
  return Object.keys(values).length >= mostKeys || Buffer.byteLength(JSON.stringify(values)) > maxReportBytes - 2048;
}

export interface FleetDemand {
  /** By `demandKey()`. */
  readonly revisions: ReadonlyMap<string, Demand>;
  /** No proxy behind the result is silent and no key was left out, so revisions that are not listed are idle there. */
  readonly isComplete: boolean;
}

/** `values`: a result of the topic `functions`. */
export function demandOf(values: FleetValues): FleetDemand {
  // Results only hold what the schema of their topic has read.
  const revisions = new Map(Object.entries(values as Readonly<Record<string, Demand>>));
  const ageMs = revisions.get(heartbeatKey)?.idleMs ?? Number.POSITIVE_INFINITY;
  revisions.delete(heartbeatKey);
  return { revisions, isComplete: ageMs < silentAfterMs && !isFull(fleetTopics.functions, values) };
}

function hasWaiting(values: Readonly<Record<string, unknown>>): boolean {
  return Object.values(values as Readonly<Record<string, Demand>>).some(({ waiting }) => waiting > 0);
}

/** As many as fit into a report. */
function withinBytes<T>(entries: readonly (readonly [string, T])[]): readonly (readonly [string, T])[] {
  let left = maxReportBytes - 2;
  const fitting = entries.findIndex(([key, value]) => {
    left -= Buffer.byteLength(JSON.stringify(key)) + Buffer.byteLength(JSON.stringify(value)) + 2;
    return left < 0;
  });
  return fitting === -1 ? entries : entries.slice(0, fitting);
}
