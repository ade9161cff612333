// The sizes of the receive windows of an HTTP/2 or HTTP/3 connection. A peer can send one window per round trip, and a reader
// that stops leaves one window in memory. So windows start small, and then follow the amount that their readers take in a
// round trip. "Growth" is the part of a window above its initial size. Subclasses announce the sizes to the peer.

import { keptBytes, memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import type { Http2Limits } from './limits.ts';

export interface GrowingStream {
  readonly id: number;
  /** Null for small bodies and for peers nearby. */
  growth: WindowGrowth | null;
}

/** Below this round trip, the initial windows are fast enough. */
export const minRoundTripMs = 5;
/** A window holds the data of this many round trips, so that it stays ahead of TCP's slow start. */
const roundTripsPerWindow = 4;
/** After this time without data, the connection's window only keeps the growth of its streams. */
const idleMs = 2000;

/** The growth of all connections of this thread, in bytes. */
export const threadGrowth = { bytes: 0 };

export abstract class GrowingWindows {
  protected readonly limits: Http2Limits;
  /** -1 until it is known. */
  protected roundTripMs = -1;
  /** The sum over the open streams. The connection grows at least as much, so that one stream cannot fill it. */
  private streamGrowth = 0;
  /** For all streams together, which may each be too short to grow. */
  private ownGrowth: WindowGrowth | null = null;
  /** The larger of those two, and this connection's part of `threadGrowth`. */
  protected growth = 0;

  constructor(limits: Http2Limits) {
    this.limits = limits;
  }

  /** Frees the growth of a stream that will receive no more data. */
  release(stream: GrowingStream): void {
    if (stream.growth === null) return;
    this.streamGrowth -= stream.growth.bytes;
    stream.growth = null;
    this.updateGrowth();
  }

  sweep(now: number): void {
    if (this.ownGrowth !== null && now - this.ownGrowth.lastReadAt > idleMs) this.releaseOwnGrowth();
  }

  /** Call it when the connection closes, besides release() for each stream. */
  releaseOwnGrowth(): void {
    this.ownGrowth = null;
    this.updateGrowth();
  }

  /** The window of the connection has changed by `bytes`. */
  protected abstract onConnectionResized(bytes: number): void;

  /**
   * Counts `bytes` that a reader has taken, and returns the change of its stream's window. A connection gets at most half of
   * what the others leave, and so does a stream within it. Latecomers can then grow too.
   */
  protected resize(stream: GrowingStream | null, bytes: number, now: number): number {
    const { streamWindow, connectionWindow, maxWindowGrowth } = this.limits;
    const max = Math.min(maxWindowGrowth, (maxThreadGrowth() - (threadGrowth.bytes - this.growth)) / 2);
    let change = 0;
    if (stream !== null) {
      stream.growth ??= new WindowGrowth(streamWindow, this.roundTripMs);
      const others = this.streamGrowth - stream.growth.bytes;
      change = stream.growth.update(bytes, now, (max - others) / 2);
      this.streamGrowth += change;
    }
    this.ownGrowth ??= new WindowGrowth(connectionWindow, this.roundTripMs);
    this.ownGrowth.update(bytes, now, max);
    this.updateGrowth();
    return change;
  }

  private updateGrowth(): void {
    const change = Math.max(this.streamGrowth, this.ownGrowth?.bytes ?? 0) - this.growth;
    this.growth += change;
    threadGrowth.bytes += change;
    if (change !== 0) this.onConnectionResized(change);
  }
}

/** One client may fill all grown windows of the thread. That alone must not take it over its share, and get it refused. */
function maxThreadGrowth(): number {
  const { limit, share } = memoryBudget;
  return keptBytes() > limit / 2 ? 0 : Math.min(limit / 4, share / 2);
}

/** The growth of one window, from the bytes that were read in the current and the previous round trip. */
export class WindowGrowth {
  bytes = 0;
  lastReadAt = 0;
  private readonly initialWindow: number;
  private readonly roundTripMs: number;
  private periodStart = Number.NEGATIVE_INFINITY;
  private current = 0;
  private previous = 0;

  constructor(initialWindow: number, roundTripMs: number) {
    this.initialWindow = initialWindow;
    this.roundTripMs = roundTripMs;
  }

  /** Returns the change of `bytes`. It shrinks by at most `read`, because the rest is already granted to the peer. */
  update(read: number, now: number, max: number): number {
    const elapsed = now - this.periodStart;
    if (elapsed >= this.roundTripMs) {
      this.previous = (this.current * this.roundTripMs) / elapsed;
      this.current = 0;
      this.periodStart = now;
    }
    this.current += read;
    this.lastReadAt = now;
    const wanted = roundTripsPerWindow * Math.max(this.previous, this.current) - this.initialWindow;
    const change = Math.max(0, this.bytes - read, Math.floor(Math.min(wanted, max))) - this.bytes;
    this.bytes += change;
    return change;
  }
}
