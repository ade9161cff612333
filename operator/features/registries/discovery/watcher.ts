// Follows the services of one registry through its driver, one session after another. A failure changes no service.
//
//   syncing ──every service reported──▶ live ──failure──▶ stale ──every service reported──▶ live
//
// If a service loses all or most of its instances, a second read must confirm that. A registry that has restarted is
// empty until its clients register again, one by one. After an outage, a service that has lost more than half of its
// instances therefore keeps them alongside the listed ones, until it has as many as before or `startMs` has passed.

import { backOff, jittered } from '#proxy/common/primitives/back-off.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type Clock, pause, systemClock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Driver, Instance, Watch } from './driver.ts';
import { type FailureReason, RegistryError } from './registry-error.ts';
import { checkInstances, mergeInstances } from './instances.ts';
import { Transport, type TransportOptions } from './transport.ts';

export interface RegistryState {
  readonly state: 'syncing' | 'live' | 'stale';
  readonly reason: FailureReason | 'Syncing' | 'Live' | 'Unused' | 'InstancesMissing' | 'InstancesUnusable';
  readonly message: string;
}

/** Milliseconds. */
export interface Timing {
  /** The first back-off. It doubles with each failure. */
  readonly firstMs: number;
  /** The maximum back-off while the registry is unreachable. Such attempts put no load on it. */
  readonly unreachableMs: number;
  /** The maximum back-off while the registry responds with errors. */
  readonly maxBackOffMs: number;
  /** The delay between a sudden loss and the read that confirms it. */
  readonly confirmMs: number;
  /** How long a registry may need after its start to list its instances again. */
  readonly startMs: number;
}

const productTiming: Timing = {
  firstMs: 100,
  unreachableMs: 4000,
  maxBackOffMs: 30_000,
  confirmMs: 250,
  startMs: 90_000,
};

export interface WatcherOptions extends Pick<TransportOptions, 'spec' | 'credentials' | 'allows' | 'tenant' | 'clock'> {
  readonly driver: Pick<Driver, 'watch' | 'read'>;
  readonly log: Log;
  /** `namespace/name`, for the log. */
  readonly name?: string;
  /** Called after changes. An empty list from the first read is not `certain`, and is reported again once it is. */
  readonly onInstances: (service: string, instances: readonly Instance[], certain: boolean) => void;
  /** Called before `onInstances`. If it returns an error, the service keeps its instances and is stale. */
  readonly refusalOf?: (service: string, instances: readonly Instance[]) => RegistryError | null;
  /** `state` or the result of `counts` may have changed. */
  readonly onChange?: () => void;
  readonly onFailure?: (reason: FailureReason) => void;
  readonly timing?: Partial<Timing> | undefined;
}

interface Known {
  /** Null until there is a certain result from the registry. */
  instances: readonly Instance[] | null;
  /** The registry has answered for this service at least once. */
  wasListed: boolean;
  dropped: number;
  /** A loss that is not confirmed yet. */
  doubt: { readonly cancel: () => void; reports: number } | null;
}

export interface Counts {
  readonly instances: number;
  /** Instances without a usable address and port, or over the limit. */
  readonly dropped: number;
  /** The services of the `dropped` instances. */
  readonly droppedFrom: readonly string[];
  readonly expired: number;
  /** Services that have been read, and have no instance. */
  readonly empty: readonly string[];
  /** See `Watch.remark`. */
  readonly remark: string;
}

interface Session {
  readonly transport: Transport;
  readonly fail: (error: unknown) => void;
  readonly listeners: (() => void)[];
  /** Services that the session has not reported yet. */
  readonly awaited: Set<string>;
  /** The session follows a failure or a move, so the registry's clients may not have registered again yet. */
  readonly mayBeStarting: boolean;
}

export class RegistryWatcher implements AsyncDisposable {
  state: RegistryState = unused;
  private readonly options: WatcherOptions;
  private readonly timing: Timing;
  private readonly clock: Clock;
  private readonly ended = new AbortController();
  private readonly known = new Map<string, Known>();
  private readonly failedServices = new Map<string, RegistryError>();
  /** The instances that services had before an outage. They are kept although the registry does not list them. */
  private readonly missing = new Map<string, readonly Instance[]>();
  /** Why each endpoint has failed since the last successful session, by its index. */
  private readonly failedEndpoints = new Map<number, RegistryError>();
  private readonly logged = new Map<string, number>();
  private wanted: ReadonlySet<string> = new Set();
  private session: Session | null = null;
  private running: Promise<void> | null = null;
  private synced = false;
  private remark = '';
  /** The last session has ended because the name of its endpoint has moved. */
  private hasMoved = false;

  constructor(options: WatcherOptions) {
    this.options = options;
    this.timing = { ...productTiming, ...options.timing };
    this.clock = options.clock ?? systemClock;
  }

