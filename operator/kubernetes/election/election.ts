// Decides which replica writes: leader election with a Lease, following the rules of Kubernetes' own client
// (client-go), so that it behaves like the controllers that administrators already know.
//
//   candidate ──nobody holds it, its holder's Pod has ended, or nothing was renewed for 15 s──▶ leader ──10 s without a renewal──▶ candidate
//             looks every 2 … 4.4 s, and when it runs out             renews every 2 s
//             and more often just after the leader has ended its stream
//
// The Lease's timestamps are never compared with our clock. What counts is how long we have observed it unchanged, on
// the monotonic clock. A leader counts from the start of its last successful renewal, so its ten seconds end before
// another replica's fifteen. mayWrite() reads the clock directly, so it is correct even if the process was suspended
// and has not run a timer since.

import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { contain, endThread } from '#proxy/common/process/contain.ts';
import { pauseUntilBack } from '../back-off.ts';
import { ApiError, SilentError, type ApiClient } from '../client/client.ts';
import type { Leadership } from './leadership.ts';
import { Lease, type LeasePlace, type LeaseRecord, type StoredLease } from './lease.ts';
import { troubleOf, type Trouble } from '../watch/trouble.ts';

export interface ElectionOptions {
  readonly client: Pick<ApiClient, 'request' | 'reach'>;
  readonly place: LeasePlace;
  readonly identity: string;
  /** This process's Pod; `` = unknown. */
  readonly pod?: string;
  /** Whether a holder's Pod has terminated, so that the Lease is no longer being renewed. */
  readonly hasEnded?: (pod: string, holder: string, signal: AbortSignal) => Promise<boolean>;
  /** The trouble that this replica notes on the Lease while it leads; `` = none. */
  readonly trouble?: () => string;
  readonly clock: Clock;
  /** Milliseconds since 1970, for human readers only. */
  readonly wallClock: () => number;
  readonly random: () => number;
  readonly log: Log;
  readonly times?: ElectionTimes;
}

/** Milliseconds. */
export interface ElectionTimes {
  readonly lease: number;
  readonly renew: number;
  readonly retry: number;
}

/** client-go's timings, as used by kube-controller-manager. */
const electionTimes: ElectionTimes = { lease: 15_000, renew: 10_000, retry: 2_000 };
const jitter = 1.2;
/** Caps a Lease's duration at this multiple of ours. A much longer one must have been written by hand. */
const maxLeaseFactor = 4;
const releaseMs = 2_000;
/** The interval of a candidate that expects the Lease to be released. */
const handoverRetryMs = 200;
/** Consecutive attempts without a response, while other requests succeed, before that is logged. */
const enough = 3;

export interface Election extends Leadership, AsyncDisposable {
  /** Aborted when this term ends; already aborted while another replica leads. */
  readonly term: AbortSignal;
  /** Identity of the last observed holder; `` = none. */
  readonly holder: string;
  /** Whether this replica has seen a renewal of the Lease that has not expired yet. */
  readonly isHeld: boolean;
  /** Identity of the previous holder. */
  readonly former: string;
  /** The Lease's uid; `` = not seen yet. It is the same for all replicas and unique to the cluster. */
  readonly uid: string;
  readonly counts: Readonly<ElectionCounts>;
  /** Calls `listener` when the holder changes. Returns an unsubscribe function. */
  onHolder(listener: (holder: string) => void): () => void;
  /** Releases the Lease and stays out for one lease duration. Reacquires it if no other replica has. */
  resign(): void;
  /**
   * Call when the leader seems to be shutting down. For the time that a release can take, this candidate then looks at the
   * Lease more often, because cron triggers miss the times in which no replica leads.
   */
  expectHandover(): void;
  /** Resolves after the first attempt to read the Lease, successful or not. */
  readonly looked: Promise<void>;
}

interface ElectionCounts {
  won: number;
  lost: number;
  renewals: number;
  failures: number;
}

