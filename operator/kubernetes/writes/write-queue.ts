// A queue of API server writes, deduplicated by key. At most four requests run at a time, and none while writing is not
// allowed. The owner builds each write just before it is sent, so it includes the latest changes and a key that waits
// long is written once. Keys are `Kind/namespace/name`. Namespaces take turns, one request each, so that thousands of
// writes for one namespace do not delay another.
//
//   mark(key) ──▶ due ──may we?──▶ attempt ──▶ nothing to write · later · a request ──▶ done
//                  ▲                                               │           └─ conflict, refusal: that key backs off
//                  └───────────────────────────────────────────────┘           └─ 403, 429, 5xx, silence: its kind does,
//                                                                              │  in that namespace (write-pauses.ts)
//                                                                              └─ no connection: all of them do

import { askedDelayMs, backOffMs } from '../back-off.ts';
import { ApiError, SilentError } from '../client/client.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { contain } from '#proxy/common/process/contain.ts';
import { placeOf, WritePauses } from './write-pauses.ts';

export type Attempt =
  | { readonly kind: 'nothing' }
  /** Check again after this many milliseconds, or when the key is marked. */
  | { readonly kind: 'later'; readonly ms: number }
  | { readonly kind: 'write'; readonly run: () => Promise<void> };

export const nothing: Attempt = { kind: 'nothing' };

export interface WriteQueueOptions {
  readonly mayWrite: () => boolean;
  readonly attempt: (key: string) => Attempt;
  /** Reports a failed request that will be retried: the first of consecutive failures, and one per outage. */
  readonly failed: (key: string, error: unknown) => void;
  /** Low-priority keys (best-effort Events). They give way to the other keys of their namespace, and get half of the slots. */
  readonly givesWay: (key: string) => boolean;
  readonly clock: Clock;
  readonly random: () => number;
}

export interface WriteCounts {
  writes: number;
  /** 409 responses: our copy was stale. */
  conflicts: number;
  /** Any other refusal by the API server. */
  refused: number;
  /** 404 responses for an existing object: its kind has no status subresource. */
  missing: number;
  /** No response, 429 or 5xx. */
  failed: number;
}

interface Entry {
  state: 'due' | 'waiting' | 'running';
  /** Marked while it was running. */
  again: boolean;
  failures: number;
  /** 404 responses since it was last marked. An object that is deleted and created again gets one each time. */
  missed: number;
  cancel: (() => void) | null;
}

/** The keys of one namespace that are due, oldest first. */
interface DueKeys {
  readonly urgent: Set<string>;
  readonly lowPriority: Set<string>;
  /** The time at which the first key in `lowPriority` began to wait for the urgent keys. */
  givesWaySince: number;
}

const atOnce = 4;
/** A low-priority key gives way for at most this long, so that a namespace that is always busy still gets its Events. */
const maxGiveWayMs = 5_000;
/** Slots for kinds that are failing somewhere. Each request may take 30 s and must not block other kinds. */
const ofFailing = 2;
/** Consecutive 404s that a lagging watch can still explain. */
const maxConsecutiveNotFound = 3;

export class WriteQueue implements Disposable {
  readonly counts: WriteCounts = { writes: 0, conflicts: 0, refused: 0, missing: 0, failed: 0 };
  private readonly options: WriteQueueOptions;
  private readonly entries = new Map<string, Entry>();
  /** By namespace, in the order of their turns. */
  private readonly due = new Map<string, DueKeys>();
  private running = 0;
  private runningLast = 0;
  /** Running requests whose kind was failing somewhere when they started. */
  private runningFailing = 0;
  /** Consecutive requests that could not connect. */
  private outages = 0;
  private cancelPause: (() => void) | null = null;
  private readonly holds: WritePauses;
  private pumping = false;
  private ended = false;

  constructor(options: WriteQueueOptions) {
    this.options = options;
    this.holds = new WritePauses(options.clock);
  }

  /** The number of queued keys, bounded by the number of objects. */
  get size(): number {
    return this.entries.size;
  }

  get inFlight(): number {
    return this.running;
  }

