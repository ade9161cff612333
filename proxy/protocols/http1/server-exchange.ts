// A request of an HTTP/1.1 client and its response: the interface for handlers, and the framing of the response (RFC 9112 6,
// 7). The connection creates one per request, and handles order, timeouts and the socket.
//
//   waiting ── respond() ─▶ responding ── last byte queued ─▶ ended
//      └────────── client gone, abort() ──────┴────────────▶ gone

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type {
  Body,
  BodySink,
  Exchange,
  Outcome,
  Peer,
  RequestHead,
  ResponseHead,
  Scheme,
} from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { bytesOfRequest } from '#proxy/protocols/exchange/memory-budget.ts';
import type { MessageParser } from './parser.ts';
import { RequestBody, type BodySource } from './request-body.ts';
import { errorHead, framingMode, renderHead, renderTrailers } from '#proxy/protocols/http/response-head.ts';
import { closeFrame, TunnelToClient } from './tunnel.ts';
import type { TunnelEnd } from '#proxy/protocols/http/server-context.ts';
import { acceptableUpgrade } from './upgrade.ts';
import type { WriteBatch } from '#proxy/protocols/http/write-batch.ts';

/** The methods of the connection that an exchange uses. */
export interface ExchangeOwner {
  readonly writer: WriteBatch;
  readonly peer: Peer;
  /** Whether the connection must close after this response, as known when the head is sent. */
  mustClose(exchange: ServerExchange): boolean;
  /** The request was read completely, so that the following data may belong to a tunnel. */
  readonly requestDone: boolean;
  /** A 101 was sent, so further data from the client belongs to the tunnel. */
  onSwitched(exchange: ServerExchange): void;
  leaveTunnel(reason: TunnelEnd): void;
  /** The complete response is queued. The rest of the request may still be streaming. */
  onAnswered(exchange: ServerExchange): void;
  /** The response cannot be completed, so the connection must be reset. */
  onBroken(exchange: ServerExchange): void;
}

export const exchangePhase = { waiting: 0, responding: 1, ended: 2, gone: 3 } as const;

export class ServerExchange implements Exchange, BodySink {
  readonly head: RequestHead;
  readonly body: RequestBody | null;
  readonly tunnel: RequestBody | null;
  readonly peer: Peer;
  readonly startedAt: number;
  onAbort: ((cause: ProxyError) => void) | null = null;
  onDone: ((outcome: Outcome) => void) | null = null;

  phase: number = exchangePhase.waiting;
  status = 0;
  bytesIn: number;
  bytesOut = 0;
  failure: ProxyError | null = null;
  /** Memory in use until the exchange ends, in bytes. */
  readonly kept: number;
  /** The connection closes after this response. */
  closes = false;
  /** The direction of the tunnel towards the client. Null until a 101 is sent. */
  down: TunnelToClient | null = null;
  private readonly owner: ExchangeOwner;
  private readonly minor: number;
  private readonly teTrailers: boolean;
  private readonly upgrade: string;
  /** An accepted tunnel has status 200 instead of 101 (RFC 9110 9.3.6). */
  private readonly connects: boolean;
  private source: Body | null = null;
  private sourcePaused = false;
  private seenOut = -1;
  private chunked = false;
  /** Remaining declared length, -1 if not declared. */
  private left = -1;

  /** Takes the head from `parser`, which has just read it. */
  constructor(owner: ExchangeOwner, parser: MessageParser, scheme: Scheme, bodies: BodySource) {
    const connects = parser.method === 'CONNECT';
    const upgrade = parser.upgrade === '' || connects ? '' : acceptableUpgrade(parser);
    if (upgrade !== '') parser.headers.append('Upgrade', upgrade);
    this.owner = owner;
    this.head = {
      method: parser.method,
      target: parser.target,
      authority: parser.authority,
      scheme,
      headers: parser.headers,
    };
    this.minor = parser.minor;
    this.teTrailers = parser.teTrailers;
    this.upgrade = upgrade;
    this.body = parser.hasBody ? new RequestBody(bodies, parser.length) : null;
    this.connects = connects;
    this.tunnel = upgrade === '' && !connects ? null : new RequestBody(bodies, -1);
    this.bytesIn = parser.bytes;
    this.kept = parser.bytes + bytesOfRequest;
    this.peer = owner.peer;
    this.startedAt = performance.now();
  }

  get version(): string {
    return this.minor === 1 ? '1.1' : '1.0';
  }