export function joinElection(options: ElectionOptions): Election {
  return new LeaseElection(options);
}

class LeaseElection implements Election {
  leading = false;
  holder = '';
  former = '';
  uid = '';
  readonly counts: ElectionCounts = { won: 0, lost: 0, renewals: 0, failures: 0 };
  readonly looked: Promise<void>;
  private readonly options: ElectionOptions;
  private readonly times: ElectionTimes;
  private readonly lease: Lease;
  private readonly ended = new AbortController();
  private readonly running: Promise<void>;
  private readonly changes = new Set<(leading: boolean) => void>();
  private readonly holders = new Set<(holder: string) => void>();
  private readonly firstLook = Promise.withResolvers<void>();
  private termOver = AbortSignal.abort();
  private endTerm: AbortController | null = null;
  private cancelDeadline: () => void = () => undefined;
  /** The cached Lease; null when it may be stale. */
  private stored: StoredLease | null = null;
  private seen: LeaseRecord | null = null;
  /** When we last saw the record change. */
  private observedAt = 0;
  /** When the last successful renewal started. */
  private renewedAt = Number.NEGATIVE_INFINITY;
  /** The holder whose Pod was last checked. */
  private askedAbout = '';
  /** Until this time, the Lease is left to other replicas. */
  private resignedUntil = Number.NEGATIVE_INFINITY;
  private handoverUntil = Number.NEGATIVE_INFINITY;
  /** Ends the pause between two attempts. */
  private wake = new AbortController();
  private reportedTrouble = '';
  /** Consecutive attempts without a response while other requests got one. */
  private unanswered = 0;

  constructor(options: ElectionOptions) {
    this.options = options;
    this.times = options.times ?? electionTimes;
    this.lease = new Lease(options.client, options.place);
    this.looked = this.firstLook.promise;
    this.running = this.run().catch(endThread);
  }

  get term(): AbortSignal {
    return this.termOver;
  }

  get isHeld(): boolean {
    return this.holder !== '' && this.options.clock.now() < this.runsOutAt;
  }

  mayWrite(): boolean {
    return this.leading && this.options.clock.now() < this.renewedAt + this.times.renew;
  }

  onChange(listener: (leading: boolean) => void): () => void {
    this.changes.add(listener);
    return () => this.changes.delete(listener);
  }

  onHolder(listener: (holder: string) => void): () => void {
    this.holders.add(listener);
    return () => this.holders.delete(listener);
  }

  resign(): void {
    if (this.leading) this.resignedUntil = this.options.clock.now() + this.times.lease;
  }

  expectHandover(): void {
    if (this.leading) return;
    this.handoverUntil = this.options.clock.now() + releaseMs;
    this.wake.abort();
  }

  /** Releases the Lease, so that the next leader need not wait for it to expire. */
  async [Symbol.asyncDispose](): Promise<void> {
    const held = this.mayWrite() ? this.stored : null;
    this.ended.abort();
    this.wake.abort();
    await this.running;
    this.stepDown('this process is shutting down');
    if (held !== null) await this.release();
  }

  private async run(): Promise<void> {
    const { signal } = this.ended;
    const { clock, random, client } = this.options;
    while (!signal.aborted) {
      await this.attempt(signal);
      this.firstLook.resolve();
      const retryMs = clock.now() < this.handoverUntil ? handoverRetryMs : this.times.retry;
      const ms = this.leading ? this.times.retry : retryMs * (1 + jitter * random());
      // Jittered polling alone would be up to 4.4 s late, after an observation that was just as late.
      const left = this.leading ? 0 : Math.ceil(this.runsOutAt - clock.now());
      this.wake = new AbortController();
      const waiting = { clock, random, reach: client.reach, signal: this.wake.signal };
      if (!signal.aborted) await pauseUntilBack(left > 0 ? Math.min(ms, left) : ms, waiting);
    }
    this.firstLook.resolve();
  }

