// The sending half of a stream. Pending frames are joined into one write, and what QUIC does not accept waits here.

import type { Stream } from '#proxy/protocols/http2/stream.ts';
import { frameType, writeVarint } from './frames.ts';
import type { QuicConnection } from './quic-connection.ts';

/** Bytes per write. Streams take turns after each. */
const writeBytes = 32 * 1024;
const dataHeadBytes = 5;

export class StreamWriter {
  /** The stream ends after the queued frames. */
  last = false;
  /** QUIC has accepted the end, or the stream was reset. */
  done = false;
  /** Waiting for the client to acknowledge data or raise its limit. */
  blocked = false;
  /** Bytes in `frames`. */
  queued = 0;
  private readonly frames: Buffer[] = [];
  private readonly quic: QuicConnection;
  private readonly id: number;

  constructor(quic: QuicConnection, id: number) {
    this.quic = quic;
    this.id = id;
  }

  add(frame: Buffer): void {
    if (this.done) return;
    this.frames.push(frame);
    this.queued += frame.length;
  }

  reset(code: number): void {
    this.quic.reset(this.id, code);
    this.forget();
  }

  /** Writes queued frames, then DATA from `body`. Returns the bytes that QUIC has accepted. */
  write(body: Stream | null): number {
    if (this.done || this.blocked) return 0;
    const { quic, frames } = this;
    const { buffer } = quic;
    let size = 0;
    for (let first = frames[0]; first !== undefined && size < writeBytes; first = frames[0]) {
      const copied = first.copy(buffer, size, 0, Math.min(first.length, writeBytes - size));
      size += copied;
      if (copied === first.length) frames.shift();
      else frames[0] = first.subarray(copied);
    }
    this.queued -= size;
    if (body !== null && frames.length === 0) {
      size = putData(buffer, size, body);
      if (body.atEnd && body.lastFields === null) this.last = true;
    }
    const ends = this.last && frames.length === 0;
    if (size === 0 && !ends) return 0;
    const accepted = quic.write(this.id, size, ends);
    if (accepted < 0 || (accepted === size && ends)) {
      this.forget();
    } else if (accepted < size) {
      frames.unshift(Buffer.from(quic.buffer.subarray(accepted, size)));
      this.queued += size - accepted;
      this.blocked = true;
    }
    return accepted;
  }

  private forget(): void {
    this.done = true;
    this.frames.length = 0;
    this.queued = 0;
  }
}

/** Writes a DATA frame with queued bytes of `body`. Returns the position after the frame. */
function putData(to: Buffer, start: number, body: Stream): number {
  const length = Math.min(body.queued, writeBytes - start - dataHeadBytes);
  if (length <= 0) return start;
  to[start] = frameType.data;
  let at = writeVarint(to, start + 1, length);
  for (const end = at + length; at < end;) {
    const copied = body.peek(end - at).copy(to, at);
    at += copied;
    const used = body.take(copied);
    if (used !== null) body.lender?.recycle?.(used);
  }
  body.count(0, at - start);
  return at;
}