  inform(status: number, headers: HeaderList): void {
    // HTTP/1.0 has no interim responses (RFC 9110 15.2).
    if (this.minor === 0 || this.phase !== exchangePhase.waiting || status === 101) return;
    if (status < 100 || status > 199) return;
    const text = renderHead({ status, reason: '', headers }, framingMode.none, 0, '');
    this.bytesOut += text.length;
    if (text !== '') this.owner.writer.add(text);
  }

  respond(head: ResponseHead, body: Body | null): void {
    if (this.phase === exchangePhase.gone) {
      body?.cancel(this.failure);
      return;
    }
    if (this.phase !== exchangePhase.waiting) throw new Error('the exchange already has a response');
    if (head.status < 200) this.switchProtocols(head, body);
    else this.answer(head, body);
  }

  abort(cause: ProxyError): void {
    if (this.phase === exchangePhase.gone) return;
    if (this.phase !== exchangePhase.waiting) throw new Error('the exchange already has a response');
    this.break(cause);
  }

  /** Sends a part of the response body. */
  chunk(data: Buffer): void {
    if (this.phase !== exchangePhase.responding) return;
    const { writer } = this.owner;
    if (this.down !== null) return this.tunnelChunk(this.down, data);
    if (this.left >= 0) {
      this.left -= data.length;
      if (this.left < 0) return this.break(new ProxyError('Internal', 'body is longer than declared'), true);
    }
    this.bytesOut += data.length;
    if (this.chunked) {
      const size = `${data.length.toString(16)}\r\n`;
      this.bytesOut += size.length + 2;
      writer.add(size);
      writer.addLent(data, this.source);
      writer.add('\r\n');
    } else {
      writer.addLent(data, this.source);
    }
    this.pauseIfFull(writer);
  }

  private tunnelChunk(down: TunnelToClient, data: Buffer): void {
    if (down.closeSent) {
      this.source?.recycle?.(data);
      return;
    }
    const { writer } = this.owner;
    const passed = down.pass(data);
    this.bytesOut += passed;
    writer.addLent(passed === data.length ? data : data.subarray(0, passed), this.source);
    if (down.isCloseDue) this.writeCloseFrame(down);
    this.pauseIfFull(writer);
  }

  private pauseIfFull(writer: WriteBatch): void {
    if (this.sourcePaused || !writer.full) return;
    this.sourcePaused = true;
    this.source?.pause();
  }

  endTunnel(): void {
    if (this.down !== null && this.phase !== exchangePhase.gone) this.owner.leaveTunnel('route');
  }

  /** Asks the client to close a tunnel at the next frame boundary. False if the protocol cannot do that. */
  sendClose(): boolean {
    const { down } = this;
    if (down === null || down.closeRequested || !down.canSendClose || this.phase !== exchangePhase.responding)
      return false;
    down.closeRequested = true;
    if (down.closeMethod === 'end') {
      down.closeSent = true;
      this.owner.writer.end();
    } else if (down.isCloseDue) {
      this.writeCloseFrame(down);
    }
    return true;
  }

  /** Called several times per idle timeout. Returns true while the tunnel is not idle and was not asked to close. */
  get isTunnelActive(): boolean {
    const { down } = this;
    if (down === null || down.closeRequested || this.phase !== exchangePhase.responding) return false;
    return !down.isIdle(this.bytesIn + this.bytesOut);
  }

  /** Passes the client's data to the tunnel. Returns false if it must wait. */
  relayToServer(data: Buffer, at: number): boolean {
    const { tunnel } = this;
    if (tunnel === null || tunnel.closed) return true;
    if (!tunnel.wanted) return false;
    this.bytesIn += data.length - at;
    tunnel.deliver(at === 0 ? data : data.subarray(at));
    return true;
  }

  /**
   * Whether nothing of the response was sent since the last call, although the client would accept it. Half-closed clients
   * have usually disconnected, and a response without a length may be silent for hours.
   */
  isStalled(): boolean {
    if (this.phase === exchangePhase.waiting) return true;
    const still = this.left < 0 && !this.sourcePaused && this.bytesOut === this.seenOut;
    this.seenOut = this.bytesOut;
    return still;
  }

  private writeCloseFrame(down: TunnelToClient): void {
    down.closeSent = true;
    this.bytesOut += closeFrame.length;
    this.owner.writer.add(closeFrame);
  }

  end(trailers: HeaderList | null): void {
    if (this.phase !== exchangePhase.responding) return;
    if (this.left > 0) return this.break(new ProxyError('Internal', 'body is shorter than declared'));
    if (this.chunked) {
      // A client whose connection a sidecar has intercepted would get trailers from the server without asking.
      const last =
        trailers !== null && (this.teTrailers || this.head.destination !== undefined)
          ? `0\r\n${renderTrailers(trailers)}`
          : '0\r\n\r\n';
      this.bytesOut += last.length;
      this.owner.writer.add(last);
    }
    this.finish();
  }