  /** Reads the Lease once, and acquires or renews it if possible. Never rejects. */
  private async attempt(signal: AbortSignal): Promise<void> {
    // A later response is useless, because the next attempt is due by then.
    using limit = new Limit(this.options.clock, this.times.renew / 2);
    try {
      await this.tryHold(AbortSignal.any([signal, limit.signal]));
      this.reportTrouble('');
      this.unanswered = 0;
    } catch (error) {
      if (signal.aborted) return;
      // The cached Lease may be stale.
      if (error instanceof ApiError) this.stored = null;
      if (error instanceof ApiError && error.status === 409) return;
      this.counts.failures++;
      this.failed(error);
    }
  }

  private async tryHold(signal: AbortSignal): Promise<void> {
    const { clock, identity } = this.options;
    const begun = clock.now();
    const resigned = begun < this.resignedUntil;
    if (this.leading && resigned) {
      this.stepDown('handing over to another replica');
      return this.release();
    }
    if (this.leading && this.stored !== null && (await this.renewKnown(this.stored, begun, signal))) return;
    const current = await this.lease.read(signal);
    if (current !== null) this.observe(current);
    if (resigned) return;
    if (current === null) {
      const now = this.now();
      const record = { ...this.ours, acquired: now, renewed: now, transitions: 0 };
      return this.held(await this.lease.create(record, signal), begun);
    }
    const { record } = current;
    const mine = record.holder === identity;
    const free = record.holder === '' || clock.now() >= this.runsOutAt;
    if (!mine && !free && !(await this.isOrphaned(record, signal))) return;
    const now = this.now();
    const acquired = mine ? record.acquired : now;
    const transitions = mine ? record.transitions : record.transitions + 1;
    this.held(await this.lease.update(current, { ...this.ours, acquired, renewed: now, transitions }, signal), begun);
  }

  /** Checked when a holder is first seen, and when it has missed a renewal. */
  private async isOrphaned({ holder, pod, renewed }: LeaseRecord, signal: AbortSignal): Promise<boolean> {
    const { hasEnded, clock } = this.options;
    const { observedAt, askedAbout } = this;
    const missed = clock.now() - observedAt > this.times.retry;
    if (pod === '' || hasEnded === undefined || (askedAbout === holder && !missed)) return false;
    this.askedAbout = holder;
    const ended = await hasEnded(pod, holder, signal);
    if (ended) this.options.log.info({ pod, renewed }, 'the Pod of the former leader has ended');
    return ended;
  }

  /** A leader can renew without reading first. Returns false if another writer has changed the Lease. */
  private async renewKnown(known: StoredLease, begun: number, signal: AbortSignal): Promise<boolean> {
    try {
      this.held(await this.lease.update(known, { ...known.record, ...this.ours, renewed: this.now() }, signal), begun);
      return true;
    } catch (error) {
      if (error instanceof ApiError && error.status === 409) return false;
      throw error;
    }
  }

  /** When the last observed Lease expires, so that other replicas may acquire it. */
  private get runsOutAt(): number {
    const seconds = this.seen?.durationSeconds ?? 0;
    return this.observedAt + Math.min(seconds * 1000, maxLeaseFactor * this.times.lease);
  }

  private get ours(): Pick<LeaseRecord, 'holder' | 'pod' | 'trouble' | 'durationSeconds'> {
    const { identity, pod = '', trouble } = this.options;
    return { holder: identity, pod, trouble: trouble?.() ?? '', durationSeconds: this.times.lease / 1000 };
  }

  private held(stored: StoredLease, begun: number): void {
    this.observe(stored);
    const { clock, log, place } = this.options;
    this.renewedAt = begun;
    this.counts.renewals++;
    this.cancelDeadline();
    const left = begun + this.times.renew - clock.now();
    // The response arrived after the renewal expired, so another replica may have led meanwhile.
    if (left <= 0) return this.stepDown('the renewal took too long');
    this.cancelDeadline = clock.timer(left, () => this.stepDown('the lease could not be renewed in time'));
    if (this.leading) return;
    this.endTerm = new AbortController();
    this.termOver = this.endTerm.signal;
    this.leading = true;
    this.counts.won++;
    log.info({ lease: `${place.namespace}/${place.name}` }, 'this replica leads: it writes status and events');
    for (const listener of this.changes) contain({ work: 'feature' }, () => listener(true));
  }

