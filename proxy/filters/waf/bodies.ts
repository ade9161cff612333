// Captures the start of a request body for the firewall, by buffering it (blocking mode) or by copying it as it streams
// (detection mode). Either way, the server receives the body unchanged.

import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { holdBytes } from '#proxy/protocols/exchange/memory-budget.ts';
import { Pieces } from '#proxy/protocols/exchange/pieces.ts';

/** Buffers the body until it ends or exceeds the limit. The bytes are released when the next reader calls `start()`. */
export class HeldBody extends BodyRelay {
  private readonly chunks: Buffer[] = [];
  private readonly pieces = new Pieces();
  private readonly held = holdBytes(this.chunks, this.account);
  private readonly outcome = Promise.withResolvers<Buffer | ProxyError>();
  private room = 0;
  private isPaused = false;
  private isReleased = false;
  /** Delivers the end or error of the source, if that arrived while the bytes were still buffered. */
  private ending: (() => void) | null = null;

  read(limit: number): Promise<Buffer | ProxyError> {
    this.room = limit;
    this.source.start(this);
    return this.outcome.promise;
  }

  override chunk(data: Buffer): void {
    if (this.isReleased || this.over) return super.chunk(data);
    if (this.account?.over === true) {
      const cause = new ProxyError('Overloaded', 'client address exceeds its memory share');
      this.source.cancel(cause);
      return this.error(cause);
    }
    this.pieces.add(this.chunks, data);
    this.held.add(data.length);
    this.room -= data.length;
    if (this.room >= 0) return;
    this.source.pause();
    this.outcome.resolve(Buffer.concat(this.chunks));
  }

  override end(trailers: HeaderList | null): void {
    if (this.isReleased) return super.end(trailers);
    this.ending ??= () => super.end(trailers);
    this.outcome.resolve(Buffer.concat(this.chunks));
  }

  override error(cause: ProxyError): void {
    if (this.isReleased) return super.error(cause);
    this.ending ??= () => super.error(cause);
    this.chunks.length = 0;
    this.releaseMemory();
    this.outcome.resolve(cause);
  }

  override start(sink: BodySink): void {
    this.sink = sink;
    if (!this.isPaused) this.resume();
  }

  override pause(): void {
    this.isPaused = true;
    if (this.ending === null) super.pause();
  }

  override resume(): void {
    this.isPaused = false;
    if (this.sink === null) return;
    const data = Buffer.concat(this.chunks.splice(0));
    this.releaseMemory();
    this.isReleased = true;
    if (data.length > 0) super.chunk(data);
    if (this.ending !== null) this.ending();
    else if (!this.isPaused) super.resume();
  }

  /** Stops counting the buffer against the client's memory share. Must be called when the request is over. */
  releaseMemory(): void {
    this.held.release();
  }
}

/**
 * The limit for all copies in a thread. They do not count against clients' memory shares, because detection must refuse
 * nothing.
 */
const maxCopiedBytes = 32 * 1024 * 1024;
let copiedBytes = 0;

/** For detection: copies the bytes while they stream past, until the body ends or exceeds the limit. */
export class ObservedBody extends BodyRelay {
  private readonly outcome = Promise.withResolvers<Buffer | null>();
  /** Null if the body was not read that far, or the thread has too many copies. */
  readonly copied = this.outcome.promise;
  private readonly pieces = new Pieces();
  private readonly limit: number;
  private chunks: Buffer[] | null = [];
  private size = 0;

  constructor(source: Body, limit: number) {
    super(source);
    this.limit = limit;
  }

  override chunk(data: Buffer): void {
    if (this.chunks !== null) {
      this.pieces.add(this.chunks, data);
      this.size += data.length;
      copiedBytes += data.length;
      if (this.size > this.limit || copiedBytes > maxCopiedBytes) this.finish(this.size > this.limit);
    }
    super.chunk(data);
  }

  override end(trailers: HeaderList | null): void {
    this.finish(true);
    super.end(trailers);
  }

  /** Must also be called when the request is over. */
  finish(isUsable: boolean): void {
    if (this.chunks === null) return;
    this.outcome.resolve(isUsable ? Buffer.concat(this.chunks) : null);
    copiedBytes -= this.size;
    this.chunks = null;
  }
}