  error(cause: ProxyError): void {
    this.break(cause);
  }

  /** The response is not an error, and there is a receiver for the rest of the request. */
  get uploads(): boolean {
    return this.status < 400 && this.body !== null && this.body.started && !this.body.closed;
  }

  /** Called when the connection accepts data again. */
  onWritable(): void {
    if (!this.sourcePaused || this.phase !== exchangePhase.responding) return;
    this.sourcePaused = false;
    this.source?.resume();
  }

  /** The client has disconnected or violated the protocol. A later response is cancelled. */
  onGone(cause: ProxyError): void {
    const before = this.phase;
    // After a complete response, the client decides how much of the request it still sends.
    if (before !== exchangePhase.ended || this.down !== null) this.failure ??= cause;
    if (before !== exchangePhase.ended) this.phase = exchangePhase.gone;
    this.body?.fail(cause);
    this.tunnel?.fail(cause);
    if (before === exchangePhase.responding) this.source?.cancel(cause);
    if (before < exchangePhase.ended) this.onAbort?.(cause);
  }

  /** Ends the exchange and reports to log and metrics, once. */
  settle(): void {
    const done = this.onDone;
    this.onDone = null;
    this.onAbort = null;
    done?.({ status: this.status, bytesIn: this.bytesIn, bytesOut: this.bytesOut, error: this.failure });
  }

  private answer(head: ResponseHead, body: Body | null): void {
    const { status } = head;
    const headOnly = status === 304 || this.head.method === 'HEAD';
    const bodiless = headOnly || status === 204;
    const length = body === null ? 0 : body.length;
    let mode: 0 | 1 | 2 | 3 = framingMode.none;
    if (headOnly) mode = framingMode.keep;
    else if (status === 204) mode = framingMode.none;
    else if (length >= 0) mode = framingMode.length;
    else if (this.minor === 1) mode = framingMode.chunked;
    this.closes = this.owner.mustClose(this) || (length < 0 && !bodiless && this.minor === 0);
    let connection = this.closes ? 'Connection: close\r\n' : this.minor === 0 ? 'Connection: keep-alive\r\n' : '';
    if (status === 426 && head.headers.has('upgrade')) connection = `Connection: upgrade\r\n${connection}`;
    const text = renderHead(head, mode, headOnly && body === null ? -1 : length, connection);
    if (text === '') {
      this.refuse(body);
      return;
    }
    this.status = status;
    this.phase = exchangePhase.responding;
    this.send(text);
    if (body === null || bodiless) {
      body?.cancel(null);
      this.finish();
      return;
    }
    this.chunked = mode === framingMode.chunked;
    this.left = length;
    this.source = body;
    body.start(this);
  }

  private switchProtocols(head: ResponseHead, body: Body | null): void {
    if (head.status !== 101 || this.tunnel === null || body === null || !this.owner.requestDone) {
      this.refuse(body);
      return;
    }
    const line = this.connects
      ? ''
      : head.headers.has('upgrade')
        ? 'Connection: upgrade\r\n'
        : `Connection: upgrade\r\nUpgrade: ${this.upgrade}\r\n`;
    const status = this.connects ? 200 : 101;
    const text = renderHead({ ...head, status }, framingMode.none, 0, line);
    if (text === '') {
      this.refuse(body);
      return;
    }
    this.status = status;
    this.phase = exchangePhase.responding;
    this.down = new TunnelToClient(this.upgrade, head);
    this.closes = true;
    this.send(text);
    this.source = body;
    this.owner.onSwitched(this);
    body.start(this);
  }

  /** An invalid response head is a bug. The client gets a 500. */
  private refuse(body: Body | null): void {
    const cause = new ProxyError('Internal', 'invalid response');
    body?.cancel(cause);
    this.failure = cause;
    this.status = cause.status;
    this.closes = true;
    this.phase = exchangePhase.responding;
    this.send(errorHead(cause.status));
    this.finish();
  }

  private send(text: string): void {
    this.bytesOut += text.length;
    this.owner.writer.add(text);
  }

  private finish(): void {
    this.phase = exchangePhase.ended;
    this.source = null;
    this.owner.onAnswered(this);
  }

  private break(cause: ProxyError, cancel = false): void {
    if (this.phase >= exchangePhase.ended) return;
    this.phase = exchangePhase.gone;
    this.failure ??= cause;
    if (cancel) this.source?.cancel(cause);
    this.source = null;
    this.owner.onBroken(this);
  }
}
