// Decides what to write to an object's `status`: nothing if it is up to date, nothing yet if the state may be
// transient, otherwise one server-side apply with the uid and resourceVersion that the source has seen.
// status-writer.ts decides when an object is checked.
//
// Objects of another class are left alone. If one used to be ours, an empty apply under our field manager removes what we
// wrote and keeps what others wrote. Kinds with a custom status have their own writer (kind-writer.ts).

import { backOff } from '#proxy/common/primitives/back-off.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { isBefore } from '#proxy/common/primitives/resource-versions.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { ChangeObserver } from '#operator/control/loop/change-observer.ts';
import { ApiError, type ApiClient } from '#operator/kubernetes/client/client.ts';
import { objectPath } from '#operator/kubernetes/client/collection.ts';
import { managerPrefix, readKept, type Observed } from '#operator/kubernetes/watch/read-object.ts';
import { readApiObject } from '#operator/kubernetes/watch/watch-lines.ts';
import { defaultClassName } from '#operator/resources/class-name.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { type Condition, conditionReasons, conditionTypes } from '../conditions.ts';
import type { ObjectStatus } from '../object-status.ts';
import type { StatusTable } from '../status.ts';
import { type StatusWrite, later, type KindWriter, pendingMs } from './kind-writer.ts';
import { unobservedGeneration, withKstatus } from './kstatus.ts';
import { aboutProxies, hasErrors, haveSameGeneration, withoutRoute } from './shared-conditions.ts';
import { conditionsBody, conditionsOfOthers, hasOneClass, presentConditions, sameCondition } from './status-body.ts';
import { type Attempt, nothing } from '#operator/kubernetes/writes/write-queue.ts';

export interface AttemptOptions {
  readonly client: Pick<ApiClient, 'request'>;
  readonly statuses: StatusTable;
  /** The object as compile sees it. */
  readonly objectOf: (key: string) => RawObject | undefined;
  /** The object in the API server, as the source last saw it. */
  readonly observed: (key: string) => Observed | undefined;
  readonly kinds: Kinds;
  /** By kind. */
  readonly writers: ReadonlyMap<string, KindWriter>;
  readonly observer?: ChangeObserver | undefined;
  readonly className: string;
  /** Whether a route of this gateway needs an object that has errors. */
  readonly isNeeded: (key: string) => boolean;
  /** Whether every replica has reported what its proxies run. Used in the first ten seconds of a term. */
  readonly fleetKnown: () => boolean;
  /** Called for each write that restores a status which another writer has repeatedly overwritten. */
  readonly contested: (key: string, status: ObjectStatus) => void;
  readonly clock: Clock;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
}

/** Milliseconds. */
const writerTimes = {
  /** Delay when only the number of proxies running the object has changed. */
  progress: 10_000,
  /** Time for proxies and replicas to reconnect after a start, before they are reported as missing. */
  fleet: 10_000,
  /** Doubled each time another writer overwrites our status. */
  overwritten: 1_000,
  /** Time for the operator of another class to write the first status of its object. */
  unclaimed: 30_000,
  /** Time for another gateway to accept an edit in which this gateway finds errors. Helm fails at the first Stalled. */
  otherGateway: pendingMs + 3_000,
};
const maxOverwrittenWaitMs = 300_000;
/**
 * A status counts as contested after this many overwrites in a row. A single one has ordinary causes, such as a
 * restored backup or a controller that is being replaced.
 */
const contestedAfter = 2;

/** Per-object state: when each wait began, and what was written. */
interface Track {
  waitingSince: number | null;
  waitReason: string;
  overwrittenSince: number | null;
  overwritten: number;
  written: unknown;
  lastWriteEnded: number;
  /** The API server's response, kept until the source has seen that version. */
  answer: Observed | null;
}

interface Looked {
  readonly key: string;
  readonly status: ObjectStatus;
  readonly object: RawObject;
  readonly present: Observed;
  readonly track: Track;
}

export class StatusAttempts {
  /** Objects that wait for acks or endpoints. */
  readonly awaiting = new Set<string>();
  private readonly options: AttemptOptions;
  private readonly manager: string;
  private readonly tracks = new Map<string, Track>();
  private since: number;
  /** Whether the status of any object has had an entry of another class. */
  private hasSeenOtherClass = false;

  constructor(options: AttemptOptions) {
    this.options = options;
    this.manager = managerPrefix + options.className;
    this.since = options.clock.now();
  }

  /** Starts a term as leader. Earlier writes are unknown, and the fleet is only partly known. */
  begin(): void {
    this.tracks.clear();
    this.awaiting.clear();
    this.since = this.options.clock.now();
  }

  drop(key: string): void {
    this.tracks.delete(key);
    this.awaiting.delete(key);
  }

