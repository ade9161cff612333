// The status of every object, updated incrementally from changed objects, compile's delta and acks. Only the affected
// objects are recomputed, so one change among ten thousand objects costs one object. conditions.ts computes the
// conditions; this file only does the bookkeeping.

import { Compactor } from '#proxy/common/primitives/compact.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue, sharedValue } from '#proxy/common/primitives/same-value.ts';
import { contain, containBug } from '#proxy/common/process/contain.ts';
import { internalErrorFinding } from '#operator/compile/bugs.ts';
import { noFindings } from '#operator/compile/engine/emit.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { keyOf, type ObjectKey } from '#operator/resources/object.ts';
import type { ObjectChange } from '#operator/control/store.ts';
import { type AckState, noAcks } from '#operator/fleet/publish/acks.ts';
import { BackendIndex } from './backend-index.ts';
import { type Condition, type ConditionInput, conditionsOf, holdsAny, runsAll } from './conditions.ts';
import { ExpiryWatch } from './expiry.ts';
import type { Described, ObjectStatus } from './object-status.ts';
import { UnitIndex } from './unit-index.ts';

/** Computes the status of kinds that depend on more than findings and acks. */
export interface KindStatus {
  readonly kinds: readonly string[];
  /** Sees the changes of all kinds. Returns the keys of its own objects that they affect. */
  take?(change: StatusChange): Iterable<string>;
  /** Findings that depend on the proxies. */
  findings?(object: ObjectKey, acks: AckState): readonly Diagnostic[];
  /** `stored` are the conditions in the API server. Returns null for the usual conditions. */
  describe(key: string, input: ConditionInput, stored: readonly Condition[]): Described | null;
  /** The line that the operator prints for an object. Returns null for the usual one. */
  summary?(status: ObjectStatus): string | null;
}

export interface StatusTableOptions {
  readonly kinds: Kinds;
  readonly statuses: readonly KindStatus[];
  /** Milliseconds since 1970. */
  readonly now: () => number;
  /** An object's stored conditions, whichever replica wrote them. Default: none. */
  readonly stored?: (key: string) => readonly Condition[];
}

/** What happened since the last update. All parts belong to one moment. */
export interface StatusChange {
  readonly objects?: readonly ObjectChange[];
  readonly delta?: CompileDelta;
  readonly acks?: AckState;
  /** Units whose acks changed; `all` when sessions joined, left or were quarantined. */
  readonly acked?: Iterable<string> | 'all';
  /** Time has passed, so time-dependent findings are recomputed. */
  readonly clock?: boolean;
  /** Objects whose KindStatus has changed. */
  readonly stale?: readonly string[];
}

export interface StatusTable {
  /** Statuses that changed, by object key in order; null = the object is gone. */
  update(change: StatusChange): ReadonlyMap<string, ObjectStatus | null>;
  readonly all: ReadonlyMap<string, ObjectStatus>;
  /** Null if the kind has no line of its own. */
  readonly summaryOf: (status: ObjectStatus) => string | null;
  /** Whether anything but live units was compiled from the object. */
  hasUnits(key: string): boolean;
  /** Whether proxies run the object's current units and, beyond Programmed, have endpoints for each backend. */
  reached(key: string): boolean;
  /**
   * Stricter than reached(): quarantined proxies count too, and so do Pods that have no session. `fleet` is the endpoints
   * unit with the addresses of the proxies; if there is none, only sessions count.
   */
  everywhere(key: string, fleet: string): boolean;
}

interface Entry {
  key: ObjectKey;
  generation: number;
  diagnostics: readonly Diagnostic[];
}

