// Splits the bytes of a connection into packets. It copies only a packet that spans chunks, never overwrites bytes
// that it has handed out, and holds no buffer while the connection is idle.

import { code, Violation } from './codes.ts';

const nothing: Buffer = Buffer.alloc(0);

export class Inbox {
  /** After `next`, the packet's first byte is `header` and its body lies from `bodyStart` to `end` in `bytes`. */
  bytes = nothing;
  header = 0;
  start = 0;
  bodyStart = 0;
  end = 0;
  #filled = 0;

  get unread(): number {
    return this.#filled - this.end;
  }

  /** The first byte of the next packet, which may be incomplete. */
  peek(): number | undefined {
    return this.unread === 0 ? undefined : this.bytes[this.end];
  }

  push(chunk: Buffer): void {
    const unread = this.unread;
    if (unread === 0) {
      this.bytes = chunk;
      this.end = 0;
      this.#filled = chunk.length;
      return;
    }
    if (this.#filled + chunk.length > this.bytes.length) {
      // Memory grows with the bytes that have arrived, not with the length that a client announces.
      const grown = Buffer.allocUnsafeSlow(2 * unread + chunk.length);
      this.bytes.copy(grown, 0, this.end, this.#filled);
      this.bytes = grown;
      this.end = 0;
      this.#filled = unread;
    }
    this.#filled += chunk.copy(this.bytes, this.#filled);
  }

  /** Moves to the next packet if it is complete. An oversized packet is rejected based on its header. */
  next(maxPacketBytes: number): boolean {
    const { bytes, end: start } = this;
    if (start === this.#filled) {
      this.clear();
      return false;
    }
    let at = start + 1;
    let length = 0;
    for (let shift = 0; ; shift += 7) {
      if (shift > 21) throw new Violation(code.malformed, 'The remaining length has more than four bytes.');
      if (at === this.#filled) return false;
      const byte = bytes[at++] ?? 0;
      length |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    const size = at - start + length;
    if (size > maxPacketBytes) {
      throw new Violation(code.packetTooLarge, `The packet has ${size} bytes. The limit is ${maxPacketBytes}.`);
    }
    if (at + length > this.#filled) return false;
    this.header = bytes[start] ?? 0;
    this.start = start;
    this.bodyStart = at;
    this.end = at + length;
    return true;
  }

  /** The following `next` finds the current packet again. */
  putBack(): void {
    this.end = this.start;
  }

  clear(): void {
    this.bytes = nothing;
    this.end = 0;
    this.#filled = 0;
  }
}