  want(services: ReadonlySet<string>): void {
    this.wanted = new Set(services);
    for (const [service, known] of this.known) {
      if (services.has(service)) continue;
      known.doubt?.cancel();
      for (const each of [this.known, this.failedServices, this.missing, this.session?.awaited]) each?.delete(service);
    }
    for (const service of services) {
      if (this.known.has(service)) continue;
      this.known.set(service, { instances: null, wasListed: false, dropped: 0, doubt: null });
      this.session?.awaited.add(service);
    }
    if (services.size > 0) this.running ??= this.run();
    for (const listener of this.session?.listeners ?? []) listener();
    this.updateState();
  }

  counts(): Counts {
    const counts = { instances: 0, dropped: 0, droppedFrom: [] as string[], expired: 0, empty: [] as string[] };
    for (const [service, { instances, dropped, wasListed }] of this.known) {
      counts.instances += instances?.length ?? 0;
      counts.dropped += dropped;
      if (dropped > 0) counts.droppedFrom.push(service);
      for (const { expired } of instances ?? []) if (expired) counts.expired++;
      if (wasListed && (instances?.length ?? 0) === 0 && !this.failedServices.has(service)) counts.empty.push(service);
    }
    return { ...counts, remark: this.remark };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended.abort();
    await this.running;
  }

  private async run(): Promise<void> {
    const { signal } = this.ended;
    const { firstMs, unreachableMs, maxBackOffMs } = this.timing;
    let turn = 0;
    let attempts = 0;
    // Lets the first `want` finish.
    await Promise.resolve();
    while (!signal.aborted) {
      const begun = this.clock.now();
      const failure = await this.attend(turn);
      if (signal.aborted) return;
      // A session that works only for a moment does not end the back-off.
      if (this.failedEndpoints.size === 0 && this.clock.now() - begun >= unreachableMs) attempts = 0;
      if (failure !== null) {
        this.failedEndpoints.set(turn++ % this.options.spec.endpoints.length, failure);
        this.note(failure);
        this.updateState();
      }
      const rounds = Math.floor(attempts++ / this.options.spec.endpoints.length);
      const maxDelayMs = failure === null || failure.reason === 'Unreachable' ? unreachableMs : maxBackOffMs;
      await pause(this.clock, jittered(backOff(firstMs, maxDelayMs, rounds)), signal);
    }
  }

  /** Runs one session, and returns why it failed. */
  private async attend(turn: number): Promise<RegistryError | null> {
    const closed = new AbortController();
    const { promise: broken, resolve, reject: fail } = Promise.withResolvers<void>();
    const end = (): void => resolve();
    this.ended.signal.addEventListener('abort', end, { once: true });
    const onMoved = (): void => {
      this.hasMoved = true;
      end();
    };
    const transport = new Transport({ ...this.options, turn, signal: closed.signal, onMoved });
    const awaited = new Set(this.wanted);
    const mayBeStarting = this.failedEndpoints.size > 0 || this.hasMoved;
    const session: Session = { transport, fail, listeners: [], awaited, mayBeStarting };
    this.session = session;
    this.hasMoved = false;
    try {
      await Promise.race([broken, this.options.driver.watch(transport, this.watchOf(session))]);
      return null;
    } catch (error) {
      const failure = asFailure(transport, error);
      const isClear = this.options.spec.endpoints.length === 1 || failure.message.includes(transport.authority);
      return isClear ? failure : new RegistryError(failure.reason, `${transport.authority}: ${failure.message}`);
    } finally {
      this.session = null;
      this.ended.signal.removeEventListener('abort', end);
      closed.abort();
      for (const known of this.known.values()) {
        known.doubt?.cancel();
        known.doubt = null;
      }
    }
  }

  private watchOf(session: Session): Watch {
    const wanted = (): ReadonlySet<string> => this.wanted;
    const isCurrent = (): boolean => this.session === session && !this.ended.signal.aborted;
    return {
      get services() {
        return wanted();
      },
      onServices: (listener) => void session.listeners.push(listener),
      report: (service, instances) => {
        if (isCurrent()) this.take(session, service, instances);
      },
      fail: (service, error) => {
        if (!isCurrent() || !this.known.has(service)) return;
        session.awaited.delete(service);
        this.failService(service, asFailure(session.transport, error));
        this.updateState();
      },
      alive: () => {
        if (isCurrent()) this.updateState();
      },
      remark: (text) => {
        if (!isCurrent() || text === this.remark) return;
        this.remark = text;
        this.options.onChange?.();
      },
    };
  }

  private take(session: Session, service: string, listed: readonly Instance[]): void {
    const known = this.known.get(service);
    if (known === undefined) return;
    const isFirst = session.awaited.delete(service);
    this.failedServices.delete(service);
    const { instances, dropped } = checkInstances(listed);
    if (dropped > known.dropped && this.mayLog('dropped')) {
      const fields = { registry: this.options.name, service, instances: dropped };
      this.options.log.warn(fields, 'ignoring instances without a usable address and port, or above the limit');
    }
    if (dropped !== known.dropped || !known.wasListed) this.options.onChange?.();
    known.dropped = dropped;
    known.wasListed = true;
    const before = known.instances;
    if (isFirst && session.mayBeStarting && before !== null && instances.length * 2 < before.length) {
      this.missing.set(service, this.missing.get(service) ?? before);
    }
    const kept = this.missing.get(service);
    const enough = before === null ? 1 : (kept?.length ?? before.length / 5);
    if (instances.length >= enough) {
      this.accept(service, known, instances);
    } else {
      if (kept !== undefined) this.deliver(service, known, mergeInstances(kept, instances));
      if (known.doubt !== null) known.doubt.reports++;
      else {
        if (before === null) this.options.onInstances(service, [], false);
        const isStarting = before === null || kept !== undefined;
        this.doubt(session, service, known, isStarting ? this.timing.startMs : this.timing.confirmMs);
      }
    }
    this.updateState();
  }

