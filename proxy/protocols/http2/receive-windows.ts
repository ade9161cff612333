// Flow control for the data that an HTTP/2 connection receives (RFC 9113 5.2, 6.9). growing-windows.ts chooses the sizes.
//
// The round trip is the time until the peer acknowledges our SETTINGS. No PING is sent, because servers limit those. A peer
// that delays the acknowledgement gains no more than a distant peer gets.

import { type GrowingStream, GrowingWindows, minRoundTripMs } from './growing-windows.ts';
import type { Http2Limits } from './limits.ts';

/** The flow-control state in a stream. */
export interface ReceivingStream extends GrowingStream {
  /** Bytes that the peer may still send. */
  receiveWindow: number;
  /** Bytes that the next WINDOW_UPDATE will add. */
  unannounced: number;
}

export interface WindowOwner {
  /** Stream 0 is the connection. */
  sendWindowUpdate(stream: number, increment: number): void;
  /** Monotonic milliseconds. */
  now(): number;
}

/** The rate of a stream is only measured after this many bytes. */
const smallBody = 32 * 1024;

export class ReceiveWindows extends GrowingWindows {
  /** Bytes that the peer may still send on the connection. */
  window: number;
  private readonly owner: WindowOwner;
  private readonly openedAt: number;
  /** Negative after the window has shrunk: credit cannot be revoked, so later updates are withheld instead. */
  private unannounced = 0;

  /** Create it when SETTINGS is sent. */
  constructor(owner: WindowOwner, limits: Http2Limits) {
    super(limits);
    this.owner = owner;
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
    if (this.roundTripMs >= minRoundTripMs) {
      const mayGrow = expectsMore && (stream.growth !== null || stream.unannounced >= smallBody);
      stream.unannounced += this.resize(mayGrow ? stream : null, bytes, this.owner.now());
    }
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

  /** Updates are batched, unless stalled streams hold so much of the window that the others would run out. */
  private announce(): void {
    const { unannounced } = this;
    if (unannounced <= 0 || unannounced < Math.min(this.limits.connectionWindow / 2, this.window)) return;
    this.owner.sendWindowUpdate(0, unannounced);
    this.window += unannounced;
    this.unannounced = 0;
  }

  protected onConnectionResized(bytes: number): void {
    this.unannounced += bytes;
  }
}
