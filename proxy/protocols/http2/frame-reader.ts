// Splits received data into frames (RFC 9113 4.1). A frame within a single read is not copied; a frame that spans several
// reads is collected in a buffer. receiver.ts interprets the frames.

import { defaultFrameSize, frameHeaderBytes, frameType } from './frames.ts';

export const frameEvent = { more: 0, frame: 1, tooLong: 2 } as const;

export class FrameReader {
  type = 0;
  flags = 0;
  stream = 0;
  /** The payload is `data` from `start` to `end`. Empty if there is none. */
  data: Buffer;
  start = 0;
  end = 0;
  /** Where the next frame starts in the input of next(). */
  offset = 0;
  private partial: Buffer = none;
  /** Received and total size of `partial`. */
  private have = 0;
  private need = frameHeaderBytes;

  constructor() {
    this.data = none;
  }

  /** Memory for an incomplete frame: its total size. */
  get buffered(): number {
    return this.partial.length;
  }

  get inFrame(): boolean {
    return this.have > 0;
  }

  /** Stream ID of an incomplete DATA frame, or 0. */
  get dataOf(): number {
    const { partial } = this;
    return this.have >= frameHeaderBytes && partial[3] === frameType.data ? uint31(partial, 5) : 0;
  }

  /** Received part of its payload, in bytes. */
  get arrived(): number {
    return this.have - frameHeaderBytes;
  }

  /** Reads the next frame in `data` from `at` on. Returns `more` if the data is used up. */
  next(data: Buffer, at: number): number {
    if (this.have > 0) return this.fill(data, at);
    const left = data.length - at;
    if (left < frameHeaderBytes) {
      if (left > 0) this.keep(data, at, frameHeaderBytes);
      return this.exhausted(data);
    }
    const length = lengthAt(data, at);
    if (length > defaultFrameSize) return frameEvent.tooLong;
    if (left < frameHeaderBytes + length) {
      this.keep(data, at, frameHeaderBytes + length);
      return this.exhausted(data);
    }
    this.offset = at + frameHeaderBytes + length;
    return this.give(data, at, length);
  }

  private fill(data: Buffer, from: number): number {
    let at = from;
    for (;;) {
      const size = Math.min(this.need - this.have, data.length - at);
      data.copy(this.partial, this.have, at, at + size);
      this.have += size;
      at += size;
      if (this.have < this.need) return this.exhausted(data);
      this.offset = at;
      const length = lengthAt(this.partial, 0);
      if (length > defaultFrameSize) return frameEvent.tooLong;
      if (this.need === frameHeaderBytes + length) {
        const { partial } = this;
        this.have = 0;
        this.partial = none;
        return this.give(partial, 0, length);
      }
      const whole = Buffer.allocUnsafeSlow(frameHeaderBytes + length);
      this.partial.copy(whole, 0, 0, frameHeaderBytes);
      this.partial = whole;
      this.need = whole.length;
    }
  }

  private keep(data: Buffer, at: number, need: number): void {
    // A separate allocation, because a slice of Node's shared pool would keep the whole pool in memory.
    this.partial = Buffer.allocUnsafeSlow(need);
    this.need = need;
    this.have = data.copy(this.partial, 0, at);
  }

  private exhausted(data: Buffer): number {
    this.offset = data.length;
    // Releases the last read while the connection waits.
    this.data = none;
    return frameEvent.more;
  }

  private give(data: Buffer, at: number, length: number): number {
    this.data = data;
    this.type = data[at + 3] as number;
    this.flags = data[at + 4] as number;
    this.stream = uint31(data, at + 5);
    this.start = at + frameHeaderBytes;
    this.end = this.start + length;
    return frameEvent.frame;
  }
}

const none: Buffer = Buffer.alloc(0);

function lengthAt(data: Buffer, at: number): number {
  return ((data[at] as number) << 16) | ((data[at + 1] as number) << 8) | (data[at + 2] as number);
}

/** A 31-bit integer, without the reserved bit. */
export function uint31(data: Buffer, at: number): number {
  const high = (data[at] as number) & 0x7f;
  return (high << 24) | ((data[at + 1] as number) << 16) | ((data[at + 2] as number) << 8) | (data[at + 3] as number);
}

export function uint32(data: Buffer, at: number): number {
  return (uint31(data, at) | ((data[at] as number) << 24)) >>> 0;
}