export function createStatusTable(options: StatusTableOptions): StatusTable {
  const { kinds, now, stored = () => [] } = options;
  const byKind = new Map(options.statuses.flatMap((each) => each.kinds.map((kind) => [kind, each] as const)));
  const backends = new BackendIndex();
  const expiry = new ExpiryWatch(now);
  const entries = new Map<string, Entry>();
  const idle = new Set<string>();
  const units = new UnitIndex();
  const statuses = new Map<string, ObjectStatus>();
  const compactor = new Compactor();
  let acks: AckState = noAcks;

  const entryOf = (key: string, object: ObjectKey): Entry => {
    const entry = entries.get(key) ?? { key: object, generation: 0, diagnostics: noFindings };
    entries.set(key, entry);
    return entry;
  };

  const takeObjects = (changes: readonly ObjectChange[], dirty: Set<string>): void => {
    for (const change of changes) {
      if (change.type === 'delete') {
        entries.delete(change.key);
        dirty.add(change.key);
        continue;
      }
      const { kind, namespace, name, generation } = change.object;
      if (kinds.get(kind)?.status === undefined) continue;
      const key = keyOf(change.object);
      entryOf(key, { kind, namespace, name }).generation = generation;
      dirty.add(key);
    }
  };

  const takeDelta = (delta: CompileDelta, dirty: Set<string>): void => {
    units.take(delta, dirty);
    backends.take(delta);
    expiry.take(delta, dirty);
    for (const [key, isIdle] of delta.idle ?? []) {
      if (isIdle) idle.add(key);
      else idle.delete(key);
      dirty.add(key);
    }
    for (const [key, diagnostics] of delta.diagnostics) {
      const entry = entries.get(key);
      if (entry !== undefined) entry.diagnostics = diagnostics;
      dirty.add(key);
    }
  };

  const takeAcked = (acked: Iterable<string> | 'all', dirty: Set<string>): void => {
    const names = acked === 'all' ? [] : [...acked];
    expiry.takeAcks(names, acks, dirty);
    if (acked === 'all') {
      for (const key of entries.keys()) dirty.add(key);
      return;
    }
    for (const unit of names) for (const key of units.objectsOf(unit)) dirty.add(key);
  };

  const statusOf = (key: string, entry: Entry, before: ObjectStatus | undefined): ObjectStatus => {
    const { key: object, generation } = entry;
    const special = byKind.get(object.kind);
    const timely = [...expiry.findings(object, acks), ...(special?.findings?.(object, acks) ?? [])];
    const diagnostics =
      timely.length === 0 ? entry.diagnostics : sharedValue(before?.diagnostics, [...entry.diagnostics, ...timely]);
    // A non-leader knows less about the fleet than the leader recorded in the object.
    const written = stored(key);
    const previous = [...(before?.conditions ?? []), ...written];
    const input = { generation, diagnostics, units: units.unitsOf(key), idle: idle.has(key), acks, previous };
    const described = special?.describe(key, input, written) ?? {
      conditions: compactor.compact(object.kind, conditionsOf(input)),
    };
    return { object, diagnostics, ...described };
  };

  const containedStatusOf = (key: string, entry: Entry, before: ObjectStatus | undefined): ObjectStatus => {
    try {
      return statusOf(key, entry, before);
    } catch (error) {
      containBug({ work: 'object', object: key }, error);
      return statusAfterBug(entry, before);
    }
  };

  return {
    all: statuses,
    summaryOf: (status) => byKind.get(status.object.kind)?.summary?.(status) ?? null,
    hasUnits: (key) => units.unitsOf(key).size > 0,
    reached(key) {
      const wanted = units.unitsOf(key);
      const current = acks.sessions.every((session) => session.quarantined || runsAll(session, wanted));
      return current && backends.reached(wanted.keys(), acks);
    },
    everywhere(key, fleet) {
      const wanted = units.unitsOf(key);
      const sessions = acks.sessions.filter((session) => holdsAny(session, wanted));
      const proxies = new Set(sessions.map(({ pod, id }) => pod?.uid ?? id)).size;
      if (proxies < Math.max(1, backends.readyIn(fleet))) return false;
      const current = sessions.every((session) => !session.quarantined && runsAll(session, wanted));
      return current && backends.reached(wanted.keys(), { sessions });
    },
    update(change) {
      const { objects = [], delta, acks: newAcks, acked = [], clock = false, stale = [] } = change;
      const dirty = new Set([...stale, ...options.statuses.flatMap((each) => affectedIn(each, change))]);
      // A new object, because sessions that were alike at the last update may differ by now.
      acks = { sessions: (newAcks ?? acks).sessions };
      takeObjects(objects, dirty);
      if (delta !== undefined) takeDelta(delta, dirty);
      takeAcked(acked, dirty);
      if (clock) expiry.look(dirty);
      const changed = new Map<string, ObjectStatus | null>();
      for (const key of [...dirty].toSorted()) {
        const entry = entries.get(key);
        const before = statuses.get(key);
        const status = entry && containedStatusOf(key, entry, before);
        if (status === undefined) {
          if (statuses.delete(key)) changed.set(key, null);
          continue;
        }
        if (before !== undefined && sameStatus(before, status)) continue;
        statuses.set(key, status);
        changed.set(key, status);
      }
      return changed;
    },
  };
}

function affectedIn(status: KindStatus, change: StatusChange): string[] {
  return contain(
    { work: 'feature', kinds: status.kinds },
    () => [...(status.take?.(change) ?? [])],
    () => [],
  );
}

/** The status of an object whose real status cannot be computed because of a bug. */
function statusAfterBug({ key: object, generation }: Entry, before: ObjectStatus | undefined): ObjectStatus {
  const finding = internalErrorFinding(object, 'status', 'the status of this object is unknown');
  const diagnostics = sharedValue(before?.diagnostics, [finding]);
  const input = { generation, diagnostics, units: new Map(), idle: false, acks: noAcks, previous: [] };
  return { object, diagnostics, conditions: conditionsOf(input) };
}

function sameStatus(a: ObjectStatus, b: ObjectStatus): boolean {
  const { object: _a, diagnostics, conditions, ...rest } = a;
  const { object: _b, diagnostics: otherDiagnostics, conditions: otherConditions, ...otherRest } = b;
  return diagnostics === otherDiagnostics && sameConditions(conditions, otherConditions) && sameValue(rest, otherRest);
}

function sameConditions(a: readonly Condition[], b: readonly Condition[]): boolean {
  return (
    a.length === b.length &&
    a.every((left, i) => {
      const right = b[i] as Condition;
      return (
        left === right ||
        (left.type === right.type &&
          left.status === right.status &&
          left.reason === right.reason &&
          left.message === right.message &&
          left.observedGeneration === right.observedGeneration)
      );
    })
  );
}
