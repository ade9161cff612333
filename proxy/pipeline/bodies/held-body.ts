// Reads the start of a body ahead of its reader, who later gets the whole body unchanged.

import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { holdBytes } from '#proxy/protocols/exchange/memory-budget.ts';
import { firstPiece, Pieces } from '#proxy/protocols/exchange/pieces.ts';

/** Gets the whole body, or its start if that exceeds the limit, or the error. */
type OnHeld = (outcome: Buffer | ProxyError, trailers: HeaderList | null) => void;

/** Buffers the body until it ends or exceeds the limit. The bytes are released when the next reader calls `start()`. */
export class HeldBody extends BodyRelay {
  private readonly chunks: Buffer[] = [];
  private readonly pieces = new Pieces();
  private readonly held = holdBytes(this.chunks, this.account);
  private done: OnHeld | null = null;
  private room = 0;
  private isPaused = false;
  private isReleased = false;
  /**
   * The end or error of the source, if that arrived while the bytes were still buffered. It is not a function, because V8
   * would allocate that in the old generation, where it keeps the whole request alive until the next full collection.
   */
  private ending: { readonly trailers: HeaderList | null } | ProxyError | null = null;

  /** `done` is called once, possibly before this returns. */
  read(limit: number, done: OnHeld): void {
    this.done = done;
    this.room = limit;
    this.source.start(this);
  }

  protected get isOverShare(): boolean {
    return this.account?.over === true;
  }

  private settle(error: ProxyError | null, trailers: HeaderList | null = null): void {
    const { done, chunks } = this;
    this.done = null;
    done?.(error ?? (chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks)), trailers);
  }

  override chunk(data: Buffer): void {
    if (this.isReleased || this.over) return super.chunk(data);
    if (this.isOverShare) {
      const cause = new ProxyError('Overloaded', 'client address exceeds its memory share');
      this.source.cancel(cause);
      return this.error(cause);
    }
    if (this.chunks.length === 0) this.chunks.push(firstPiece(data));
    else this.pieces.add(this.chunks, data);
    this.held.add(data.length);
    this.room -= data.length;
    if (this.room >= 0) return;
    this.source.pause();
    this.settle(null);
  }

  override end(trailers: HeaderList | null): void {
    if (this.isReleased) return super.end(trailers);
    this.ending ??= { trailers };
    this.settle(null, trailers);
  }

  override error(cause: ProxyError): void {
    if (this.isReleased) return super.error(cause);
    this.ending ??= cause;
    this.chunks.length = 0;
    this.releaseMemory();
    this.settle(cause);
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
    if (this.ending instanceof ProxyError) super.error(this.ending);
    else if (this.ending !== null) super.end(this.ending.trailers);
    else if (!this.isPaused) super.resume();
  }

  /** Stops counting the buffer against the client's memory share. Must be called when the request is over. */
  releaseMemory(): void {
    this.held.release();
  }
}
