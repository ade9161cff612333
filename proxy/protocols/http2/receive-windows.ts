// Flow control for the data that an HTTP/2 connection receives (RFC 9113 5.2, 6.9). A peer can send one window per round
// trip, and a reader that stops leaves one window in memory. So windows start small, and then follow the amount that their
// readers take in a round trip. "Growth" is the part of a window above its initial size.
//
// The round trip is the time until the peer acknowledges our SETTINGS. No PING is sent, because servers limit those. A peer
// that delays the acknowledgement gains no more than a distant peer gets.

import { keptBytes, memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import type { Http2Limits } from './limits.ts';

/** The flow-control state in a stream. */
export interface ReceivingStream {
  readonly id: number;
  /** Bytes that the peer may still send. */
  receiveWindow: number;
  /** Bytes that the next WINDOW_UPDATE will add. */
  unannounced: number;
  /** Null for small bodies and for peers nearby. */
  growth: WindowGrowth | null;
}

export interface WindowOwner {
  /** Stream 0 is the connection. */
  sendWindowUpdate(stream: number, increment: number): void;
  /** Monotonic milliseconds. */
  now(): number;
}

/** Below this round trip, the initial windows are fast enough. */
export const minRoundTripMs = 5;
/** A window holds the data of this many round trips, so that it stays ahead of TCP's slow start. */
const roundTripsPerWindow = 4;
/** The rate of a stream is only measured after this many bytes. */
const smallBody = 32 * 1024;
/** After this time without data, the connection's window only keeps the growth of its streams. */
const idleMs = 2000;

/** The growth of all connections of this thread, in bytes. */
export const threadGrowth = { bytes: 0 };

export class ReceiveWindows {
  /** Bytes that the peer may still send on the connection. */
  window: number;
  private readonly owner: WindowOwner;
  private readonly limits: Http2Limits;
  private readonly openedAt: number;
  /** -1 until it is known. */
  private roundTripMs = -1;
  /** Negative after the window has shrunk: credit cannot be revoked, so later updates are withheld instead. */
  private unannounced = 0;
  /** The sum over the open streams. The connection grows at least as much, so that one stream cannot fill it. */
  private streamGrowth = 0;
  /** For all streams together, which may each be too short to grow. */
  private ownGrowth: WindowGrowth | null = null;
  /** The larger of those two, and this connection's part of `threadGrowth`. */
  private growth = 0;

  /** Create it when SETTINGS is sent. */
  constructor(owner: WindowOwner, limits: Http2Limits) {
    this.owner = owner;
    this.limits = limits;
    this.window = limits.connectionWindow;
    this.openedAt = owner.now();
  }

  onSettingsAck(): void {
    if (this.roundTripMs < 0) this.roundTripMs = Math.round(this.owner.now() - this.openedAt);
  }

  /** Counts a DATA frame. Returns false if the peer has exceeded the connection window. */
  spend(bytes: number): boolean {
    this.window -= bytes;
    if (this.window < 0) return false;
    this.announce();
    return true;
  }

  /** The reader of an open stream has taken `bytes`. `expectsMore` is false once the peer has ended the stream. */
  consumed(stream: ReceivingStream, bytes: number, expectsMore: boolean): void {
    stream.unannounced += bytes;
    if (this.roundTripMs >= minRoundTripMs) this.resize(expectsMore ? stream : null, bytes);
    this.refund(bytes);
    if (!expectsMore || stream.unannounced < this.limits.streamWindow / 2) return;
    this.owner.sendWindowUpdate(stream.id, stream.unannounced);
    stream.receiveWindow += stream.unannounced;
    stream.unannounced = 0;
  }

  /** Returns bytes to the connection window only. */
  refund(bytes: number): void {
    this.unannounced += bytes;
    this.announce();
  }

  /** Frees the growth of a stream that will receive no more data. */
  release(stream: ReceivingStream): void {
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

  /** Updates are batched, unless stalled streams hold so much of the window that the others would run out. */
  private announce(): void {
    const { unannounced } = this;
    if (unannounced <= 0 || unannounced < Math.min(this.limits.connectionWindow / 2, this.window)) return;
    this.owner.sendWindowUpdate(0, unannounced);
    this.window += unannounced;
    this.unannounced = 0;
  }

  /** A connection gets at most half of what the others leave, and so does a stream within it. Latecomers can then grow too. */
  private resize(stream: ReceivingStream | null, bytes: number): void {
    const { streamWindow, connectionWindow, maxWindowGrowth } = this.limits;
    const now = this.owner.now();
    const max = Math.min(maxWindowGrowth, (maxThreadGrowth() - (threadGrowth.bytes - this.growth)) / 2);
    if (stream !== null && (stream.growth !== null || stream.unannounced >= smallBody)) {
      stream.growth ??= new WindowGrowth(streamWindow, this.roundTripMs);
      const others = this.streamGrowth - stream.growth.bytes;
      const change = stream.growth.update(bytes, now, (max - others) / 2);
      stream.unannounced += change;
      this.streamGrowth += change;
    }
    this.ownGrowth ??= new WindowGrowth(connectionWindow, this.roundTripMs);
    this.ownGrowth.update(bytes, now, max);
    this.updateGrowth();
  }

  private updateGrowth(): void {
    const change = Math.max(this.streamGrowth, this.ownGrowth?.bytes ?? 0) - this.growth;
    this.growth += change;
    this.unannounced += change;
    threadGrowth.bytes += change;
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
