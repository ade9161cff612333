// The framing of HTTP/3 (RFC 9114 7): its numbers, and a reader for the frames of one stream.

import { Pieces } from '#proxy/protocols/exchange/pieces.ts';

export const frameType = {
  data: 0,
  headers: 1,
  cancelPush: 3,
  settings: 4,
  pushPromise: 5,
  goaway: 7,
  maxPushId: 13,
} as const;

/** Whether RFC 9114 defines or reserves the type. All others are ignored. */
export function isKnownFrame(type: number): boolean {
  return type <= 9 || type === frameType.maxPushId;
}

/** RFC 9114 8.1, RFC 9204 6. */
export const errorCode = {
  noError: 0x100,
  generalProtocolError: 0x101,
  internalError: 0x102,
  streamCreationError: 0x103,
  closedCriticalStream: 0x104,
  frameUnexpected: 0x105,
  frameError: 0x106,
  excessiveLoad: 0x107,
  idError: 0x108,
  settingsError: 0x109,
  missingSettings: 0x10a,
  requestRejected: 0x10b,
  requestCancelled: 0x10c,
  requestIncomplete: 0x10d,
  messageError: 0x10e,
  decompressionFailed: 0x200,
  encoderStreamError: 0x201,
  decoderStreamError: 0x202,
} as const;

/** A fault of the client that ends the connection. */
export class ConnectionError extends Error {
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }
}

/** The position after the integer that begins at `at` (RFC 9000 16). It may lie beyond the data. */
export function varintEnd(data: Buffer, at: number): number {
  return at + (1 << ((data[at] ?? 0) >>> 6));
}

/** Numbers above 2^53 lose precision, but stay above every limit. */
export function readVarint(data: Buffer, at: number): number {
  const end = varintEnd(data, at);
  let value = (data[at] as number) & 0x3f;
  for (let i = at + 1; i < end; i++) value = value * 256 + (data[i] as number);
  return value;
}

/** Returns the position after the integer. */
export function writeVarint(to: Buffer, at: number, value: number): number {
  if (value < 0x40) return to.writeUInt8(value, at);
  if (value < 0x4000) return to.writeUInt16BE(0x4000 + value, at);
  if (value < 0x4000_0000) return to.writeUInt32BE(0x8000_0000 + value, at);
  return to.writeBigUInt64BE((3n << 62n) + BigInt(value), at);
}

export function varints(...values: readonly number[]): Buffer {
  const data = Buffer.alloc(values.length * 8);
  return data.subarray(
    0,
    values.reduce((at, value) => writeVarint(data, at, value), 0),
  );
}

export interface FrameSink {
  /** True if the sink wants no further frames. */
  readonly readDone: boolean;
  /** Returns how to pass on the payload. */
  onFrame(type: number, length: number): 'whole' | 'pieces' | 'skip';
  onPayload(type: number, data: Buffer): void;
}

export class FrameReader {
  /** Bytes of an incomplete payload. */
  buffered = 0;
  private readonly sink: FrameSink;
  /** The bytes of a frame header that has not arrived completely. */
  private partialHead: Buffer | null = null;
  private type = 0;
  private mode: ReturnType<FrameSink['onFrame']> = 'skip';
  private left = 0;
  private parts: { readonly list: Buffer[]; readonly pieces: Pieces } | null = null;

  constructor(sink: FrameSink) {
    this.sink = sink;
  }

  get isInFrame(): boolean {
    return this.left > 0 || this.partialHead !== null;
  }

  read(received: Buffer): void {
    const data = this.partialHead === null ? received : Buffer.concat([this.partialHead, received]);
    this.partialHead = null;
    for (let at = 0; at < data.length && !this.sink.readDone;) {
      if (this.left === 0) {
        const lengthAt = varintEnd(data, at);
        const end = varintEnd(data, lengthAt);
        if (end > data.length) {
          this.partialHead = Buffer.from(data.subarray(at));
          return;
        }
        this.type = readVarint(data, at);
        this.left = readVarint(data, lengthAt);
        this.mode = this.sink.onFrame(this.type, this.left);
        at = end;
      }
      const size = Math.min(this.left, data.length - at);
      this.left -= size;
      if (this.mode === 'whole') this.collect(data.subarray(at, at + size));
      else if (this.mode === 'pieces' && size > 0) this.sink.onPayload(this.type, data.subarray(at, at + size));
      at += size;
    }
  }

  private collect(piece: Buffer): void {
    if (this.left === 0 && this.parts === null) return this.sink.onPayload(this.type, piece);
    const { list, pieces } = (this.parts ??= { list: [], pieces: new Pieces() });
    if (piece.length > 0) pieces.add(list, piece);
    this.buffered += piece.length;
    if (this.left > 0) return;
    this.parts = null;
    this.buffered = 0;
    this.sink.onPayload(this.type, Buffer.concat(list));
  }
}