  private stepDown(reason: string): void {
    this.cancelDeadline();
    if (!this.leading) return;
    this.leading = false;
    this.counts.lost++;
    this.stored = null;
    this.options.log.warn({ reason }, 'this replica no longer leads');
    this.endTerm?.abort(new Error(reason));
    for (const listener of this.changes) contain({ work: 'feature' }, () => listener(false));
  }

  private observe(stored: StoredLease): void {
    const before = this.seen;
    const { record } = stored;
    this.stored = stored;
    this.seen = record;
    this.uid = stored.uid;
    if (before === null || !sameRecord(before, record)) this.observedAt = this.options.clock.now();
    if (record.holder === this.holder) return;
    if (this.holder !== '') this.former = this.holder;
    this.holder = record.holder;
    if (record.holder !== '' && record.holder !== this.options.identity) this.resignedUntil = Number.NEGATIVE_INFINITY;
    // The Lease names another holder, which overrides our own state.
    if (this.leading && record.holder !== this.options.identity) this.stepDown('another replica holds the lease');
    for (const listener of this.holders) contain({ work: 'feature' }, () => listener(record.holder));
  }

  private async release(): Promise<void> {
    const { clock, log, identity } = this.options;
    using limit = new Limit(clock, releaseMs);
    try {
      const current = await this.lease.read(limit.signal);
      if (current === null || current.record.holder !== identity) return;
      const now = this.now();
      const nobody = { ...current.record, holder: '', durationSeconds: 1, acquired: now, renewed: now };
      await this.lease.update(current, nobody, limit.signal);
    } catch (error) {
      log.warn(
        { reason: troubleOf(error).message },
        'could not release the Lease; the next leader has to wait until it expires',
      );
    }
  }

  /** The current time in Kubernetes' MicroTime format. */
  private now(): string {
    return new Date(this.options.wallClock()).toISOString().replace('Z', '000Z');
  }

  private failed(error: unknown): void {
    // An API server outage is logged once, centrally.
    if (this.options.client.reach.state === 'away') return;
    const trouble = troubleOf(error);
    if (trouble.kind === 'unreachable' && ++this.unanswered < enough) return;
    this.reportTrouble(this.lineOf(trouble));
  }

  private lineOf({ kind, message }: Trouble): string {
    const { namespace, name } = this.options.place;
    const line = `the Lease ${namespace}/${name} cannot be acquired: ${message}`;
    if (kind !== 'forbidden') return line;
    return `${line}; grant \`get, create and update\` on leases.coordination.k8s.io in namespace ${namespace}`;
  }

  private reportTrouble(line: string): void {
    if (line === this.reportedTrouble) return;
    this.reportedTrouble = line;
    if (line !== '') this.options.log.warn({ leading: this.leading }, line);
  }
}

/** Aborts after a timeout. */
class Limit implements Disposable {
  readonly signal: AbortSignal;
  private readonly cancel: () => void;

  constructor(clock: Clock, ms: number) {
    const controller = new AbortController();
    this.signal = controller.signal;
    this.cancel = clock.timer(ms, () => controller.abort(new SilentError(ms)));
  }

  [Symbol.dispose](): void {
    this.cancel();
  }
}

function sameRecord(a: LeaseRecord, b: LeaseRecord): boolean {
  return (
    a.holder === b.holder &&
    a.renewed === b.renewed &&
    a.acquired === b.acquired &&
    a.transitions === b.transitions &&
    a.durationSeconds === b.durationSeconds
  );
}
