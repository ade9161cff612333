// The stored form of a shard of the record of host holders, and the changes that the leader and administrators make to it.
// Pure. What an entry means is described in compile/tenancy/record.ts.

import { z } from 'zod';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { HostClaim } from '#operator/compile/result.ts';
import { type HostEntry, orderInRound, type RecordShard, shardCount } from '#operator/compile/tenancy/record.ts';

/** The names of the ConfigMaps, following the release name, and of the files in the state folder. */
export const shardNames = Array.from({ length: shardCount }, (_, index) => `hosts-${index}`);

/** Bytes of the entries in one shard. A ConfigMap holds 1 MiB, and no tenant may fill it for the others. */
export const shardBytes = { all: 900_000, ofNamespace: 225_000 } as const;

/** Namespace names have at most 63 characters, so the list fits into the rest of a ConfigMap. */
const maxFull = 1_000;

export const shardSchema = z.object({
  hosts: z.array(
    z.object({
      area: z.string(),
      holder: z.object({ kind: z.string(), namespace: z.string(), name: z.string() }),
      order: z.string().regex(/^\d{10} /),
      assigned: z.literal(true).optional(),
    }),
  ),
  full: z.array(z.string()),
});

/** Returns null if the text is not a valid shard. */
export function parseShard(text: string): RecordShard | null {
  return shardSchema.safeParse(tryJson(text)).data ?? null;
}

export function nextRound(shards: readonly (RecordShard | null)[]): number {
  let last = '0';
  for (const shard of shards) for (const { order } of shard?.hosts ?? []) if (order > last) last = order;
  return Number.parseInt(last, 10) + 1;
}

interface Plan {
  /** The valid claims on the areas of the shard. */
  readonly claims: ReadonlyMap<string, HostClaim>;
  readonly isReleased: (entry: HostEntry) => boolean;
  readonly round: number;
}

/** The shard that the leader writes. If `shard` is null, the claims are already served and keep their order. */
export function planShard(shard: RecordShard | null, { claims, isReleased, round }: Plan): RecordShard {
  const kept = (shard?.hosts ?? []).filter((entry) => !isReleased(entry));
  const hosts = new Map(kept.map((entry) => [entry.area, entry]));
  const used = new Map<string, number>();
  let total = 0;
  const charge = ({ holder: { namespace } }: HostEntry, bytes: number): void => {
    used.set(namespace, (used.get(namespace) ?? 0) + bytes);
    total += bytes;
  };
  const put = (entry: HostEntry, share: number): boolean => {
    const before = hosts.get(entry.area);
    const bytes = bytesOf(entry) - (before === undefined ? 0 : bytesOf(before));
    if (total + bytes > shardBytes.all || (used.get(entry.holder.namespace) ?? 0) + bytes > share) return false;
    charge(entry, bytes);
    hosts.set(entry.area, entry);
    return true;
  };
  for (const entry of kept) charge(entry, bytesOf(entry));
  const added: HostEntry[] = [];
  for (const [area, { object: holder, seniority }] of claims) {
    const entry = hosts.get(area);
    if (entry === undefined) added.push({ area, holder, order: orderInRound(shard === null ? 0 : round, seniority) });
    else if (entry.holder.namespace === holder.namespace && !sameValue(entry.holder, holder)) {
      put({ ...entry, holder }, shardBytes.ofNamespace);
    }
  }
  let left = added.toSorted(byOrder).filter((entry) => !put(entry, shardBytes.ofNamespace));
  // Hosts that are being served may exceed their namespace's share, once all other hosts have been placed.
  if (shard === null) left = left.filter((entry) => !put(entry, shardBytes.all));
  const full = [...new Set(left.map(({ holder }) => holder.namespace))].toSorted().slice(0, maxFull);
  return { hosts: [...hosts.values()], full };
}

function bytesOf(entry: HostEntry): number {
  return Buffer.byteLength(JSON.stringify(entry)) + 1;
}

function byOrder(a: HostEntry, b: HostEntry): number {
  return `${a.order} ${a.area}` < `${b.order} ${b.area}` ? -1 : 1;
}

/** An administrator's request. */
export interface Reassignment {
  readonly area: string;
  /** `` releases the area. */
  readonly namespace: string;
}

/** How often a reassignment is tried. Its write fails with a conflict if the leader has changed the same record. */
export const maxAttempts = 10;

/** The entry goes into a new round, so that it displaces no holder of an overlapping area. */
export function reassigned(shard: RecordShard, { area, namespace }: Reassignment, round: number): RecordShard {
  const hosts = shard.hosts.filter((entry) => entry.area !== area);
  const holder = { kind: '', namespace, name: '' };
  if (namespace !== '') hosts.push({ area, holder, order: orderInRound(round, ''), assigned: true });
  return { ...shard, hosts };
}
