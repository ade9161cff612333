// WebSocket frames (RFC 6455 5) as MQTT uses them: binary data only, whose frame boundaries mean nothing (MQTT 5.0, 6.0).
// Data is therefore passed on as it arrives, and a frame of any length needs no buffer.

import { readFrameHead } from '#proxy/protocols/http1/websocket-head.ts';

export const opcodes = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
export const closeCodes = { normal: 1000, protocolError: 1002, unsupportedData: 1003 } as const;

export interface FrameSink {
  data(data: Buffer): void;
  ping(payload: Buffer): void;
  /** The client has closed the WebSocket or violated the protocol. No further calls follow. */
  close(code: number): void;
}

const empty = Buffer.alloc(0);
const maxDataFrameBytes = 2 ** 48 - 1;
const maxControlFrameBytes = 125;

/** A whole frame from the server, which does not mask. */
export function frameOf(opcode: number, parts: readonly Buffer[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = Buffer.alloc(length < 126 ? 2 : length < 65_536 ? 4 : 10);
  head[0] = 0x80 | opcode;
  head[1] = head.length === 2 ? length : head.length === 4 ? 126 : 127;
  if (head.length === 4) head.writeUInt16BE(length, 2);
  if (head.length === 10) head.writeUIntBE(length, 4, 6);
  return Buffer.concat([head, ...parts]);
}

export class FrameReader {
  private readonly sink: FrameSink;
  /** An incomplete head, or an incomplete control frame. */
  private held: Buffer = empty;
  private readonly mask = Buffer.alloc(4);
  /** Bytes of the current data frame that were read, and that are still to come. */
  private offset = 0;
  private left = 0;
  private inMessage = false;
  private closed = false;

  constructor(sink: FrameSink) {
    this.sink = sink;
  }

  read(chunk: Buffer): void {
    let data = this.held.length === 0 ? chunk : Buffer.concat([this.held, chunk]);
    while (data.length > 0 && !this.closed) {
      const used = this.left > 0 ? this.readData(data) : this.readHead(data);
      if (used === 0) break;
      data = data.subarray(used);
    }
    this.held = data.length === 0 || this.closed ? empty : Buffer.from(data);
  }

  private readData(data: Buffer): number {
    const size = Math.min(this.left, data.length);
    const plain = this.unmasked(data.subarray(0, size));
    this.offset += size;
    this.left -= size;
    this.sink.data(plain);
    return size;
  }

  /** Returns the number of bytes used; 0 if more are needed. */
  private readHead(data: Buffer): number {
    if (data.length < 2) return 0;
    const first = data.readUInt8(0);
    const second = data.readUInt8(1);
    if ((first & 0x70) !== 0 || (second & 0x80) === 0) return this.close(closeCodes.protocolError);
    const head = readFrameHead(data, 0);
    if (head === null) return 0;
    const { opcode, length: size, payload: length } = head;
    if (length > maxDataFrameBytes) return this.close(closeCodes.protocolError);
    data.copy(this.mask, 0, size - 4, size);
    this.offset = 0;
    const isLast = first >= 0x80;
    if (opcode >= opcodes.close) {
      if (!isLast || length > maxControlFrameBytes || opcode > opcodes.pong)
        return this.close(closeCodes.protocolError);
      if (opcode === opcodes.close) return this.close(closeCodes.normal);
      if (data.length < size + length) return 0;
      if (opcode === opcodes.ping) this.sink.ping(this.unmasked(data.subarray(size, size + length)));
      return size + length;
    }
    if (opcode === opcodes.text) return this.close(closeCodes.unsupportedData);
    if (opcode !== (this.inMessage ? opcodes.continuation : opcodes.binary))
      return this.close(closeCodes.protocolError);
    this.inMessage = !isLast;
    this.left = length;
    return size;
  }

  /** Copies, because the receiver of a chunk must not change it. */
  private unmasked(data: Buffer): Buffer {
    const { mask, offset } = this;
    const plain = Buffer.allocUnsafe(data.length);
    for (let at = 0; at < data.length; at++) plain[at] = (data[at] as number) ^ (mask[(offset + at) & 3] as number);
    return plain;
  }

  private close(code: number): 0 {
    this.closed = true;
    this.sink.close(code);
    return 0;
  }
}
