// The bounded queue between requests and a collector. Adding never waits. One batch is in flight at a time; while the
// collector is slow or down, the queue fills, and further items are dropped and counted.
//
//   add ─▶ queue ─(full batch, or batchTimeout)─▶ encode ─▶ send ─┬─▶ sent
//            └─ full ─▶ dropped                      ▲─ back-off ─┴─▶ dropped after exportTimeout, or if it is refused

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { contain } from '#proxy/common/process/contain.ts';
import { startTimer, timeoutSignal } from '#proxy/common/process/timers.ts';
import { adviceOf } from '#proxy/common/primitives/net/outbound-errors.ts';
import type { CollectorClient } from './collector-client.ts';
import { ExportError } from './export-error.ts';

export interface BatchLimits {
  readonly maxQueueSize: number;
  readonly maxExportBatchSize: number;
  /** Milliseconds that an item waits for others. */
  readonly batchTimeout: number;
  /** Milliseconds for one batch, with its retries. */
  readonly exportTimeout: number;
}

export interface ExportParts<T> {
  readonly client: CollectorClient;
  readonly limits: BatchLimits;
  /** A batch that is larger when encoded is sent in halves. */
  readonly maxBytes?: number | undefined;
  /** Called when a batch leaves the queue. */
  readonly taken?: (batch: readonly T[]) => void;
  /** May load its library first. */
  readonly encode: (batch: T[]) => Uint8Array | Promise<Uint8Array>;
  readonly counted: (sent: number, dropped: number) => void;
  /** Called when exports start to fail, and with null when they work again. */
  readonly troubled: (error: Error | null) => void;
}

/** Some vendors and reverse proxies refuse more than a megabyte, and gRPC servers more than four. */
const usualMaxBytes = 1_000_000;
const firstWaitMs = 250;
const maxWaitMs = 5000;
const maxPauseMs = 60_000;
/** A collector counts as working after this long without a failure, which keeps the log short. */
const calmMs = 60_000;

export class ExportQueue<T> {
  private readonly parts: ExportParts<T>;
  private readonly batchSize: number;
  private readonly items: T[] = [];
  /** Ends the wait for a retry. */
  private readonly closing = new AbortController();
  /** Aborts the export that is in flight. */
  private readonly closed = new AbortController();
  private timer: NodeJS.Timeout | null = null;
  private sending: Promise<void> | null = null;
  private isTroubled = false;
  /** Exports have failed again soon after they had recovered. */
  private isFlapping = false;
  private failedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: ExportParts<T>) {
    this.parts = parts;
    this.batchSize = Math.min(parts.limits.maxExportBatchSize, parts.limits.maxQueueSize);
  }

  /** Lets a caller skip the work for an item that would be dropped. The caller then counts it. */
  get isFull(): boolean {
    return this.room <= 0;
  }

  /** How many more items the queue accepts. */
  get room(): number {
    return this.closing.signal.aborted ? 0 : this.parts.limits.maxQueueSize - this.items.length;
  }

  get isIdle(): boolean {
    return this.items.length === 0 && this.sending === null;
  }

  add(item: T): void {
    if (this.isFull) return this.parts.counted(0, 1);
    this.items.push(item);
    this.schedule();
  }

  /** Sends what is queued, without retries and for `withinMs` at most. */
  async close(withinMs: number): Promise<void> {
    const deadline = startTimer(() => this.closed.abort(), withinMs);
    this.closing.abort();
    this.schedule();
    while (this.sending !== null) await this.sending;
    clearTimeout(deadline);
    this.parts.client.close();
  }

  private schedule(): void {
    if (this.sending !== null || this.items.length === 0) return;
    if (this.items.length >= this.batchSize || this.closing.signal.aborted) this.start();
    else
      this.timer ??= startTimer(
        () => contain({ work: 'feature', feature: 'OTLP' }, () => this.start()),
        this.parts.limits.batchTimeout,
      ).unref();
  }

  private start(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
    this.sending = this.sendBatch().finally(() => {
      this.sending = null;
      this.schedule();
    });
  }

  private async sendBatch(): Promise<void> {
    if (this.closed.signal.aborted) return this.parts.counted(0, this.items.splice(0).length);
    const batch = this.items.splice(0, this.batchSize);
    this.parts.taken?.(batch);
    await this.send(batch);
  }

  private async send(batch: T[]): Promise<void> {
    const { encode, counted, maxBytes = usualMaxBytes } = this.parts;
    try {
      // The request that has filled the batch does not wait for its encoding.
      await nextTurn();
      const body = await encode(batch);
      if (body.length > maxBytes && batch.length > 1) {
        await this.send(batch.slice(0, batch.length >> 1));
        return await this.send(batch.slice(batch.length >> 1));
      }
      const rejected = Math.min(batch.length, await this.deliver(body));
      counted(batch.length - rejected, rejected);
      this.report(
        rejected === 0 ? null : new ExportError('the collector has rejected a part of a batch; see its log', null),
      );
    } catch (error) {
      counted(0, batch.length);
      this.report(error);
      // The delay that the collector asks for also applies to the next batch.
      if (error instanceof ExportError && error.retryAfter) await this.pause(Math.min(error.retryAfter, maxPauseMs));
    }
  }

  /** Ends early when the queue is closing. */
  private pause(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.closing.signal, ref: false }).catch(() => {});
  }

  private async deliver(body: Uint8Array): Promise<number> {
    const { client, limits } = this.parts;
    const end = performance.now() + limits.exportTimeout;
    const timeout = timeoutSignal(limits.exportTimeout);
    const signal = AbortSignal.any([timeout, this.closed.signal]);
    for (let backOff = firstWaitMs; ; backOff = Math.min(backOff * 2, maxWaitMs)) {
      try {
        return await client.send(body, signal);
      } catch (error) {
        if (timeout.aborted || this.closed.signal.aborted)
          throw new ExportError(`the collector did not respond${adviceOf(error)}`, null);
        const asked = error instanceof ExportError ? error.retryAfter : 0;
        const wait = Math.max(asked ?? 0, backOff * (0.8 + Math.random() * 0.4));
        if (asked === null || this.closing.signal.aborted || performance.now() + wait >= end) throw error;
        // A single failure is normal: the collector may just have closed an idle connection.
        if (backOff > firstWaitMs) this.report(error);
        await this.pause(wait);
      }
    }
  }

  private report(error: unknown): void {
    const now = performance.now();
    if (error !== null) {
      this.isFlapping ||= !this.isTroubled && now - this.failedAt < calmMs;
      this.failedAt = now;
    } else if (this.isFlapping) {
      if (now - this.failedAt < calmMs) return;
      this.isFlapping = false;
    }
    if (this.isTroubled === (error !== null)) return;
    this.isTroubled = error !== null;
    this.parts.troubled(error === null || error instanceof Error ? error : new Error('the export failed'));
  }
}
