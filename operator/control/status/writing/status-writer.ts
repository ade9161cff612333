// The leader writes the status table to the API server, as `status` and as Events. An operator that restarts with ten
// thousand programmed objects writes nothing.
//
//   status table ─▶ mark ─▶ queue ─▶ compare with what the source saw ─▶ apply          (status-attempts.ts)
//                                └─▶ findings without an Event yet     ─▶ create Event   (event-writer.ts)
//
// Other replicas keep no queue. A new leader checks every object once.

import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { contain } from '#proxy/common/process/contain.ts';
import type { ChangeObserver } from '#operator/control/loop/change-observer.ts';
import { ApiError, SilentError, type ApiClient } from '#operator/kubernetes/client/client.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import type { Observed } from '#operator/kubernetes/watch/read-object.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import type { ObjectKey, RawObject } from '#operator/resources/object.ts';
import type { ObjectStatus } from '../object-status.ts';
import type { StatusChange, StatusTable } from '../status.ts';
import type { Condition } from '../conditions.ts';
import type { AddressSource } from './address-source.ts';
import { EventWriter } from './event-writer.ts';
import type { CreateWriter, KindWriter } from './kind-writer.ts';
import { RefusalLog } from './refusals.ts';
import { RouteNeeds } from './route-needs.ts';
import { StatusAttempts } from './status-attempts.ts';
import { readConditions, presentConditions } from './status-body.ts';
import { WriteQueue, type WriteCounts } from '#operator/kubernetes/writes/write-queue.ts';

export interface StatusWriterOptions {
  readonly client: Pick<ApiClient, 'request'>;
  readonly leadership: Leadership;
  readonly statuses: StatusTable;
  /** The object as compile sees it. */
  readonly objectOf: (key: string) => RawObject | undefined;
  readonly source: ObservedObjects;
  readonly addresses: AddressSource;
  readonly kinds: Kinds;
  readonly writers: readonly CreateWriter[];
  readonly observer?: ChangeObserver | undefined;
  readonly className: string;
  /** The reporting instance named in Events. */
  readonly instance: string;
  /** Whether every replica has reported what its proxies run; refresh() is called then. Default: true. */
  readonly fleetKnown?: () => boolean;
  /** Calls `listener` when the API server is reachable again. Returns an unsubscribe function. */
  readonly onBack?: (listener: () => void) => () => void;
  /** Whether the API server is unreachable. */
  readonly away?: () => boolean;
  readonly clock: Clock;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
  readonly random: () => number;
  readonly log: Log;
}

/** The objects in the API server, as the source last saw them. */
export interface ObservedObjects {
  observed(key: string): Observed | undefined;
  onObserved(listener: (key: string) => void): () => void;
}

export class StatusWriter implements Disposable {
  readonly events: EventWriter;
  /** The number of writes that restored a status which another writer keeps overwriting. */
  contested = 0;
  private readonly options: StatusWriterOptions;
  private readonly attempts: StatusAttempts;
  /** By kind. */
  private readonly writers: ReadonlyMap<string, KindWriter>;
  private readonly needs = new RouteNeeds();
  private readonly queue: WriteQueue;
  private readonly stops: readonly (() => void)[];