  private doubt(session: Session, service: string, known: Known, ms: number): void {
    const confirm = async (): Promise<void> => {
      const { reports } = doubt;
      const { instances } = checkInstances(await this.options.driver.read(session.transport, service));
      if (known.doubt !== doubt || this.known.get(service) !== known) return;
      // A push during the read may be newer than its result.
      if (doubt.reports !== reports && instances.length > 0) return confirm();
      this.accept(service, known, instances);
      this.updateState();
    };
    const doubt = { reports: 0, cancel: this.clock.timer(ms, () => void confirm().catch(session.fail)) };
    known.doubt = doubt;
  }

  private accept(service: string, known: Known, instances: readonly Instance[]): void {
    known.doubt?.cancel();
    known.doubt = null;
    this.missing.delete(service);
    this.deliver(service, known, instances);
  }

  private deliver(service: string, known: Known, instances: readonly Instance[]): void {
    if (sameValue(known.instances, instances)) return;
    const refusal = this.options.refusalOf?.(service, instances) ?? null;
    if (refusal !== null) return this.failService(service, refusal);
    known.instances = instances;
    this.options.onInstances(service, instances, true);
  }

  private failService(service: string, { reason, message }: RegistryError): void {
    const failure = new RegistryError(reason, `service ${JSON.stringify(service)}: ${message}`);
    this.failedServices.set(service, failure);
    this.note(failure);
  }

  private updateState(): void {
    if (this.session?.awaited.size === 0 && this.wanted.size > 0) {
      this.failedEndpoints.clear();
      this.synced = true;
    }
    const state = this.currentState();
    if (sameValue(state, this.state)) return;
    const before = this.state.state;
    if (before === 'stale' && state.state === 'live' && this.mayLog('live')) {
      this.options.log.info({ registry: this.options.name }, 'registry is live again');
    }
    this.state = state;
    this.options.onChange?.();
  }

  private currentState(): RegistryState {
    if (this.wanted.size === 0) return unused;
    const failure = summaryOf(this.failedEndpoints) ?? this.failedServices.values().next().value;
    if (failure !== undefined) {
      return { state: this.synced ? 'stale' : 'syncing', reason: failure.reason, message: failure.message };
    }
    if (this.missing.size > 0) return instancesMissing;
    return this.synced ? live : syncing;
  }

  private note({ reason, message }: RegistryError): void {
    this.options.onFailure?.(reason);
    if (!this.mayLog(reason)) return;
    const fields = { registry: this.options.name, reason, detail: message };
    this.options.log.warn(fields, 'cannot read registry; keeping its last known instances');
  }

  /** Logs each kind of problem at most once a minute. */
  private mayLog(topic: string): boolean {
    const now = this.clock.now();
    if (now - (this.logged.get(topic) ?? Number.NEGATIVE_INFINITY) < 60_000) return false;
    this.logged.set(topic, now);
    return true;
  }
}

const unused: RegistryState = { state: 'syncing', reason: 'Unused', message: 'no pool names this registry' };
const syncing: RegistryState = { state: 'syncing', reason: 'Syncing', message: 'the first read has not finished' };
const live: RegistryState = { state: 'live', reason: 'Live', message: '' };
const instancesMissing: RegistryState = {
  state: 'stale',
  reason: 'InstancesMissing',
  message: 'the registry is back without instances that it had; they are kept while they may register again',
};

/**
 * Returns the same text whichever endpoint failed last, so that a long outage does not rewrite the status after each
 * attempt. An error from an endpoint that responds is more informative than one from an endpoint that is down.
 */
function summaryOf(failures: ReadonlyMap<number, RegistryError>): Pick<RegistryError, 'reason' | 'message'> | null {
  const all = [...failures].toSorted(([a], [b]) => a - b).map(([, failure]) => failure);
  const first = all.find(({ reason }) => reason !== 'Unreachable') ?? all[0];
  if (first === undefined) return null;
  return { reason: first.reason, message: first.message + (all.length > 1 ? ` (${all.length} endpoints fail)` : '') };
}

/** Other errors come from a driver that met data it cannot read. Their messages may quote that data. */
function asFailure(transport: Transport, error: unknown): RegistryError {
  const known = error instanceof Error && 'code' in error ? transport.failure(error) : error;
  if (known instanceof RegistryError) return known;
  return new RegistryError('BadResponse', 'the response has an unexpected form; check `endpoints` and `type`', {
    cause: error,
  });
}
