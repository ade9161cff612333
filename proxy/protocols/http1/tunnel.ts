// Relays data to the client after a 101, and closes tunnels gracefully. The gateway does not interpret the protocol of a
// tunnel, but it tracks the frames of WebSockets, so that it can insert a Close frame between two of them (decision 0013).
// The reply of the client reaches the server, which then closes the connection as usual. Used by server-exchange.ts.

import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { FrameFollower } from './websocket-frames.ts';

/** FIN, 1001 "going away" (RFC 6455 7.4.1), without a reason. */
export const goingAway: Buffer = Buffer.of(0x88, 2, 0x03, 0xe9);

/** Number of checks per idle timeout. */
export const looksUntilIdle = 4;

/** The client understands an inserted Close frame (`frames`), only the end of the stream (`end`), or `none`. */
export type Farewell = 'frames' | 'end' | 'none';

export class TunnelDown {
  /** The client was asked to close. Further data from the server is discarded. */
  told = false;
  /** Send the Close frame at the end of the current frame. */
  due = false;
  readonly farewell: Farewell;
  private readonly follower: FrameFollower | null;
  private readonly hasOwnTimeout: boolean;
  private moved = 0;
  private looks = 0;

  constructor(asked: string, head: ResponseHead) {
    this.hasOwnTimeout = head.hasIdleTimeout === true;
    this.farewell = farewellOf(asked, head);
    this.follower = this.farewell === 'frames' ? new FrameFollower() : null;
  }

  /** How much of the data to send to the client: all of it, or up to the position of the Close frame. */
  pass(data: Buffer): number {
    const { follower } = this;
    if (follower === null) return data.length;
    let at = 0;
    while (at < data.length) {
      at = follower.next(data, at);
      if (this.speaks) return at;
    }
    return at;
  }

  /** The Close frame may be sent now. */
  get speaks(): boolean {
    return this.due && this.follower !== null && this.follower.between && !this.follower.closing;
  }

  /** True if there is no way to ask the client to close, or the server has already sent a Close frame. */
  get speechless(): boolean {
    return this.farewell === 'none' || this.follower?.closing === true;
  }

  /** Called several times per idle timeout with the bytes so far. True if none came for the whole timeout. */
  isIdle(bytes: number): boolean {
    if (this.hasOwnTimeout) return false;
    if (bytes !== this.moved) this.looks = 0;
    this.moved = bytes;
    return ++this.looks > looksUntilIdle;
  }
}

/**
 * permessage-deflate does not change control frames (RFC 7692 6). Other extensions may, so their connections end without a
 * Close frame, which clients recognise as an abnormal closure.
 */
function farewellOf(asked: string, { headers }: ResponseHead): Farewell {
  const protocol = headers.get('upgrade') ?? asked;
  if (protocol.toLowerCase() !== 'websocket') return 'none';
  for (const [index, name] of headers.names.entries()) {
    if (name.toLowerCase() !== 'sec-websocket-extensions') continue;
    for (const extension of (headers.values[index] ?? '').split(',')) {
      const token = extension.split(';', 1)[0]?.trim().toLowerCase();
      if (token !== 'permessage-deflate' && token !== '') return 'end';
    }
  }
  return 'frames';
}
