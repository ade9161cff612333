// A body made of ranges of an open file, with strings between them. It reads only as fast as its receiver consumes, and
// closes the file at the end.

import { type FileHandle } from 'node:fs/promises';
import { read } from 'node:fs';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { Range } from '#proxy/protocols/exchange/ranges.ts';

export type Piece = Buffer | Range;

const maxReadBytes = 128 * 1024;

export class FileBody implements Body {
  readonly length: number;
  private readonly handle: FileHandle;
  private readonly pieces: Piece[];
  private sink: BodySink | null = null;
  private paused = false;
  private reading = false;
  private closed = false;
  /** Offset within the piece that is being read. */
  private offset = 0;
  /** A buffer that the receiver has returned for reuse. */
  private spare: Buffer | null = null;

  constructor(handle: FileHandle, pieces: readonly Piece[]) {
    this.handle = handle;
    this.pieces = [...pieces];
    this.length = pieces.reduce((sum, piece) => sum + lengthOf(piece), 0);
  }

  start(sink: BodySink): void {
    this.sink = sink;
    this.proceed();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.proceed();
  }

  cancel(): void {
    this.close();
  }

  recycle = (data: Buffer): void => {
    if (data.buffer.byteLength === maxReadBytes) this.spare = Buffer.from(data.buffer, 0, maxReadBytes);
  };

  private proceed(): void {
    const { sink, pieces } = this;
    while (sink !== null && !this.paused && !this.reading && !this.closed) {
      const [piece] = pieces;
      if (piece === undefined) {
        this.close();
        return sink.end(null);
      }
      if (!Buffer.isBuffer(piece)) {
        if (lengthOf(piece) > this.offset) return this.read(sink, piece);
        this.offset = 0;
      }
      pieces.shift();
      if (Buffer.isBuffer(piece) && piece.length > 0) sink.chunk(piece);
    }
  }

  private read(sink: BodySink, { start, end }: Range): void {
    const position = start + this.offset;
    const wanted = Math.min(maxReadBytes, end - position);
    const buffer = this.spare ?? Buffer.allocUnsafeSlow(wanted < maxReadBytes / 2 ? wanted : maxReadBytes);
    this.spare = null;
    this.reading = true;
    read(this.handle.fd, buffer, 0, Math.min(wanted, buffer.length), position, (error, count) => {
      this.reading = false;
      if (this.closed) return this.release();
      if (error !== null || count === 0) {
        this.close();
        const why = error === null ? 'it has become shorter' : error.message;
        return sink.error(new ProxyError('FilterFailed', `a file cannot be read to its end: ${why}`));
      }
      this.offset += count;
      sink.chunk(buffer.subarray(0, count));
      this.proceed();
    });
  }

  private close(): void {
    if (this.closed) return;
    this.closed = true;
    // Closing during a read could make it read another file that reuses the descriptor.
    if (!this.reading) this.release();
  }

  private release(): void {
    // Errors are ignored, because a file that was only read has no data to lose.
    this.handle.close().catch(() => undefined);
  }
}

function lengthOf(piece: Piece): number {
  return Buffer.isBuffer(piece) ? piece.length : piece.end - piece.start;
}