  mark(key: string): void {
    if (this.ended) return;
    const entry = this.entries.get(key);
    if (entry !== undefined) entry.missed = 0;
    if (entry?.state === 'running') entry.again = true;
    // A key in backoff stays there, because the change is unrelated to its failure.
    else if (entry === undefined || entry.failures === 0) this.makeDue(key);
  }

  /** Retries after a conflict, once the newer version has arrived. */
  retry(key: string): void {
    const entry = this.entries.get(key);
    if (entry?.state === 'waiting') this.makeDue(key);
  }

  /** Starts as many writes as allowed. Also called when writing is allowed again. */
  pump(): void {
    // A namespace that has had its turn moves to the end of the map, where this loop meets it again.
    for (const [namespace, due] of this.due) {
      if (!this.mayBegin) return;
      const hasBegun = this.takeTurn(due);
      const isEmpty = due.urgent.size + due.lowPriority.size === 0;
      // A request that fails synchronously calls pump() again, and that call may have replaced the namespace's entry.
      if ((!hasBegun && !isEmpty) || this.due.get(namespace) !== due) continue;
      this.due.delete(namespace);
      if (!isEmpty) this.due.set(namespace, due);
    }
  }

  /** The API server is reachable again, so requests that got no response need not wait any longer. */
  resume(): void {
    this.outages = 0;
    this.holds.endPassing();
    this.cancelPause?.();
    this.cancelPause = null;
    for (const [key, { state }] of this.entries) if (state === 'waiting') this.makeDue(key);
    this.pump();
  }

  /** Drops everything that is not in flight, because another replica writes now. */
  clear(): void {
    for (const [key, entry] of this.entries) {
      entry.cancel?.();
      entry.again = false;
      if (entry.state !== 'running') this.entries.delete(key);
    }
    this.due.clear();
  }

  [Symbol.dispose](): void {
    this.ended = true;
    this.clear();
    this.cancelPause?.();
  }

  private get mayBegin(): boolean {
    return this.running < atOnce && this.cancelPause === null && !this.ended && this.options.mayWrite();
  }

  private hasRoom(key: string): boolean {
    return this.runningFailing < ofFailing || !this.holds.has(key);
  }

  private makeDue(key: string): void {
    const entry = this.entries.get(key) ?? { state: 'due', again: false, failures: 0, missed: 0, cancel: null };
    entry.cancel?.();
    entry.cancel = null;
    entry.state = 'due';
    this.entries.set(key, entry);
    const due = this.due.getOrInsertComputed(placeOf(key)[1], () => ({
      urgent: new Set<string>(),
      lowPriority: new Set<string>(),
      givesWaySince: 0,
    }));
    if (due.lowPriority.size === 0) due.givesWaySince = this.options.clock.now();
    (this.options.givesWay(key) ? due.lowPriority : due.urgent).add(key);
    if (this.pumping) return;
    this.pumping = true;
    // Batch with the other keys marked in this event loop turn.
    queueMicrotask(() => {
      this.pumping = false;
      this.pump();
    });
  }

  /** Starts one request for a namespace. Returns false if none of its keys can start one now. */
  private takeTurn(due: DueKeys): boolean {
    const now = this.options.clock.now();
    const isOverdue = now - due.givesWaySince >= maxGiveWayMs;
    if (!isOverdue && this.beginFirst(due.urgent)) return true;
    if (this.runningLast >= atOnce / 2 || !this.beginFirst(due.lowPriority))
      return isOverdue && this.beginFirst(due.urgent);
    due.givesWaySince = now;
    return true;
  }

  /** Attempts keys in their order, until one starts a request. */
  private beginFirst(keys: Set<string>): boolean {
    for (const key of keys) {
      if (!this.mayBegin) break;
      if (!this.hasRoom(key)) continue;
      keys.delete(key);
      if (this.begin(key)) return true;
    }
    return false;
  }

