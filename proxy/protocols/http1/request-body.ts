// The body of a request, or the client's data after an upgrade. The connection pushes data into it while `wanted` is true,
// and is called when that changes.

import { chargeTo, type CpuAccount, currentAccount } from '#proxy/protocols/exchange/cpu-meter.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { BodyAccount } from '#proxy/protocols/exchange/memory-budget.ts';

export interface BodySource {
  readonly memory: BodyAccount;
  /** The receiver accepts data (again). */
  onWanted(body: RequestBody): void;
  /** The rest is not needed. */
  onCancelled(body: RequestBody): void;
  /** Stops or restarts reading from the socket. What has already been read is still delivered. */
  setReading(isReading: boolean): void;
}

export class RequestBody implements Body {
  readonly length: number;
  /** The body has ended, failed or was cancelled. */
  closed = false;
  private readonly source: BodySource;
  private sink: BodySink | null = null;
  private paused = false;
  private cpu: CpuAccount | null = null;
  /** The body was paused by stopping reads from the socket, so that the connection need not hold any data. */
  private stopped = false;
  private failure: ProxyError | null = null;

  constructor(source: BodySource, length: number) {
    this.source = source;
    this.length = length;
  }

  get account(): BodyAccount {
    return this.source.memory;
  }

  get started(): boolean {
    return this.sink !== null;
  }

  get wanted(): boolean {
    return this.sink !== null && !this.paused && !this.closed;
  }

  /** Whether the sink is ready and copies each chunk, so that chunks may be delivered from the shared read buffer. */
  get isCopied(): boolean {
    return this.wanted && this.sink?.copiesChunks === true;
  }

  start(sink: BodySink): void {
    this.cpu = currentAccount();
    if (this.sink !== null) throw new Error('a body can only be started once');
    this.sink = sink;
    if (this.failure !== null) sink.error(this.failure);
    else if (!this.closed && !this.paused) this.source.onWanted(this);
  }

  pause(): void {
    if (this.isCopied) {
      this.stopped = true;
      this.source.setReading(false);
    } else {
      this.paused = true;
    }
  }

  resume(): void {
    this.restartReading();
    if (!this.paused) return;
    this.paused = false;
    if (this.wanted) this.source.onWanted(this);
  }

  cancel(): void {
    if (this.closed) return;
    this.close();
    this.source.onCancelled(this);
  }

  /** Must only be called while `wanted`. */
  deliver(chunk: Buffer): void {
    chargeTo(this.cpu);
    this.sink?.chunk(chunk);
  }

  finish(trailers: HeaderList | null): void {
    if (this.closed) return;
    this.close();
    chargeTo(this.cpu);
    this.sink?.end(trailers);
  }

  fail(cause: ProxyError): void {
    if (this.closed) return;
    this.close();
    if (this.sink === null) this.failure = cause;
    else this.sink.error(cause);
  }

  private close(): void {
    this.closed = true;
    this.restartReading();
  }

  private restartReading(): void {
    if (!this.stopped) return;
    this.stopped = false;
    this.source.setReading(true);
  }
}
