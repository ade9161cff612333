// In-memory bodies, and a bounded reader for callers that need a whole body.

import type { Body, BodySink, RepeatableBody } from './exchange.ts';
import { ProxyError } from './error.ts';
import type { HeaderList } from './headers.ts';
import { holdBytes } from './memory-budget.ts';
import { firstPiece, Pieces } from './pieces.ts';

/** A body made of bytes in memory. Delivered all at once on start(), or on resume() when paused before. */
export class BufferBody implements RepeatableBody {
  readonly length: number;
  private readonly data: Buffer | Buffer[];
  private readonly trailers: HeaderList | null;
  private sink: BodySink | null = null;
  private paused = false;
  private done = false;

  constructor(data: Buffer | Buffer[], trailers: HeaderList | null = null) {
    this.data = data;
    this.length = Array.isArray(data) ? data.reduce((sum, part) => sum + part.length, 0) : data.length;
    this.trailers = trailers;
  }

  start(sink: BodySink): void {
    this.sink = sink;
    if (!this.paused) this.flush();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.flush();
  }

  cancel(): void {
    this.done = true;
  }

  // RepeatableBody: the bytes are always available.

  get repeatable(): boolean {
    return true;
  }

  copy(): Body {
    return new BufferBody(this.data, this.trailers);
  }

  release(): void {}

  private flush(): void {
    const sink = this.sink;
    if (sink === null || this.done) return;
    this.done = true;
    if (Array.isArray(this.data)) {
      for (const part of this.data) if (part.length > 0) sink.chunk(part);
    } else if (this.length > 0) sink.chunk(this.data);
    sink.end(this.trailers);
  }
}

/**
 * Reads a whole body of at most `limit` bytes. If the declared or counted size exceeds the limit, the body is cancelled
 * and `done` gets a PayloadTooLarge; a failed body passes on its own error. `done` is called once, possibly before this
 * returns. Returns a function that cancels the read.
 */
export function readWhole(
  body: Body,
  limit: number,
  done: (error: ProxyError | null, data: Buffer, trailers: HeaderList | null) => void,
): (cause: ProxyError) => void {
  const chunks: Buffer[] = [];
  /** Those of `chunks` that are the sender's memory. */
  const borrowed: Buffer[] = [];
  const pieces = new Pieces();
  const account = body.account ?? null;
  const held = holdBytes(chunks, account);
  let size = 0;
  let settled = false;
  const settle = (error: ProxyError | null, data: Buffer, trailers: HeaderList | null): void => {
    if (settled) return;
    settled = true;
    held.release();
    // The source keeps its sink for as long as the exchange lasts.
    chunks.length = borrowed.length = 0;
    done(error, data, trailers);
  };
  const refuse = (error: ProxyError): void => {
    body.cancel(error);
    settle(error, empty, null);
  };
  if (body.length > limit) {
    refuse(new ProxyError('PayloadTooLarge', `body is larger than ${limit} bytes`));
    return refuse;
  }
  body.start({
    chunk(data) {
      size += data.length;
      if (size > limit) {
        refuse(new ProxyError('PayloadTooLarge', `body is larger than ${limit} bytes`));
      } else if (account?.over === true) {
        refuse(new ProxyError('Overloaded', 'client address exceeds its memory share'));
      } else {
        // A peer that sends one byte at a time must not cost one object per byte.
        if (chunks.length === 0) chunks.push(firstPiece(data));
        else pieces.add(chunks, data);
        held.add(data.length);
        if (chunks.at(-1) === data) borrowed.push(data);
        else body.recycle?.(data);
      }
    },
    end(trailers) {
      if (chunks.length === 1) return settle(null, chunks[0] as Buffer, trailers);
      const whole = Buffer.concat(chunks, size);
      // Read buffers that are not returned cause frequent full garbage collections.
      for (const data of borrowed) body.recycle?.(data);
      settle(null, whole, trailers);
    },
    error(cause) {
      settle(cause, empty, null);
    },
  });
  return refuse;
}

const empty = Buffer.alloc(0);
