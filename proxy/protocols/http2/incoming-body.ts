// A received body: of a request on the server side, of a response on the client side. Data that the receiver does not accept
// yet is held, up to the window of the stream. The window reopens when data is delivered. The stream checks
// Content-Length (RFC 9113 8.1.1).

import { chargeTo, type CpuAccount, currentAccount } from '#proxy/protocols/exchange/cpu-meter.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { BodyAccount } from '#proxy/protocols/exchange/memory-budget.ts';
import { Pieces } from '#proxy/protocols/exchange/pieces.ts';

export interface IncomingOwner {
  readonly account: BodyAccount | null;
  /** The receiver accepts data (again). */
  onWanted(): void;
  /** The rest is not needed. */
  onCancelled(cause: ProxyError | null): void;
  /** Called with the number of bytes to return to the window. */
  consumed(bytes: number): void;
  /** Called when the amount of held data changes. */
  waits(bytes: number): void;
}

export class IncomingBody implements Body {
  readonly length: number;
  /** The body has ended, failed or was cancelled. */
  closed = false;
  private readonly owner: IncomingOwner;
  private sink: BodySink | null = null;
  private paused = false;
  private cpu: CpuAccount | null = null;
  private held: Buffer[] | null = null;
  private pieces: Pieces | null = null;
  private whole = false;
  private trailers: HeaderList | null = null;
  private failure: ProxyError | null = null;
  private delivering = false;

  constructor(owner: IncomingOwner, length: number) {
    this.owner = owner;
    this.length = length;
  }

  get account(): BodyAccount | null {
    return this.owner.account;
  }

  get started(): boolean {
    return this.sink !== null;
  }

  get heldBytes(): number {
    let bytes = 0;
    if (this.held !== null) for (const data of this.held) bytes += data.length;
    return bytes;
  }

  get wanted(): boolean {
    return this.sink !== null && !this.paused && !this.closed;
  }

  start(sink: BodySink): void {
    this.cpu = currentAccount();
    if (this.sink !== null) throw new Error('a body can only be started once');
    this.sink = sink;
    if (this.failure !== null) sink.error(this.failure);
    else if (this.wanted) this.goOn();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    if (this.wanted) this.goOn();
  }

  cancel(cause: ProxyError | null): void {
    if (this.closed) return;
    this.closed = true;
    this.discardHeld();
    this.owner.onCancelled(cause);
  }

  push(data: Buffer): void {
    if (this.closed) {
      this.owner.consumed(data.length);
    } else if (this.held === null && !this.paused && this.sink !== null) {
      chargeTo(this.cpu);
      this.sink.chunk(data);
      this.owner.consumed(data.length);
    } else {
      this.hold(data);
    }
  }

  finish(trailers: HeaderList | null): void {
    if (this.closed) return;
    this.whole = true;
    this.trailers = trailers;
    if (this.wanted && this.held === null) this.end();
  }

  /** Fails the body immediately and discards held data. */
  fail(cause: ProxyError): void {
    if (this.closed) return;
    this.closed = true;
    this.discardHeld();
    if (this.sink === null) this.failure = cause;
    else this.sink.error(cause);
  }

  /** Called if the body was never started. It cannot be started any more. */
  leave(): void {
    this.closed = true;
    this.discardHeld();
  }

  private goOn(): void {
    if (this.delivering) return;
    this.delivering = true;
    while (this.held !== null && this.wanted) {
      const data = this.held.shift() as Buffer;
      if (this.held.length === 0) this.dropHeld();
      this.owner.waits(-data.length);
      this.sink?.chunk(data);
      this.owner.consumed(data.length);
    }
    this.delivering = false;
    if (!this.wanted) return;
    if (this.whole) this.end();
    else this.owner.onWanted();
  }

  private end(): void {
    this.closed = true;
    chargeTo(this.cpu);
    this.sink?.end(this.trailers);
  }

  private discardHeld(): void {
    const { held } = this;
    this.dropHeld();
    if (held === null) return;
    for (const data of held) {
      this.owner.waits(-data.length);
      this.owner.consumed(data.length);
    }
  }

  private dropHeld(): void {
    this.held = null;
    this.pieces = null;
  }

  private hold(data: Buffer): void {
    this.held ??= [];
    this.pieces ??= new Pieces();
    this.pieces.add(this.held, data);
    this.owner.waits(data.length);
  }
}
