// Limits useless work that a peer can cause: streams that it opens and resets (CVE-2023-44487), errors that make us reset
// them (CVE-2025-8671), and frames without effect (CVE-2019-9512 to 9518). Each connection has two leaky buckets, which the
// connection clock drains. If one overflows, the connection is closed with ENHANCE_YOUR_CALM.

import { tickMs } from '#proxy/protocols/http/clock.ts';
import type { Http2Limits } from './limits.ts';

/**
 * Cancelling a stream of this age does not count as abuse. With 100 concurrent streams, a client can cancel at most 200 such
 * streams a second, which causes less work than its ordinary requests could.
 */
const timeoutMs = 500;

/** Whether a stream that its client cancels now is so old that the client has simply stopped waiting. */
export function isTimeout(startedAt: number | undefined): boolean {
  return startedAt !== undefined && performance.now() - startedAt >= timeoutMs;
}

/**
 * A reset frees its stream, so the limit of streams does not bound the work of a peer that may reset at any rate, as a
 * sidecar's peers may. After this many resets, the other connections of the thread get their turn.
 */
export const resetsPerTurn = 1024;

export class AbuseBudget {
  /** The receiver clears this count when it lets other connections take their turn. */
  resetsInTurn = 0;
  private readonly limits: Http2Limits;
  private resets = 0;
  private idleFrames = 0;

  constructor(limits: Http2Limits) {
    this.limits = limits;
  }

  /** Counts a reset stream. Returns false if the limit is exceeded. */
  reset(): boolean {
    this.resetsInTurn++;
    return ++this.resets <= this.limits.resetBurst;
  }

  /** Counts a frame without effect. Returns false if the limit is exceeded. */
  idle(): boolean {
    return ++this.idleFrames <= this.limits.idleFrameBurst;
  }

  /** Useful frames compensate for others: window updates, for example, belong to received data. */
  useful(frames: number): void {
    if (this.idleFrames > 0) this.idleFrames = Math.max(0, this.idleFrames - frames);
  }

  /** A complete response compensates for a reset, for peers that forward requests of many clients. */
  served(): void {
    if (this.resets > 0) this.resets = Math.max(0, this.resets - 1);
  }

  tick(): void {
    const { resetsPerSecond, idleFramesPerSecond } = this.limits;
    if (this.resets > 0) this.resets = Math.max(0, this.resets - (resetsPerSecond * tickMs) / 1000);
    if (this.idleFrames > 0) this.idleFrames = Math.max(0, this.idleFrames - (idleFramesPerSecond * tickMs) / 1000);
  }
}