  /** Called when the source has seen a new version of the object. */
  seen(key: string): void {
    const track = this.tracks.get(key);
    if (track?.answer == null) return;
    if (!isBefore(this.options.observed(key)?.version ?? '', track.answer.version)) track.answer = null;
  }

  attempt(key: string): Attempt {
    const status = this.options.statuses.all.get(key);
    const object = this.options.objectOf(key);
    const track = this.tracks.get(key) ?? newTrack();
    const present = track.answer ?? this.options.observed(key);
    if (status === undefined || object === undefined || present === undefined) return nothing;
    const looked = { key, status, object, present, track };
    const attempt =
      this.options.writers.get(object.kind)?.attempt(this.writeOf(looked)) ?? this.attemptConditions(looked);
    // Keep no state for the thousands of objects that need no write.
    if (attempt.kind !== 'nothing') this.tracks.set(key, track);
    return attempt;
  }

  private writeOf(looked: Looked): StatusWrite {
    const { key, object, status, present, track } = looked;
    return {
      key,
      object,
      status,
      present: present.status,
      owned: present.managers.includes(this.manager),
      apply: (body, id, failed) => this.apply(looked, body, id, failed),
      settled: () => this.settled(track),
      withdraw: () => this.withdraw(looked),
      leave: () => {
        this.drop(key);
        return nothing;
      },
      termWait: (missing) => this.termGraceMs(missing),
      wait: (ms, reason) => this.wait(track, ms, reason),
      waitAfterWrite: (ms) => Math.max(0, track.lastWriteEnded + ms - this.options.clock.now()),
      awaitProxies: (awaiting) => {
        if (awaiting) this.awaiting.add(key);
        else this.awaiting.delete(key);
      },
    };
  }

  private attemptConditions(looked: Looked): Attempt {
    const { kinds, className, wallClock, isNeeded } = this.options;
    const { status, object, present, track } = looked;
    const kind = kinds.get(object.kind);
    if (hasOneClass(kind) && (object.spec['className'] ?? defaultClassName) !== className)
      return present.status['observedGeneration'] === unobservedGeneration
        ? this.clearDefault(looked)
        : this.withdraw(looked);
    const others = conditionsOfOthers(className, present.status);
    this.hasSeenOtherClass ||= others.length > 0;
    const own = withKstatus(status.conditions, kind);
    const mayYield = this.hasSeenOtherClass && !hasOneClass(kind) && hasErrors(own) && !isNeeded(looked.key);
    const conditions = mayYield ? withoutRoute(own, others) : own;
    const about = { kind, className, present: present.status, now: wallClock() };
    const { fields } = status;
    if (fields === null) return nothing;
    const body = conditionsBody(conditions, { ...about, fields });
    if (body === null) return this.settled(track);
    // What runners have loaded is known only once the whole fleet has reported.
    if (fields !== undefined && this.termGraceMs() > 0) return later(this.termGraceMs());
    if (fields !== undefined && conditionsBody(conditions, about) === null) return this.apply(looked, body, status);
    const before = presentConditions(kind, className, present.status);
    const awaitsOthers =
      mayYield &&
      [before, ...others.filter((each) => !hasErrors(each))].every((each) => !haveSameGeneration(own, each));
    const wait = awaitsOthers
      ? this.wait(track, writerTimes.otherGateway, 'other gateway')
      : this.graceMs(track, conditions, before);
    // A write that starts or ends yielding must not count as the repair of an overwritten status.
    return wait > 0 ? later(wait) : this.apply(looked, body, conditions === own ? status.conditions : status);
  }

  /** Without this, Helm would wait forever for an object whose class has no operator. */
  private clearDefault({ object, present, track }: Looked): Attempt {
    const { kinds, client } = this.options;
    const kind = kinds.get(object.kind);
    if (kind === undefined) return nothing;
    const wait = 'conditions' in present.status ? 0 : this.wait(track, writerTimes.unclaimed, 'unclaimed');
    if (wait > 0) return later(wait);
    const run = async (): Promise<void> => {
      await client.request({
        method: 'PATCH',
        path: `${objectPath(kind, object.namespace, object.name)}/status`,
        contentType: 'application/merge-patch+json',
        body: { metadata: { resourceVersion: present.version }, status: { observedGeneration: null } },
      });
    };
    return { kind: 'write', run };
  }

  private withdraw(looked: Looked): Attempt {
    this.awaiting.delete(looked.key);
    return looked.present.managers.includes(this.manager) ? this.apply(looked, null, withdrawn) : nothing;
  }

  private wait(track: Track, ms: number, reason = ''): number {
    const now = this.options.clock.now();
    if (reason !== track.waitReason) track.waitingSince = null;
    track.waitReason = reason;
    track.waitingSince ??= now;
    return Math.max(0, track.waitingSince + ms - now);
  }

