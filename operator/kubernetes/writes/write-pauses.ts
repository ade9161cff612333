// Pauses writes per kind and namespace after the API server refused or failed one. Otherwise thousands of objects would
// each retry a write that a missing RBAC rule forbids, or an Event whose etcd is down. A rule, quota or webhook in one
// namespace does not delay the others.
//
// Once eight namespaces are on hold, the others may be refused too, so they are tried one at a time. A successful write
// lifts the restriction for its namespace.

import type { Clock } from '#proxy/common/process/clock.ts';

interface Hold {
  readonly failures: number;
  readonly until: number;
  /** A transient failure rather than a refusal. The hold ends when the API server is reachable again. */
  readonly passing: boolean;
}

interface Kind {
  /** By namespace. */
  readonly holds: Map<string, Hold>;
  /** With many holds: when each namespace may be tried. In the past if it was tried and has not failed since. */
  readonly turns: Map<string, number>;
  lastTurn: number;
  prunedAt: number;
}

export interface HoldReason {
  readonly passing: boolean;
  /** The duration of the hold after this many consecutive failures. */
  readonly ms: (failures: number) => number;
}

/** Once this many namespaces of a kind are on hold, the others are tried one at a time. */
const maxHolds = 8;
/** Any pending write to the namespace has been retried by then. */
const forgottenMs = 120_000;
/** Milliseconds between two turns, and for a full round of turns. */
const turnMs = 200;
const roundMs = 60_000;
const pruneMs = 1_000;

export class WritePauses {
  private readonly clock: Pick<Clock, 'now'>;
  private readonly kinds = new Map<string, Kind>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.clock = clock;
  }

  /** Milliseconds until `Kind/namespace/name` may be tried. */
  left(key: string): number {
    const [name, namespace] = placeOf(key);
    const kind = this.kinds.get(name);
    if (kind === undefined) return 0;
    const now = this.clock.now();
    const own = (kind.holds.get(namespace)?.until ?? now) - now;
    if (own > 0) return own;
    if (now - kind.prunedAt >= pruneMs) prune(kind, now);
    return kind.holds.size < maxHolds ? 0 : Math.max(0, turnOf(kind, namespace, now) - now);
  }

  /** Whether the kind is on hold anywhere. */
  has(key: string): boolean {
    return (this.kinds.get(placeOf(key)[0])?.holds.size ?? 0) > 0;
  }

  /** `first`: nothing of that kind was on hold. */
  begin(key: string, { passing, ms }: HoldReason): { readonly ms: number; readonly first: boolean } {
    const [name, namespace] = placeOf(key);
    const now = this.clock.now();
    const kind = this.kinds.get(name) ?? { holds: new Map(), turns: new Map(), lastTurn: now, prunedAt: now };
    this.kinds.set(name, kind);
    prune(kind, now);
    const before = kind.holds.get(namespace);
    // Among concurrent requests, only the first failure counts.
    if (before !== undefined && before.until > now) return { ms: before.until - now, first: false };
    const first = kind.holds.size === 0;
    const failures = (before?.failures ?? 0) + 1;
    const wait = ms(failures);
    kind.holds.set(namespace, { failures, until: now + wait, passing });
    kind.turns.delete(namespace);
    return { ms: wait, first };
  }

  /** Ends the hold after a successful write. */
  end(key: string): void {
    const [name, namespace] = placeOf(key);
    const kind = this.kinds.get(name);
    if (kind === undefined) return;
    if (kind.holds.size >= maxHolds) kind.turns.set(namespace, this.clock.now());
    kind.holds.delete(namespace);
    if (kind.holds.size === 0) this.kinds.delete(name);
  }

  endPassing(): void {
    for (const { holds } of this.kinds.values()) {
      for (const [namespace, { passing }] of holds) if (passing) holds.delete(namespace);
    }
  }
}

function prune(kind: Kind, now: number): void {
  kind.prunedAt = now;
  for (const [place, { until }] of kind.holds) if (until + forgottenMs < now) kind.holds.delete(place);
  if (kind.holds.size < maxHolds) kind.turns.clear();
}

function turnOf(kind: Kind, namespace: string, now: number): number {
  const known = kind.turns.get(namespace);
  if (known !== undefined) return known;
  kind.lastTurn = Math.max(now, kind.lastTurn) + Math.min(turnMs, roundMs / (kind.holds.size + kind.turns.size));
  kind.turns.set(namespace, kind.lastTurn);
  return kind.lastTurn;
}

export function placeOf(key: string): [kind: string, namespace: string] {
  const [kind = '', namespace = ''] = key.split('/', 2);
  return [kind, namespace];
}
