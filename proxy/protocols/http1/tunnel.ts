// Relays data to the client after a 101, and closes tunnels gracefully. The gateway does not interpret the protocol of a
// tunnel, but it tracks the frames of WebSockets, so that it can insert a Close frame between two of them (decision 0013).
// The reply of the client reaches the server, which then closes the connection as usual. Used by server-exchange.ts.

import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { FrameFollower } from './websocket-frames.ts';

/** FIN, 1001 "going away" (RFC 6455 7.4.1), without a reason. */
export const closeFrame: Buffer = Buffer.of(0x88, 2, 0x03, 0xe9);

/** Number of checks per idle timeout. */
export const checksUntilIdle = 4;

/** How to ask the client to close: with a Close frame (`frames`), by ending the stream (`end`), or not at all. */
export type CloseMethod = 'frames' | 'end' | 'none';

export class TunnelToClient {
  /** The client was asked to close. Further data from the server is discarded. */
  closeSent = false;
  /** Send the Close frame at the end of the current frame. */
  closeRequested = false;
  readonly closeMethod: CloseMethod;
  private readonly follower: FrameFollower | null;
  private readonly hasOwnTimeout: boolean;
  private bytesAtLastCheck = 0;
  private idleChecks = 0;

  constructor(asked: string, head: ResponseHead) {
    this.hasOwnTimeout = head.hasIdleTimeout === true;
    this.closeMethod = closeMethodOf(asked, head);
    this.follower = this.closeMethod === 'frames' ? new FrameFollower() : null;
  }

  /** How much of the data to send to the client: all of it, or up to the position of the Close frame. */
  pass(data: Buffer): number {
    const { follower } = this;
    if (follower === null) return data.length;
    let at = 0;
    while (at < data.length) {
      at = follower.next(data, at);
      if (this.isCloseDue) return at;
    }
    return at;
  }

  /** The Close frame may be sent now. */
  get isCloseDue(): boolean {
    return this.closeRequested && this.follower !== null && this.follower.between && !this.follower.closing;
  }

  /** False if there is no way to ask the client to close, or the server has already sent a Close frame. */
  get canSendClose(): boolean {
    return this.closeMethod !== 'none' && this.follower?.closing !== true;
  }

  /** Called several times per idle timeout with the bytes so far. True if none came for the whole timeout. */
  isIdle(bytes: number): boolean {
    if (this.hasOwnTimeout) return false;
    if (bytes !== this.bytesAtLastCheck) this.idleChecks = 0;
    this.bytesAtLastCheck = bytes;
    return ++this.idleChecks > checksUntilIdle;
  }
}

/**
 * permessage-deflate does not change control frames (RFC 7692 6). Other extensions may, so their connections end without a
 * Close frame, which clients recognise as an abnormal closure.
 */
function closeMethodOf(asked: string, { headers }: ResponseHead): CloseMethod {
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