  constructor(options: StatusWriterOptions) {
    this.options = options;
    const {
      leadership,
      source,
      addresses,
      clock,
      random,
      log,
      onBack = () => () => undefined,
      away = () => false,
    } = options;
    const deps = { ...options, addresses: () => addresses.addresses, recheck: (key: string) => this.recheck(key) };
    const writers = options.writers.map((create) => create(deps));
    this.writers = new Map(writers.flatMap((writer) => writer.kinds.map((kind) => [kind, writer] as const)));
    const refusals = new RefusalLog(log, () => clock.now());
    this.attempts = new StatusAttempts({
      ...options,
      writers: this.writers,
      observed: (key) => source.observed(key),
      isNeeded: (key) => this.needs.has(key),
      fleetKnown: options.fleetKnown ?? (() => true),
      contested: (key, status) => {
        this.contested++;
        refusals.contested(key, options.className);
        this.events.contested(key, status, options.className);
      },
    });
    this.queue = new WriteQueue({
      mayWrite: () => leadership.mayWrite(),
      attempt: (key) => (this.events.owns(key) ? this.events.attempt(key) : this.attempts.attempt(key)),
      // An outage, or a starting API server that forbids everything, is logged once for all components.
      failed: (key, error) => {
        if ((error instanceof ApiError || error instanceof SilentError) && !away()) refusals.refused(key, error);
      },
      givesWay: (key) => this.events.owns(key),
      clock,
      random,
    });
    this.events = new EventWriter({
      ...options,
      unreported: (status) => this.writers.get(status.object.kind)?.unreported?.(status) ?? [],
      mark: (key) => this.queue.mark(key),
      lost: (namespace) => refusals.lost(namespace),
    });
    this.stops = [
      leadership.onChange((leading) => this.led(leading)),
      source.onObserved((key) => this.seen(key)),
      addresses.onChange(() => this.refresh()),
      onBack(() => this.queue.resume()),
      () => this.resetWriters(),
    ];
  }

  get counts(): Readonly<WriteCounts> {
    return this.queue.counts;
  }

  get queued(): number {
    return this.queue.size;
  }

  get inFlight(): number {
    return this.queue.inFlight;
  }

  /** Our conditions in the API server, whichever replica wrote them. */
  stored(key: string): readonly Condition[] {
    const { source, kinds, className } = this.options;
    const kind = key.slice(0, key.indexOf('/'));
    const status = source.observed(key)?.status ?? {};
    const writer = this.writers.get(kind);
    if (writer === undefined) return presentConditions(kinds.get(kind), className, status);
    return readConditions(writer.storedConditions?.(status));
  }

  take(changed: ReadonlyMap<string, ObjectStatus | null>, { acks, delta }: StatusChange): void {
    if (!this.options.leadership.leading) return;
    for (const [key, status] of changed) {
      if (status === null) this.drop(key);
      else this.look(key, status);
    }
    const reached = acks !== undefined || delta?.upserts.some(({ unit }) => unit.kind === 'endpoints') === true;
    if (reached) for (const key of this.attempts.awaiting) this.queue.mark(key);
    if (acks !== undefined) this.events.lookAtSessions(acks);
  }

  /**
   * Reports a bad verdict with an Event on each object. `id` identifies the change, so that each change gets its own
   * Events.
   */
  badChange(objects: readonly ObjectKey[], text: string, id: string): void {
    if (this.options.leadership.leading) this.events.badChange(objects, text, id);
  }

  /** Rechecks every object, after the addresses changed or the fleet became fully known. */
  refresh(): void {
    const { leadership, statuses } = this.options;
    if (leadership.leading) for (const [key, status] of statuses.all) this.look(key, status);
  }

  [Symbol.dispose](): void {
    for (const stop of this.stops) stop();
    this.events[Symbol.dispose]();
    this.queue[Symbol.dispose]();
  }

  private look(key: string, status: ObjectStatus): void {
    contain({ work: 'object', object: key }, () => this.events.look(key, status));
    if (this.options.kinds.get(status.object.kind)?.status !== 'classes')
      for (const needed of this.needs.update(key, status.diagnostics)) this.recheck(needed);
    this.queue.mark(key);
  }

  private resetWriters(): void {
    for (const writer of new Set(this.writers.values())) writer.reset?.();
  }

  private recheck(key: string): void {
    if (this.options.leadership.leading && this.options.statuses.all.has(key)) this.queue.mark(key);
  }

  private led(leading: boolean): void {
    this.queue.clear();
    this.needs.clear();
    this.events.begin();
    this.attempts.begin();
    this.resetWriters();
    if (leading) this.refresh();
    this.queue.pump();
  }

  private seen(key: string): void {
    this.attempts.seen(key);
    this.queue.retry(key);
    this.recheck(key);
  }

  private drop(key: string): void {
    this.attempts.drop(key);
    this.events.drop(key);
    for (const unneeded of this.needs.update(key, [])) this.recheck(unneeded);
  }
}
