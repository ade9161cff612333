// Reads only the Secrets and ConfigMaps that other objects refer to. A metadata watch signals changes. Contents are
// fetched (16 at a time) while an object is referenced and dropped with the last reference. Whether a reference is
// allowed is checked elsewhere.
//
// Only a 404, a deletion or the watch's list shows that an object is absent. One that exists but cannot be fetched is
// reported as unread, after a time in which its previous content stays in effect.

import type { Clock } from '#proxy/common/process/clock.ts';
import { askedDelayMs, backOffMs, onceBack } from '../back-off.ts';
import { ApiError } from '../client/client.ts';
import type { Reach } from '../client/reach.ts';

export interface ReferencedOptions<T> {
  /** Key is `kind/namespace/name`. Rejects with ApiError 404 when there is none. */
  readonly fetch: (key: string, signal: AbortSignal) => Promise<{ version: string; value: T }>;
  /** The version according to the watch. Null = its list lacks the object; undefined = it has no list yet. */
  readonly listedVersion: (key: string) => string | null | undefined;
  /** The value to report for an object that exists in this version, but cannot be fetched. */
  readonly unread: (key: string, version: string) => T;
  readonly onChange: (key: string, value: T | null) => void;
  /** Called when a key settles: its object was reported, as read, absent or unread. */
  readonly settled: (key: string) => void;
  /** Called on the first failure for a key. The fetch is retried until it succeeds. */
  readonly failed: (key: string, error: unknown) => void;
  readonly clock: Clock;
  readonly random: () => number;
  readonly reach: Pick<Reach, 'onBack'>;
}

interface Entry<T> {
  readonly owners: Set<string>;
  /** The last reported value; null = the object does not exist. */
  value: T | null;
  /** Version of `value`; `` when there is none. */
  version: string;
  state: 'waiting' | 'fetching' | 'settled';
  /** The version that the watch reported during the fetch, or null. */
  versionDuringFetch: string | null;
  failures: number;
  /** When the object counts as unread unless a fetch succeeds. Infinite while no such time is set. */
  deadline: number;
  cancelDeadline: (() => void) | null;
  /** The wait for the object has timed out at least once, so the objects that refer to it no longer wait. */
  givenUp: boolean;
  cancelRetry: (() => void) | null;
}

const atOnce = 16;
/** Retries of objects that keep failing must leave room for the first fetches of other objects. */
const retriesAtOnce = atOnce / 2;
/** The longest pause between two fetches, unless the API server asks for more, so that closed routes soon open again. */
const maxPauseMs = 4_000;
/** Milliseconds until an object that cannot be fetched counts as unread. */
export const deadlineMs = {
  /** From the first failure, for an object without previous content. Edits that refer to the object wait this long. */
  neverRead: 3_000,
  /** From the first failure. Even a new label causes a fetch, and a busy API server must not close routes for that. */
  failing: 30_000,
  /** From the change, however long the queue is, because the change may have revoked a credential. */
  changed: 120_000,
} as const;

export class ReferencedObjects<T> implements Disposable {
  private readonly options: ReferencedOptions<T>;
  private readonly entries = new Map<string, Entry<T>>();
  private readonly byOwner = new Map<string, readonly string[]>();
  private readonly queue = new Set<string>();
  /** Failed fetches whose pause has ended. They go first, so that their deadlines do not pass in the queue. */
  private readonly retries = new Set<string>();
  private readonly ended = new AbortController();
  private readonly stop: () => void;
  /** The objects that are reported as unread, with their versions. */
  readonly unread = new Map<string, string>();
  private running = 0;
  private runningRetries = 0;
  /** The key of an entry whose first fetch was pending at the last look, or ``. */
  private lastPending = '';
  fetches = 0;

  constructor(options: ReferencedOptions<T>) {
    this.options = options;
    this.stop = onceBack(() => this.retryAll(), options);
  }

  get keys(): Iterable<string> {
    return this.entries.keys();
  }

