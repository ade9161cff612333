// A body made of parts of an open file, and of texts between them. It reads no further than its receiver takes, and closes
// the file at the end.

import { type FileHandle } from 'node:fs/promises';
import { read } from 'node:fs';
import { ProxyError } from '#proxy/exchange/error.ts';
import type { Body, BodySink } from '#proxy/exchange/exchange.ts';
import type { Range } from '#proxy/exchange/ranges.ts';

export type Piece = Buffer | Range;

const mostAtOnce = 128 * 1024;

export class FileBody implements Body {
  readonly length: number;
  private readonly handle: FileHandle;
  private readonly pieces: Piece[];
  private sink: BodySink | null = null;
  private paused = false;
  private reading = false;
  private closed = false;
  /** Of the piece that is being read. */
  private offset = 0;
  /** One that the receiver has given back. */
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
    if (data.buffer.byteLength === mostAtOnce) this.spare = Buffer.from(data.buffer, 0, mostAtOnce);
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
    const wanted = Math.min(mostAtOnce, end - position);
    const buffer = this.spare ?? Buffer.allocUnsafeSlow(wanted < mostAtOnce / 2 ? wanted : mostAtOnce);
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
    // Otherwise the read that runs could reach another file that gets the same number.
    if (!this.reading) this.release();
  }

  private release(): void {
    // There is nothing to save in a file that was only read.
    this.handle.close().catch(() => undefined);
  }
}

function lengthOf(piece: Piece): number {
  return Buffer.isBuffer(piece) ? piece.length : piece.end - piece.start;
}
