// Copies the start of a request body for the firewall's detection mode, while the body streams to the server unchanged.

import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { Pieces } from '#proxy/protocols/exchange/pieces.ts';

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
