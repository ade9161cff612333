// A body with a second reader, for mirrored requests. Only the first reader applies back-pressure. Data for the second one
// is buffered up to a limit. Beyond it the second reader gets an error, and the first continues undisturbed.

import { BodyRelay } from './body-relay.ts';
import { ProxyError } from './error.ts';
import type { Body, BodySink } from './exchange.ts';
import type { HeaderList } from './headers.ts';
import { type BodyAccount, type HeldBytes, holdBytes, overBudget } from './memory-budget.ts';
import { Pieces } from './pieces.ts';

export class TeeBody extends BodyRelay {
  readonly second: Body;
  private readonly follower: SecondCopy;

  /** `bound`: how many bytes to buffer for the second reader. */
  constructor(source: Body, bound: number) {
    super(source);
    this.follower = new SecondCopy(source, bound);
    this.second = this.follower;
  }

  override chunk(data: Buffer): void {
    if (this.over) return;
    this.sink?.chunk(data);
    this.follower.push(data);
  }

  override end(trailers: HeaderList | null): void {
    if (this.over) return;
    super.end(trailers);
    this.follower.finish(trailers);
  }

  override error(cause: ProxyError): void {
    if (this.over) return;
    super.error(cause);
    this.follower.fail(cause);
  }

  /** Ends the body for both readers. */
  override cancel(cause: ProxyError | null): void {
    if (this.over) return;
    super.cancel(cause);
    this.follower.fail(cause ?? new ProxyError('Internal', 'the first reader of the body has stopped reading'));
  }
}

class SecondCopy implements Body {
  readonly length: number;
  readonly account: BodyAccount | null;
  private readonly bound: number;
  private readonly queue: Buffer[] = [];
  private readonly pieces = new Pieces();
  private readonly held: HeldBytes;
  private sink: BodySink | null = null;
  private paused = false;
  private delivering = false;
  private whole = false;
  private trailers: HeaderList | null = null;
  private failure: ProxyError | null = null;
  private over = false;

  constructor(source: Body, bound: number) {
    this.length = source.length;
    this.account = source.account ?? null;
    this.bound = bound;
    this.held = holdBytes(this, this.account);
  }

  // ── for the second reader ──

  start(sink: BodySink): void {
    this.sink = sink;
    if (this.failure !== null) sink.error(this.failure);
    else this.flush();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.flush();
  }

  cancel(): void {
    this.close();
  }

  // ── from the first reader ──

  push(data: Buffer): void {
    if (this.over) return;
    if (this.wanted && this.queue.length === 0) {
      this.sink?.chunk(data);
      return;
    }
    if (this.held.bytes + data.length > this.bound || overBudget() || this.account?.over === true) {
      this.fail(new ProxyError('Overloaded', `the second reader of the body is more than ${this.bound} bytes behind`));
      return;
    }
    this.pieces.add(this.queue, data);
    this.held.add(data.length);
  }

  finish(trailers: HeaderList | null): void {
    this.whole = true;
    this.trailers = trailers;
    this.flush();
  }

  fail(cause: ProxyError): void {
    if (this.over) return;
    this.close();
    this.failure = cause;
    this.sink?.error(cause);
  }

  private get wanted(): boolean {
    return this.sink !== null && !this.paused && !this.over;
  }

  private flush(): void {
    if (this.delivering) return;
    this.delivering = true;
    while (this.wanted && this.queue.length > 0) {
      const data = this.queue.shift() as Buffer;
      this.held.add(-data.length);
      this.sink?.chunk(data);
    }
    this.delivering = false;
    if (!this.wanted || !this.whole || this.queue.length > 0) return;
    this.close();
    this.sink?.end(this.trailers);
  }

  private close(): void {
    this.over = true;
    this.queue.length = 0;
    this.held.release();
  }
}
