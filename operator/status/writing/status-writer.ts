// The leader writes the status table to the API server, as `status` and as Events. An operator that restarts with ten
// thousand programmed objects writes nothing.
//
//   status table ─▶ mark ─▶ queue ─▶ compare with what the source saw ─▶ apply          (status-attempts.ts)
//                                └─▶ findings that were not told yet   ─▶ create Event   (event-writer.ts)
//
// Other replicas keep no queue. A new leader checks every object once.

import { ApiError, SilentError, type ApiClient } from '#operator/kubernetes/client.ts';
import type { KnativeGateway } from '#operator/knative/options.ts';
import type { Leadership } from '#operator/kubernetes/leadership.ts';
import type { Observed } from '#operator/kubernetes/read-object.ts';
import type { Clock } from '#proxy/process/clock.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { ObjectStatus, StatusChange, StatusTable } from '#operator/status/status.ts';
import type { Log } from '#proxy/process/log.ts';
import type { AddressSource } from './address-source.ts';
import { BundleWatch } from './bundle-watch.ts';
import { EventWriter } from './event-writer.ts';
import type { GatewayApiOptions } from './gateway-status.ts';
import { Refusals } from './refusals.ts';
import { StatusAttempts } from './status-attempts.ts';
import { WriteQueue, type WriteCounts } from './write-queue.ts';

export interface StatusWriterOptions {
  readonly client: Pick<ApiClient, 'request'>;
  readonly leadership: Leadership;
  readonly statuses: StatusTable;
  /** The object as compile sees it. */
  readonly objectOf: (key: string) => RawObject | undefined;
  readonly source: ObservedObjects;
  readonly addresses: AddressSource;
  /** Whether another controller writes the object's status, although we serve it. */
  readonly leavesStatus?: (object: RawObject) => boolean;
  readonly className: string;
  /** Absent or null if no Knative Ingress is served. */
  readonly knative?: KnativeGateway | null;
  /** Absent if the Gateway API is not served. */
  readonly gatewayApi?: Omit<GatewayApiOptions, 'bundle'> | undefined;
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

/** What the API server has, as far as the source has seen it. */
export interface ObservedObjects {
  observed(key: string): Observed | undefined;
  onObserved(listener: (key: string) => void): () => void;
}

export class StatusWriter implements Disposable {
  readonly events: EventWriter;
  private readonly options: StatusWriterOptions;
  private readonly attempts: StatusAttempts;
  private readonly bundle: BundleWatch;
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
    const { gatewayApi } = options;
    this.bundle = new BundleWatch({ client: options.client, clock, changed: () => this.refreshClasses() });
    this.attempts = new StatusAttempts({
      ...options,
      gatewayApi: gatewayApi && { ...gatewayApi, bundle: this.bundle },
      observed: (key) => source.observed(key),
      addresses: () => addresses.addresses,
      fleetKnown: options.fleetKnown ?? (() => true),
    });
    const refusals = new Refusals(log, () => clock.now());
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
      mark: (key) => this.queue.mark(key),
      lost: (namespace) => refusals.lost(namespace),
    });
    this.stops = [
      leadership.onChange((leading) => this.led(leading)),
      source.onObserved((key) => this.seen(key)),
      addresses.onChange(() => this.refresh()),
      onBack(() => this.queue.resume()),
      gatewayApi?.ownAddresses?.onChange((key) => this.recheck(key)) ?? (() => undefined),
      () => this.bundle.stop(),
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

  /** Takes the statuses that the table computed from `change`. */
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
    if (status.gatewayApi?.kind === 'class') this.bundle.start();
    this.events.look(key, status);
    this.queue.mark(key);
  }

  private refreshClasses(): void {
    for (const [key, { gatewayApi }] of this.options.statuses.all) if (gatewayApi?.kind === 'class') this.recheck(key);
  }

  private recheck(key: string): void {
    if (this.options.leadership.leading && this.options.statuses.all.has(key)) this.queue.mark(key);
  }

  private led(leading: boolean): void {
    this.queue.clear();
    this.events.begin();
    this.attempts.begin();
    this.bundle.stop();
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
  }
}
