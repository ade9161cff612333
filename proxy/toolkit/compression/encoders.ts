// Encoders that compress a body part by part. Each part is flushed, so that the client can decode it at once.
//
// A body that arrives in one part is compressed in the data thread, because a trip to Node's thread pool costs about 200 us.
// gzip always works that way and keeps no zlib state between parts. Longer brotli and zstd bodies need a stream of about 1 MB.

import type { Transform } from 'node:stream';
import zlib, { constants } from 'node:zlib';
import type { Coding } from '#proxy/common/primitives/net/negotiate.ts';

export interface EncoderOutput {
  encoded(data: Buffer): void;
  /** The encoder is ready for the next part. After the last part, all output has been delivered. */
  partDone(last: boolean): void;
  failed(error: unknown): void;
}

export interface Encoder {
  /** May call the output before it returns. Throws if the library cannot allocate its memory. */
  encode(part: Buffer, last: boolean): void;
  close(): void;
}

export function createEncoder(coding: Coding, level: number, output: EncoderOutput): Encoder {
  return coding === 'gzip' ? new GzipEncoder(level, output) : new StreamEncoder(coding, level, output);
}

/** Size of the output buffers. Text usually fits into one; zlib's default would allocate 16 KiB for every event of a stream. */
function chunkSizeFor(part: Buffer): number {
  return 512 + (part.length >> 2);
}

/** RFC 1952 2.3: deflate, no flags, no time, unknown system. */
const gzipHeader = Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255]);
/** How much of the earlier parts the next one can refer to. This is all that an idle stream holds. */
const historyBytes = 8192;
const empty = Buffer.alloc(0);

/** A flush ends a deflate block at a byte boundary, so separately compressed parts form one stream (RFC 1951 3.2.4). */
class GzipEncoder implements Encoder {
  private readonly level: number;
  private readonly output: EncoderOutput;
  private history = empty;
  private checksum = 0;
  private size = 0;

  constructor(level: number, output: EncoderOutput) {
    this.level = level;
    this.output = output;
  }

  encode(part: Buffer, last: boolean): void {
    const { level, history: dictionary } = this;
    const chunkSize = chunkSizeFor(part);
    if (last && this.size === 0) {
      this.output.encoded(zlib.gzipSync(part, { level, chunkSize }));
      this.output.partDone(true);
      return;
    }
    const finishFlush = last ? constants.Z_FINISH : constants.Z_SYNC_FLUSH;
    const blocks = zlib.deflateRawSync(part, { level, dictionary, finishFlush, chunkSize });
    const header = this.size === 0 ? gzipHeader : empty;
    if (part.length > 0) this.checksum = zlib.crc32(part, this.checksum);
    this.size += part.length;
    if (!last) this.remember(part);
    this.output.encoded(Buffer.concat([header, blocks, last ? this.trailer() : empty]));
    this.output.partDone(last);
  }

  close(): void {
    this.history = empty;
  }

  private remember(part: Buffer): void {
    const dropped = Math.max(0, this.history.length + part.length - historyBytes);
    this.history = Buffer.concat([this.history.subarray(dropped), part.subarray(-historyBytes)]);
  }

  private trailer(): Buffer {
    const trailer = Buffer.allocUnsafe(8);
    trailer.writeUInt32LE(this.checksum, 0);
    trailer.writeUInt32LE(this.size % 2 ** 32, 4);
    return trailer;
  }
}

/** 256 KiB. It bounds the memory of encoder and client; browsers refuse zstd windows over 8 MB (RFC 9659). */
const windowBits = 18;

class StreamEncoder implements Encoder {
  private readonly brotli: boolean;
  private readonly params: Record<number, number>;
  private readonly output: EncoderOutput;
  private stream: Transform | null = null;

  constructor(coding: 'br' | 'zstd', level: number, output: EncoderOutput) {
    this.brotli = coding === 'br';
    this.params = this.brotli
      ? { [constants.BROTLI_PARAM_QUALITY]: level, [constants.BROTLI_PARAM_LGWIN]: windowBits }
      : { [constants.ZSTD_c_compressionLevel]: level, [constants.ZSTD_c_windowLog]: windowBits, ...zstdTables };
    this.output = output;
  }

  encode(part: Buffer, last: boolean): void {
    const { output, params } = this;
    if (this.stream === null && last) {
      const options = { params, chunkSize: chunkSizeFor(part) };
      output.encoded(this.brotli ? zlib.brotliCompressSync(part, options) : zlib.zstdCompressSync(part, options));
      output.partDone(true);
      return;
    }
    this.stream ??= this.open();
    if (last) this.stream.end(part);
    else this.stream.write(part, () => output.partDone(false));
  }

  close(): void {
    this.stream?.destroy();
  }

  private open(): Transform {
    const { output, params } = this;
    const stream = this.brotli
      ? zlib.createBrotliCompress({ params, flush: constants.BROTLI_OPERATION_FLUSH })
      : zlib.createZstdCompress({ params, flush: constants.ZSTD_e_flush });
    return stream
      .on('data', (data: Buffer) => output.encoded(data))
      .on('end', () => output.partDone(true))
      .on('error', (error) => output.failed(error));
  }
}

/** The table sizes of level 3. Higher levels would use tables of 10 MB, which a small window does not need. */
const zstdTables = { [constants.ZSTD_c_hashLog]: 17, [constants.ZSTD_c_chainLog]: 16 };