  /** Milliseconds to wait in case the desired conditions are transient. */
  private graceMs(track: Track, wanted: readonly Condition[], present: readonly Condition[]): number {
    const programmed = conditionOf(wanted, conditionTypes.programmed);
    const before = conditionOf(present, conditionTypes.programmed);
    if (programmed === undefined) return 0;
    if (programmed.status !== before?.status || programmed.reason !== before.reason) {
      const missing = programmed.status !== 'True' && aboutProxies.has(programmed.reason);
      const left = this.termGraceMs(missing);
      if (left > 0) return left;
    }
    const progress =
      programmed.status !== 'True' && wanted.every((each) => sameButMessage(each, conditionOf(present, each.type)));
    if (!progress && programmed.reason !== conditionReasons.pending) {
      track.waitingSince = null;
      return 0;
    }
    return this.wait(track, progress ? writerTimes.progress : pendingMs);
  }

  /** A new leader knows no proxies yet, or only its own. */
  private termGraceMs(missing = false): number {
    const { clock, fleetKnown } = this.options;
    const left = Math.max(0, this.since + writerTimes.fleet - clock.now());
    return left > 0 && (missing || !fleetKnown()) ? left : 0;
  }

  private settled(track: Track): Attempt {
    track.waitingSince = null;
    track.overwrittenSince = null;
    return nothing;
  }

  /** `wanted` keeps the same value for as long as the desired status is unchanged. */
  private apply(looked: Looked, status: Mapping | null, wanted: unknown, failed?: (error: ApiError) => void): Attempt {
    const { clock } = this.options;
    const { track } = looked;
    if (track.written === wanted) {
      // Another writer overwrote the status. Back off further each time, so that the conflict causes little load.
      track.overwrittenSince ??= clock.now();
      const wait = backOff(writerTimes.overwritten, maxOverwrittenWaitMs, track.overwritten);
      const left = track.overwrittenSince + wait - clock.now();
      if (left > 0) return later(left);
    }
    const run = async (): Promise<void> => {
      try {
        await this.send(looked, status, wanted);
      } catch (error) {
        // An API server restored from a backup has lost the version that it returned, and no watch will deliver it.
        if (error instanceof ApiError && error.status === 409) track.answer = null;
        if (error instanceof ApiError) failed?.(error);
        throw error;
      } finally {
        track.lastWriteEnded = clock.now();
      }
    };
    return { kind: 'write', run: () => this.options.observer?.writing(looked.key, run) ?? run() };
  }

  private async send(looked: Looked, status: Mapping | null, wanted: unknown): Promise<void> {
    const { key, present, track, object } = looked;
    const kind = this.options.kinds.get(object.kind);
    if (kind === undefined) return;
    const { namespace, name } = object;
    const version = present.servedVersion ?? kind.version;
    const answer = await this.options.client.request({
      method: 'PATCH',
      path: `${objectPath({ ...kind, version }, namespace, name)}/status`,
      query: { fieldManager: this.manager, force: 'true' },
      contentType: 'application/apply-patch+yaml',
      body: {
        apiVersion: `${kind.group}/${version}`,
        kind: kind.apiKind ?? kind.kind,
        metadata: { name, namespace, uid: present.uid, resourceVersion: present.version },
        ...(status === null ? {} : { status }),
      },
    });
    track.overwritten = track.written === wanted ? track.overwritten + 1 : 0;
    if (track.overwritten >= contestedAfter) this.options.contested(key, looked.status);
    Object.assign(track, { written: wanted, waitingSince: null, overwrittenSince: null });
    const { observed } = readKept(kind, readApiObject(answer));
    const seen = this.options.observed(key);
    // The watch event may have arrived before the response.
    if (observed !== null && isBefore(seen?.version ?? '', observed.version)) track.answer = observed;
  }
}

const withdrawn = Symbol('withdrawn');

function newTrack(): Track {
  return {
    waitingSince: null,
    waitReason: '',
    overwrittenSince: null,
    overwritten: 0,
    written: null,
    lastWriteEnded: Number.NEGATIVE_INFINITY,
    answer: null,
  };
}

/** Only Programmed, and Reconciling which repeats it, may differ in their message alone. */
function sameButMessage(wanted: Condition, present: Condition | undefined): boolean {
  if (present === undefined) return false;
  return sameCondition(
    wanted.type === conditionTypes.programmed || wanted.type === conditionTypes.reconciling
      ? { ...wanted, message: present.message }
      : wanted,
    present,
  );
}

function conditionOf(conditions: readonly Condition[], type: Condition['type']): Condition | undefined {
  return conditions.find((condition) => condition.type === type);
}
