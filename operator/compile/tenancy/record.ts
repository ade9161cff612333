// The record of host holders as an input of compile. It comes in shards, which operator/control/tenancy stores and the leader
// writes. An entry fixes the namespace of an area and its place among the claims that overlap with it:
//
//   round 0      holders that were found when the record began, and claims whose shard does not exist yet, by age
//   round 1 …    later entries, in the order in which they were recorded
//   reserved     entries without a valid claim; they only keep new claims away
//   unrecorded   all other claims, by age

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { fnv1 } from '#proxy/common/primitives/fnv.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Graph, InputKind, Reader } from '../engine/graph.ts';
import { domainOf } from './areas.ts';

export interface HostEntry {
  readonly area: string;
  /** The object that ReferenceGrants name. After an assignment, kind and name are empty until the namespace claims it. */
  readonly holder: Origin;
  /** See orderInRound(). */
  readonly order: string;
  /** Assigned by an administrator, so it needs no grant from the holders of overlapping areas. */
  readonly assigned?: true | undefined;
}

export type RecordShard = {
  readonly hosts: readonly HostEntry[];
  /** Namespaces with a claim for which the shard has no room. */
  readonly full: readonly string[];
};

/** An internal live kind that users cannot write. The name is the index of the shard, and the spec a RecordShard. */
export const hostRecordKind = 'HostRecord';

/** Changing the number, or the hash below, would move stored entries to other shards. */
export const shardCount = 16;

/** An entry is released after it has had no valid claim for this long. */
export const releaseMinutes = 10;

export function shardOf(area: string): number {
  return Math.floor((fnv1(area) / 2 ** 32) * shardCount);
}

export function orderInRound(round: number, seniority: string): string {
  return `${String(round).padStart(10, '0')} ${seniority}`;
}

/** Sorts after every round. */
export const reservedOrder = 'reserved';

/** Key: the area. */
export const recordedHost: InputKind<HostEntry | null> = { name: 'recorded-host', level: 0, absent: null };

/** Entries by area. Key: the last label with its dot. */
export const recordedDomain: InputKind<ReadonlyMap<string, HostEntry> | null> = {
  name: 'recorded-domain',
  level: 0,
  absent: null,
};

/** Whether claims have to be recorded before they are served. Commands show the result of recording instead. Key: ``. */
export const awaitsRecord: InputKind<boolean> = { name: 'awaits-record', level: 0, absent: true };

/** `full` of a shard; null = the shard does not exist. Key: its index. */
const shardInput: InputKind<readonly string[] | null> = { name: 'record-shard', level: 0, absent: null };

/** The rank of a claim on an area without an entry, and whether the claim has to wait for an entry. */
export function unrecorded(read: Reader, area: string, seniority: string): { order: string; waits: boolean } {
  if (read.get(shardInput, String(shardOf(area))) === null) return { order: orderInRound(0, seniority), waits: false };
  return { order: `unrecorded ${seniority}`, waits: read.get(awaitsRecord, '') };
}

export function hasRoom(read: Reader, area: string, namespace: string): boolean {
  return read.get(shardInput, String(shardOf(area)))?.includes(namespace) !== true;
}

/** Returns a function that takes a version of a shard, and sets only those inputs that differ from the previous one. */
export function recordInputs(graph: Graph): (index: number, shard: RecordShard | null) => void {
  const shards = new Map<number, RecordShard | null>();
  const domains = new Map<string, Map<string, HostEntry>>();
  const set = (area: string, entry: HostEntry | null): void => {
    graph.set(recordedHost, area, entry);
    const domain = domainOf(area);
    if (domain === null) return;
    const known = domains.get(domain);
    const entries = known !== undefined && graph.ownsInput(recordedDomain, domain) ? known : new Map(known);
    if (entry === null) entries.delete(area);
    else entries.set(area, entry);
    if (entries.size === 0) domains.delete(domain);
    else domains.set(domain, entries);
    graph.set(recordedDomain, domain, entries.size === 0 ? null : entries);
  };
  return (index, shard) => {
    const before = shards.get(index);
    shards.set(index, shard);
    if (!sameValue(before?.full, shard?.full)) graph.set(shardInput, String(index), shard?.full ?? null);
    const gone = new Map(before?.hosts.map((entry) => [entry.area, entry]));
    for (const entry of shard?.hosts ?? []) {
      if (!sameValue(gone.get(entry.area), entry)) set(entry.area, entry);
      gone.delete(entry.area);
    }
    for (const area of gone.keys()) set(area, null);
  };
}
