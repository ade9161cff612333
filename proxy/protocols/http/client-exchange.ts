// A request and its response on an upstream connection. The same object is the sink of the request body and the body of the
// response, which saves allocations. The connection parses and frames the data; this class decides what the response means
// for a request that is still being sent, and calls the receivers.

import { chargeTo, type CpuAccount, currentAccount } from '#proxy/protocols/exchange/cpu-meter.ts';
import type { Body, BodySink, RequestHead, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { answerOver } from '#proxy/protocols/exchange/body-size.ts';
import { type Detail, ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { BodyAccount } from '#proxy/protocols/exchange/memory-budget.ts';
import { noBody, requestHead, trailerSection } from './client-head.ts';
import type { ParserLimits } from './limits.ts';
import { freeSlab, type Slab } from './read-memory.ts';
import type { WriteBatch } from './write-batch.ts';

export interface OutgoingRequest extends RequestHead {
  /** Present when the request may ask for an upgrade. */
  readonly tunnel: Body | null;
}

export function asksUpgrade({ tunnel, headers }: OutgoingRequest): boolean {
  return tunnel !== null && headers.has('upgrade');
}

/** Settings of the upstream server for its requests. */
export interface Destination {
  /** Text put before the request's target; `` for none. */
  readonly pathPrefix: string;
  /** Value of Host; null for the client's. */
  readonly host: string | null;
  /** Value of Host if the client sent none. */
  readonly ownHost: string;
  /** Maximum size of a response body; a negative value disables the limit. */
  readonly maxBody: number;
  readonly headLimits: ParserLimits;
}

export interface ExchangeObserver {
  readonly account?: BodyAccount | null;
  /** The request body was read completely. */
  requestTaken?(): void;
  /** The response is malformed, but is served. `flaw` never quotes the response. */
  repaired?(flaw: string): void;
  /** Interim responses except 100 and 101. */
  inform(status: number, headers: HeaderList): void;
  head(head: ResponseHead, body: Body | null): void;
  /** Called instead of head(). */
  failed(error: ProxyError): void;
  /** Called once after head(), when the exchange has ended. `error` has aborted it, or is null. */
  done(error: ProxyError | null, trailers?: HeaderList | null): void;
}

export interface ExchangeConnection {
  readonly writer: WriteBatch | null;
  resume(): void;
  /** Reads the data that has already arrived, then calls abandon() unless the response is complete. */
  skipRest(): void;
  halfClose(): void;
  /** Called when the whole request is queued, if the response was already complete. */
  uploaded(): void;
  /** `reset`: resets the connection, so that the server does not mistake this for the end of the request. */
  destroy(reset?: boolean): void;
}

export class ClientExchange implements Body, BodySink {
  readonly request: OutgoingRequest;
  maxBody = -1;
  readonly observer: ExchangeObserver;
  /** Declared length of the response body. */
  length = -1;
  /** Size of the response body so far. */
  received = 0;
  headSeen = false;
  /** An error response to a request with a body, which the server may not have read completely. */
  refused = false;
  /** The response may be silent for hours, so it must not keep a read buffer. */
  rests = false;
  /** The response is already complete, but the request is still being sent. */
  answered = false;
  /** At least a byte was handed to the kernel. */
  sent = false;
  requestDone: boolean;
  readonly upgrade: boolean;
  private readonly connection: ExchangeConnection;
  private readonly body: Body | null;
  private readonly requestLength: number;
  private requestSent = 0;
  private requestPaused = false;
  /** The response is not needed. If all of it has already arrived, it is read, so that the connection can be reused. */
  skipping = false;
  private inTunnel = false;
  /** A 101 that arrived before the end of the request. The client switches protocols only after that (RFC 9110 7.8). */
  private switching: ResponseHead | null = null;
  private requestStopped = false;
  private sink: BodySink | null = null;
  /** Kept for start(), because the body may fail, as by a timeout, while a filter still holds the response. */
  private failure: ProxyError | null = null;
  private paused = false;
  private cpu: CpuAccount | null = null;
  private over = false;
  private clientEnded = false;
  /** Read buffers that the receiver has not returned yet. */
  private slabs = noSlabs;
  /** Called by the receiver when it no longer needs a chunk. Only set while there are buffers to return. */
  recycle: ((data: Buffer) => void) | undefined = undefined;
  private originEnded = false;

  constructor(connection: ExchangeConnection, request: OutgoingRequest, body: Body | null, observer: ExchangeObserver) {
    this.connection = connection;
    this.request = request;
    this.body = body;
    this.observer = observer;
    this.requestDone = body === null;
    this.requestLength = body === null ? noBody : body.length;
    this.upgrade = asksUpgrade(request);
  }

  begin(destination: Destination): void {
    const { request } = this;
    this.maxBody = destination.maxBody;
    const host = destination.host === null || request.host === 'own' ? request.authority : destination.host;
    const text = requestHead(request, {
      pathPrefix: destination.pathPrefix,
      host: host === '' ? destination.ownHost : host,
      bodyLength: this.requestLength,
      upgrade: this.upgrade,
    });
    if (text === null) {
      this.fail(new ProxyError('Internal', 'the request cannot be written as HTTP/1.1'));
      return;
    }
    this.connection.writer?.add(text);
    this.body?.start(this);
  }

  // ── sink of the request body ──

  chunk(data: Buffer): void {
    const { writer } = this.connection;
    if (this.over || this.requestDone || this.requestStopped || writer === null) return;
    this.requestSent += data.length;
    if (this.requestLength === -1) {
      writer.add(`${data.length.toString(16)}\r\n`);
      writer.add(data);
      writer.add('\r\n');
    } else if (this.requestSent > this.requestLength) {
      this.fail(new ProxyError('Internal', 'the body is longer than its declared length'));
      return;
    } else {
      writer.addLent(data, this.body);
    }
    if (writer.full) {
      this.requestPaused = true;
      this.body?.pause();
    }
  }

  end(trailers: HeaderList | null): void {
    if (this.over || this.requestDone || this.requestStopped) return;
    if (this.requestLength === -1) {
      this.connection.writer?.add(trailerSection(trailers));
    } else if (this.requestSent < this.requestLength) {
      this.fail(new ProxyError('Internal', 'the body is shorter than its declared length'));
      return;
    }
    this.requestDone = true;
    this.observer.requestTaken?.();
    if (this.switching !== null) this.enterTunnel(this.switching);
    else if (this.answered) this.connection.uploaded();
  }

  /** The request was aborted. The server must not mistake the partial request for a complete one (RFC 9112 8). */
  error(cause: ProxyError): void {
    if (this.requestDone || this.requestStopped) return;
    this.requestStopped = true;
    this.fail(cause);
  }

  writable(): void {
    if (!this.requestPaused) return;
    this.requestPaused = false;
    if (this.clientEnded || this.over) return;
    if (this.inTunnel) this.request.tunnel?.resume();
    else this.body?.resume();
  }

  // ── body of the response ──

  start(sink: BodySink): void {
    this.cpu = currentAccount();
    this.sink = sink;
    if (this.failure !== null) sink.error(this.failure);
    else if (!this.over && !this.paused) this.connection.resume();
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    if (!this.over && this.sink !== null) this.connection.resume();
  }

  cancel(cause: ProxyError | null): void {
    if (this.over || this.skipping) return;
    if (cause === null && this.headSeen && this.requestDone && !this.inTunnel) {
      this.skipping = true;
      this.paused = false;
      this.sink = discard;
      this.connection.skipRest();
      return;
    }
    this.abandon(cause);
  }

  abandon(cause: ProxyError | null): void {
    this.over = true;
    this.stopRequest(cause);
    this.connection.destroy(this.inTunnel && cause !== null);
    if (this.headSeen) this.observer.done(cause);
  }

  private takeBack(data: Buffer): void {
    const { slabs } = this;
    for (let i = 0; i < slabs.length; i++) {
      const slab = slabs[i] as Slab;
      if (slab.memory.buffer !== data.buffer) continue;
      if (--slab.lent > 0) return;
      slabs.splice(i, 1);
      if (!slab.busy) freeSlab(slab);
      return;
    }
  }

  // ── from the connection ──

  /** Called before a chunk of `slab` is delivered. */
  lend(slab: Slab): void {
    if (slab.lent++ > 0) return;
    if (this.slabs === noSlabs) {
      this.slabs = [];
      // An arrow function would be allocated in the old generation here.
      this.recycle = this.takeBack.bind(this);
    }
    if (this.slabs.push(slab) > maxLentSlabs) this.slabs.shift();
  }

  get started(): boolean {
    return this.sink !== null;
  }

  get progress(): number {
    return this.received + this.requestSent;
  }

  get awaited(): boolean {
    return this.headSeen && !this.holding && !this.over;
  }

  breakOff(cause: ProxyError): void {
    this.fail(cause);
  }

  /** The response must not be read yet. */
  get holding(): boolean {
    if (this.answered) return false;
    return this.switching !== null || (this.headSeen && (this.sink === null || this.paused));
  }

  /** The request body is not complete. */
  get uploading(): boolean {
    return !this.requestDone && !this.requestStopped;
  }

  answer(head: ResponseHead, length: number): void {
    this.headSeen = true;
    this.length = length;
    this.refused = head.status >= 400 && this.body !== null;
    // A server that has refused the request does not need the rest of it (RFC 9112 9.5). Others may continue to read.
    if (this.refused) this.stopRequest(null);
    this.observer.head(head, this);
  }

  answerEmpty(head: ResponseHead): void {
    this.headSeen = true;
    this.over = true;
    this.observer.head(head, null);
    this.observer.done(null);
  }

  deliver(data: Buffer): void {
    this.received += data.length;
    const { maxBody } = this;
    if (maxBody >= 0 && this.received > maxBody && !this.inTunnel) {
      this.fail(new ProxyError('UpstreamTooLarge', answerOver(maxBody)));
      return;
    }
    chargeTo(this.cpu);
    this.sink?.chunk(data);
  }

  endBody(trailers: HeaderList | null): void {
    this.over = true;
    chargeTo(this.cpu);
    this.sink?.end(trailers);
    this.observer.done(null, trailers);
  }

  /** The response is complete, but not the request. `head`: the response has no body. */
  answerEarly(head: ResponseHead | null, trailers: HeaderList | null): void {
    this.headSeen = true;
    this.answered = true;
    if (head === null) this.sink?.end(trailers);
    else this.observer.head(head, null);
  }

  /** After answerEarly(): the request was sent, or the server does not read the rest. */
  endUpload(): void {
    if (this.over) return;
    this.over = true;
    this.stopRequest(null);
    this.observer.done(null);
  }

  /** The response is complete, and nothing reads the rest of the request. */
  leave(): void {
    this.stopRequest(null);
  }

  fail(error: ProxyError): void {
    if (this.over) return;
    this.over = true;
    this.stopRequest(error);
    this.connection.destroy(this.inTunnel);
    if (!this.headSeen) {
      this.observer.failed(error);
      return;
    }
    if (!this.originEnded && !this.answered) {
      this.failure = error;
      this.sink?.error(error);
    }
    this.observer.done(error);
  }

  /** The connection was closed before the response started. */
  lost(text: Detail): ProxyError {
    return new ProxyError('UpstreamReset', text, { retry: this.sent ? 'idempotent' : 'unsent' });
  }

  // ── tunnel after 101 ──

  enterTunnel(head: ResponseHead): void {
    this.switching = this.requestDone ? null : head;
    if (this.switching !== null) return;
    this.headSeen = true;
    this.inTunnel = true;
    this.observer.head(head, this);
    if (!this.over) this.request.tunnel?.start(new TunnelSink(this));
  }

  endTunnel(): void {
    this.originEnded = true;
    this.sink?.end(null);
    this.closeTunnelIfDone();
  }

  tunnelChunk(data: Buffer): void {
    const { writer } = this.connection;
    if (this.over || writer === null) return;
    this.requestSent += data.length;
    writer.add(data);
    if (writer.full) {
      this.requestPaused = true;
      this.request.tunnel?.pause();
    }
  }

  tunnelEnd(): void {
    this.clientEnded = true;
    if (this.over) return;
    this.connection.halfClose();
    this.closeTunnelIfDone();
  }

  private closeTunnelIfDone(): void {
    if (!this.originEnded || !this.clientEnded || this.over) return;
    this.over = true;
    this.connection.destroy();
    this.observer.done(null);
  }

  private stopRequest(cause: ProxyError | null): void {
    if (!this.requestDone && !this.requestStopped) {
      this.requestStopped = true;
      this.body?.cancel(cause);
    }
    if (this.inTunnel && this.over && !this.clientEnded) {
      this.clientEnded = true;
      this.request.tunnel?.cancel(cause);
    }
  }
}

/** Receives the client's data after an accepted upgrade. */
class TunnelSink implements BodySink {
  private readonly exchange: ClientExchange;

  constructor(exchange: ClientExchange) {
    this.exchange = exchange;
  }

  chunk(data: Buffer): void {
    this.exchange.tunnelChunk(data);
  }

  end(): void {
    this.exchange.tunnelEnd();
  }

  error(cause: ProxyError): void {
    this.exchange.fail(cause);
  }
}

const noSlabs: Slab[] = [];

const discard: BodySink = { chunk() {}, end() {}, error() {} };

/** Older buffers are left to the garbage collector. Otherwise a receiver that returns none would retain the whole body. */
const maxLentSlabs = 16;