  refer(owner: string, keys: readonly string[]): void {
    const before = this.byOwner.get(owner) ?? [];
    if (keys.length === 0) this.byOwner.delete(owner);
    else this.byOwner.set(owner, keys);
    for (const key of keys) this.add(key, owner);
    for (const key of before) if (!keys.includes(key)) this.drop(key, owner);
  }

  /** False while the first fetch of any object that `owner` refers to is pending. */
  isSettled(owner: string): boolean {
    return (this.byOwner.get(owner) ?? []).every((key) => isSettled(this.entries.get(key)));
  }

  /** Whether the reported content is still in effect although the watch has announced a newer version. */
  isOutdated(key: string): boolean {
    const { version = '', deadline = Infinity } = this.entries.get(key) ?? {};
    return version !== '' && deadline !== Infinity && this.options.listedVersion(key) !== version;
  }

  /** True when no first fetch is pending. */
  get allSettled(): boolean {
    // This is asked after each fetch. Fetches run in order, so the last pending entry stays pending longest.
    if (isSettled(this.entries.get(this.lastPending)))
      this.lastPending = [...this.entries].findLast(([, entry]) => !isSettled(entry))?.[0] ?? '';
    return this.lastPending === '';
  }

  owners(key: string): Iterable<string> {
    return this.entries.get(key)?.owners ?? [];
  }

  /** Called when the watch reports a new version, or null for a deletion. */
  changed(key: string, version: string | null): void {
    const entry = this.entries.get(key);
    if (entry === undefined) return;
    if (version === null) {
      // A new entry makes the result of a running fetch obsolete.
      const deleted = { ...entry, versionDuringFetch: null };
      this.entries.set(key, deleted);
      this.settle(key, deleted, null);
    } else if (entry.state === 'fetching') {
      entry.versionDuringFetch = version;
    } else if (version !== entry.version && entry.failures === 0) {
      this.giveUpWithin(deadlineMs.changed, key, entry);
      this.want(key, entry);
    }
  }

  [Symbol.dispose](): void {
    this.ended.abort();
    this.stop();
    for (const [key, entry] of this.entries) this.stopWaiting(key, entry);
  }

  private add(key: string, owner: string): void {
    let entry = this.entries.get(key);
    if (entry === undefined) {
      entry = {
        owners: new Set(),
        value: null,
        version: '',
        state: 'waiting',
        versionDuringFetch: null,
        failures: 0,
        deadline: Infinity,
        cancelDeadline: null,
        givenUp: false,
        cancelRetry: null,
      };
      this.entries.set(key, entry);
      this.want(key, entry);
    }
    entry.owners.add(owner);
  }

  private drop(key: string, owner: string): void {
    const entry = this.entries.get(key);
    if (entry === undefined) return;
    entry.owners.delete(owner);
    if (entry.owners.size > 0) return;
    this.stopWaiting(key, entry);
    this.entries.delete(key);
    this.unread.delete(key);
    if (entry.value !== null) this.options.onChange(key, null);
  }

  private want(key: string, entry: Entry<T>): void {
    entry.cancelRetry?.();
    entry.cancelRetry = null;
    (entry.failures === 0 ? this.queue : this.retries).add(key);
    this.next();
  }

  private next(): void {
    while (this.running < atOnce && !this.ended.signal.aborted) {
      const queue = this.retries.size > 0 && this.runningRetries < retriesAtOnce ? this.retries : this.queue;
      const [key] = queue;
      if (key === undefined) return;
      queue.delete(key);
      const entry = this.entries.get(key);
      if (entry !== undefined) void this.fetch(key, entry);
    }
  }

