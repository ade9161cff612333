// Reads single Secrets and ConfigMaps, a few at a time, and repeats each read until it succeeds. Only a 404 shows that an
// object is absent. The caller decides what to read, and what happens while a read takes long.

import type { Clock } from '#proxy/common/process/clock.ts';
import { parseKey, type RawObject } from '#operator/resources/object.ts';
import { askedDelayMs, backOffMs, onceBack } from '../back-off.ts';
import { ApiError } from '../client/client.ts';
import type { Reach } from '../client/reach.ts';
import { NamespaceQueue } from '../namespace-queue.ts';

export interface ReadDeps {
  /** `key` is `kind/namespace/name`. The result has a `version`. Rejects with ApiError 404 if there is no such object. */
  readonly fetch: (key: string, signal: AbortSignal) => Promise<RawObject>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly reach: Pick<Reach, 'onBack'>;
}

interface ReadListener {
  /** `isOvertaken`: the object was wanted again during the read, so a newer version may exist. */
  readonly onRead: (key: string, object: RawObject | null, isOvertaken: boolean) => void;
  /** Called for the first of a series of failures. */
  readonly onFailure: (key: string, error: unknown) => void;
}

interface Read {
  readonly key: string;
  readonly namespace: string;
  failures: number;
  isOvertaken: boolean;
  cancelPause: (() => void) | null;
}

/** The longest pause between two reads, unless the API server asks for more, so that closed routes soon open again. */
const maxPauseMs = 4_000;

export class ObjectReads implements Disposable {
  private readonly deps: ReadDeps;
  private readonly listener: ReadListener;
  private readonly reads = new Map<string, Read>();
  private readonly firstAttempts = new NamespaceQueue<Read>({ total: 24, perNamespace: 16 }, (read) => this.run(read));
  /** Retries have their own places, so that they neither wait behind other reads nor keep those from starting. */
  private readonly retries = new NamespaceQueue<Read>({ total: 8, perNamespace: 6 }, (read) => this.run(read));
  private readonly ended = new AbortController();
  private readonly stop: () => void;

  constructor(deps: ReadDeps, listener: ReadListener) {
    this.deps = deps;
    this.listener = listener;
    this.stop = onceBack(() => {
      for (const read of this.reads.values()) if (read.cancelPause !== null) this.retry(read);
    }, deps);
  }

  /** Starts a read, unless one is queued, running or waiting for a retry. */
  want(key: string): void {
    const known = this.reads.get(key);
    if (known !== undefined) return void (known.isOvertaken = true);
    const read = { key, namespace: parseKey(key).namespace, failures: 0, isOvertaken: false, cancelPause: null };
    this.reads.set(key, read);
    this.firstAttempts.add(read);
  }

  /** Lets a queued read go before the others of its namespace. */
  hurry(key: string): void {
    const read = this.reads.get(key);
    if (read !== undefined) for (const queue of [this.firstAttempts, this.retries]) queue.hurry(read);
  }

  /** The result of a running read is discarded. */
  cancel(key: string): void {
    const read = this.reads.get(key);
    if (read === undefined) return;
    this.reads.delete(key);
    read.cancelPause?.();
    this.firstAttempts.delete(read);
    this.retries.delete(read);
  }

  [Symbol.dispose](): void {
    for (const key of this.reads.keys()) this.cancel(key);
    this.ended.abort();
    this.stop();
  }

  private async run(read: Read): Promise<void> {
    const { key } = read;
    let object: RawObject | null = null;
    read.isOvertaken = false;
    try {
      object = await this.deps.fetch(key, this.ended.signal);
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 404)) return this.pause(read, error);
    }
    if (this.reads.get(key) !== read) return;
    this.reads.delete(key);
    this.listener.onRead(key, object, read.isOvertaken);
  }

  private pause(read: Read, error: unknown): void {
    if (this.reads.get(read.key) !== read) return;
    const { clock, random } = this.deps;
    const pauseMs = Math.max(backOffMs(++read.failures, random, maxPauseMs), askedDelayMs(error));
    read.cancelPause = clock.timer(pauseMs, () => this.retry(read));
    if (read.failures === 1) this.listener.onFailure(read.key, error);
  }

  private retry(read: Read): void {
    read.cancelPause?.();
    read.cancelPause = null;
    this.retries.add(read);
  }
}
