// Reads the header of one WebSocket frame (RFC 6455 5.2), without validating it.

export interface FrameHead {
  readonly opcode: number;
  /** The bytes of the header, including the mask at its end. */
  readonly length: number;
  /** The bytes that follow the header. */
  readonly payload: number;
}

/** Null if the header that begins at `at` is incomplete. */
export function readFrameHead(data: Buffer, at: number): FrameHead | null {
  const left = data.length - at;
  if (left < 2) return null;
  const second = data.readUInt8(at + 1);
  const short = second & 0x7f;
  const extended = short === 126 ? 2 : short === 127 ? 8 : 0;
  const length = 2 + extended + (second < 0x80 ? 0 : 4);
  if (left < length) return null;
  const payload =
    extended === 0
      ? short
      : extended === 2
        ? data.readUInt16BE(at + 2)
        : data.readUInt32BE(at + 2) * 2 ** 32 + data.readUInt32BE(at + 6);
  return { opcode: data.readUInt8(at) & 0x0f, length, payload };
}