  private async fetch(key: string, entry: Entry<T>): Promise<void> {
    const { signal } = this.ended;
    const isRetry = entry.failures > 0;
    this.running++;
    if (isRetry) this.runningRetries++;
    this.fetches++;
    entry.state = 'fetching';
    entry.versionDuringFetch = null;
    try {
      const { version, value } = await this.options.fetch(key, signal);
      if (this.isCurrent(key, entry)) this.settle(key, entry, { version, value });
    } catch (error) {
      if (!this.isCurrent(key, entry)) return;
      if (error instanceof ApiError && error.status === 404) this.settle(key, entry, null);
      else this.retry(key, entry, error);
    } finally {
      this.running--;
      if (isRetry) this.runningRetries--;
      this.next();
    }
  }

  private settle(key: string, entry: Entry<T>, found: { version: string; value: T } | null): void {
    this.stopWaiting(key, entry);
    entry.state = 'settled';
    entry.failures = 0;
    this.unread.delete(key);
    entry.version = found?.version ?? '';
    const wasReported = entry.value !== null;
    entry.value = found?.value ?? null;
    if (found !== null || wasReported) this.options.onChange(key, entry.value);
    // The result may not include a change that happened during the fetch.
    const { versionDuringFetch } = entry;
    entry.versionDuringFetch = null;
    if (versionDuringFetch !== null) this.changed(key, versionDuringFetch);
    this.options.settled(key);
  }

  /** For a short time the previous value stays in effect, and referring objects wait. */
  private retry(key: string, entry: Entry<T>, error: unknown): void {
    const { clock, random, failed } = this.options;
    entry.state = 'waiting';
    entry.failures++;
    if (entry.failures === 1) {
      this.giveUpWithin(entry.version === '' ? deadlineMs.neverRead : deadlineMs.failing, key, entry);
      failed(key, error);
    }
    const pauseMs = Math.max(backOffMs(entry.failures, random, maxPauseMs), askedDelayMs(error));
    entry.cancelRetry = clock.timer(pauseMs, () => this.want(key, entry));
    // The watch may have listed the object, or another version of it, only after the deadline.
    if (clock.now() >= entry.deadline) this.giveUp(key, entry);
  }

  /** Sets the time at which the object counts as unread, unless the entry already has an earlier deadline. */
  private giveUpWithin(ms: number, key: string, entry: Entry<T>): void {
    const { clock } = this.options;
    if (entry.deadline <= clock.now() + ms) return;
    entry.deadline = clock.now() + ms;
    entry.cancelDeadline?.();
    entry.cancelDeadline = clock.timer(ms, () => this.giveUp(key, entry));
  }

  private stopWaiting(key: string, entry: Entry<T>): void {
    entry.cancelRetry?.();
    entry.cancelDeadline?.();
    entry.cancelRetry = entry.cancelDeadline = null;
    entry.deadline = Infinity;
    this.queue.delete(key);
    this.retries.delete(key);
  }

  /**
   * Reports the object as unread, while the retries go on. A value that is known to be outdated does not stay in effect,
   * because it may be a revoked credential.
   */
  private giveUp(key: string, entry: Entry<T>): void {
    const listed = this.options.listedVersion(key);
    if (listed === undefined) return;
    const wasSettled = isSettled(entry);
    const isNews = listed !== null && listed !== entry.version && listed !== this.unread.get(key);
    entry.givenUp = true;
    if (isNews) {
      this.unread.set(key, listed);
      entry.version = '';
      entry.value = this.options.unread(key, listed);
      this.options.onChange(key, entry.value);
    }
    if (isNews || !wasSettled) this.options.settled(key);
  }

  /** Retries the fetches that failed during an outage, without waiting for their backoff. */
  private retryAll(): void {
    for (const [key, entry] of this.entries) if (entry.cancelRetry !== null) this.want(key, entry);
  }

  private isCurrent(key: string, entry: Entry<T>): boolean {
    return !this.ended.signal.aborted && this.entries.get(key) === entry;
  }
}

function isSettled(
  entry: { readonly state: string; readonly version: string; readonly givenUp: boolean } | undefined,
): boolean {
  return entry === undefined || entry.state === 'settled' || entry.version !== '' || entry.givenUp;
}
