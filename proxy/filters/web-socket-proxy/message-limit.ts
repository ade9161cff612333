// Limits the size of WebSocket messages (RFC 6455 5). Frames are counted at their start, so an oversized message is
// never forwarded beyond the limit. Both sides then get a Close frame with code 1009, each at a frame boundary of its
// own stream.
//
//   client ─▶ LimitedMessages (up) ─▶ server
//   client ◀─ LimitedMessages (down) ◀─ server

import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { type FrameHead, readFrameHead } from '#proxy/protocols/http1/websocket-head.ts';

interface Direction {
  /** Maximum message size in bytes; -1 = unlimited. */
  readonly limit: number;
  /** Frames to a server are masked (RFC 6455 5.3). */
  readonly masked: boolean;
  readonly onTooLong: () => void;
}

const empty = Buffer.alloc(0);

/** FIN and Close, with code 1009 "message too big" (RFC 6455 7.4.1). A mask of zeros changes nothing. */
const tooBig = Buffer.of(0x88, 2, 0x03, 0xf1);
const tooBigMasked = Buffer.of(0x88, 0x82, 0, 0, 0, 0, 0x03, 0xf1);

export class LimitedMessages extends BodyRelay {
  private readonly direction: Direction;
  /** An incomplete frame header. */
  private rest = empty;
  /** Remaining payload bytes of the current frame. */
  private payload = 0;
  /** Bytes of the message so far. */
  private message = 0;
  private closing = false;

  constructor(source: Body, direction: Direction) {
    super(source);
    this.direction = direction;
  }

  /** Each chunk is forwarded at most once. The source ignores the copies and Close frames, which are not its memory. */
  get recycle(): Body['recycle'] {
    return this.source.recycle;
  }

  override start(sink: BodySink): void {
    super.start(sink);
    if (this.closing) this.closeIfBetween();
  }

  override chunk(data: Buffer): void {
    if (this.over) return;
    const bytes = this.rest.length === 0 ? data : Buffer.concat([this.rest, data]);
    this.rest = empty;
    let at = 0;
    let tooLong = false;
    while (at < bytes.length) {
      if (this.payload === 0) {
        if (this.closing) break;
        const head = readFrameHead(bytes, at);
        if (head === null) {
          // A copy, because the bytes may be part of a larger read.
          this.rest = Buffer.from(bytes.subarray(at));
          break;
        }
        tooLong = this.isTooLong(head);
        if (tooLong) break;
        this.payload = head.payload;
        at += head.length;
      }
      const taken = Math.min(this.payload, bytes.length - at);
      this.payload -= taken;
      at += taken;
    }
    if (at > 0) super.chunk(at === bytes.length ? bytes : bytes.subarray(0, at));
    this.closing ||= tooLong;
    if (this.closing) this.closeIfBetween();
    if (tooLong) this.direction.onTooLong();
  }

  /** Called when the other direction has ended. Sends a Close frame after the current frame. */
  close(): void {
    if (this.over || this.closing) return;
    this.closing = true;
    this.closeIfBetween();
  }

  /** Cancels the source, because its remaining data is not needed. */
  leave(): void {
    this.source.cancel(new ProxyError('ClientAbort', 'a WebSocket message was too long'));
  }

  private closeIfBetween(): void {
    if (this.payload > 0 || this.sink === null || this.over) return;
    super.chunk(this.direction.masked ? tooBigMasked : tooBig);
    // Keep reading the source, so that the other side can close the connection cleanly.
    super.end(null);
    this.source.resume();
  }

  /** Control frames may appear between the frames of a message. */
  private isTooLong({ opcode, payload }: FrameHead): boolean {
    if (opcode >= 8) return false;
    this.message = (opcode === 0 ? this.message : 0) + payload;
    return this.direction.limit >= 0 && this.message > this.direction.limit;
  }
}