  /** Returns whether the key had something to write. */
  private begin(key: string): boolean {
    const entry = this.entries.get(key);
    if (entry === undefined) return false;
    const left = this.holds.left(key);
    const attempt: Attempt = left > 0 ? { kind: 'later', ms: left } : this.attempt(key);
    if (attempt.kind === 'nothing') {
      this.entries.delete(key);
    } else if (attempt.kind === 'later') {
      this.wait(key, entry, attempt.ms);
    } else {
      entry.state = 'running';
      void this.write(key, entry, attempt.run);
    }
    return attempt.kind === 'write';
  }

  /** After a bug, the object is not written until it changes again. */
  private attempt(key: string): Attempt {
    return contain<Attempt>(
      { work: 'object', object: key },
      () => this.options.attempt(key),
      () => ({ kind: 'nothing' }),
    );
  }

  private async write(key: string, entry: Entry, run: () => Promise<void>): Promise<void> {
    const last = this.options.givesWay(key) ? 1 : 0;
    const failing = this.holds.has(key) ? 1 : 0;
    this.running++;
    this.runningFailing += failing;
    this.runningLast += last;
    try {
      this.counts.writes++;
      await run();
      this.outages = 0;
      this.holds.end(key);
      entry.failures = 0;
      entry.missed = 0;
      // After a write, check the key again only if it changed meanwhile.
      if (entry.again && this.entries.get(key) === entry) {
        entry.again = false;
        this.makeDue(key);
      } else {
        this.forget(key, entry);
      }
    } catch (error) {
      this.fail(key, entry, error);
    } finally {
      this.running--;
      this.runningLast -= last;
      this.runningFailing -= failing;
      this.pump();
    }
  }

  private fail(key: string, entry: Entry, error: unknown): void {
    if (this.ended) return;
    entry.again = false;
    const { random } = this.options;
    const status = error instanceof ApiError ? error.status : 0;
    if (status === 404) {
      // The object is gone. Once the watch reports that, there is nothing to write.
      entry.failures++;
      if (++entry.missed < maxConsecutiveNotFound) return this.wait(key, entry, backOffMs(entry.failures + 4, random));
      this.counts.missing++;
      return this.hold(key, entry, error);
    }
    if (status === 403) {
      this.counts.refused++;
      return this.hold(key, entry, error);
    }
    if (status >= 400 && status < 500 && status !== 429 && status !== 408) {
      entry.failures++;
      if (status === 409) this.counts.conflicts++;
      else this.counts.refused++;
      if (status !== 409 && entry.failures === 1) this.options.failed(key, error);
      // A refusal will repeat until its cause is fixed.
      this.wait(key, entry, backOffMs(status === 409 ? entry.failures : entry.failures + 4, random));
      return;
    }
    this.counts.failed++;
    if (status !== 0 || error instanceof SilentError) {
      // The failure may be specific to this object, so it must not delay the others for long.
      entry.failures++;
      return this.hold(key, entry, error);
    }
    this.outages++;
    if (this.outages === 1) this.options.failed(key, error);
    this.makeDue(key);
    this.pause(backOffMs(this.outages, random));
  }

  private hold(key: string, entry: Entry, error: unknown): void {
    const { random } = this.options;
    const status = error instanceof ApiError ? error.status : 0;
    const refused = status === 403 || status === 404;
    const asked = askedDelayMs(error);
    const { ms, first } = this.holds.begin(key, {
      passing: !refused,
      // A refusal will repeat until its cause is fixed.
      ms: (failures) => Math.max(asked, backOffMs(refused ? failures + 4 : failures, random)),
    });
    if (first) this.options.failed(key, error);
    this.wait(key, entry, refused ? ms : Math.max(ms, backOffMs(entry.failures, random)));
  }

  /** If the key was dropped and marked again meanwhile, it has a different entry. */
  private forget(key: string, entry: Entry): void {
    if (this.entries.get(key) === entry) this.entries.delete(key);
  }

  private wait(key: string, entry: Entry, ms: number): void {
    if (this.entries.get(key) !== entry) return;
    entry.state = 'waiting';
    entry.cancel = this.options.clock.timer(ms, () => this.makeDue(key));
  }

  private pause(ms: number): void {
    this.cancelPause?.();
    this.cancelPause = this.options.clock.timer(ms, () => {
      this.cancelPause = null;
      this.pump();
    });
  }
}
