// An HTTP/1.1 connection to an upstream server, with one exchange at a time. The owner attaches a connected socket, and is
// called when the connection is free again or closed. Connecting, retries and pooling happen elsewhere.
//
//   attach ─▶ free ─▶ send(request) ─▶ 1xx* ─▶ head ─▶ body ─▶ free …
//                        └── failed · cancelled · doubtful framing · until close · 101 ──▶ closed
//
// A connection is only reused if the end of the response is unambiguous and the whole request was sent. If the response is
// complete first, the rest of the request is still sent, unless the response is an error. All connections read into a shared
// buffer and copy the data. Long bodies get their own buffers and are passed by reference.

import type { OnReadOpts, Socket } from 'node:net';
import { answerOver } from '#proxy/protocols/exchange/body-size.ts';
import { type Detail, perhapsTlsPort, ProxyError } from '#proxy/protocols/exchange/error.ts';
import { isEventStream } from '#proxy/protocols/exchange/stream-types.ts';
import type { ResponseHead, Body } from '#proxy/protocols/exchange/exchange.ts';
import {
  ClientExchange,
  type Destination,
  type ExchangeObserver,
  type OutgoingRequest,
} from '#proxy/protocols/http/client-exchange.ts';
import { ownServer, serverName, viaHttp1, viaName } from '#proxy/protocols/http/client-head.ts';
import { answerLimits } from '#proxy/protocols/http/limits.ts';
import { MessageParser, parseEvent } from './parser.ts';
import { readAfterReset, type WriteGuard } from '#proxy/common/node-internals/read-after-reset.ts';
import { freeSlab, readBytes, type Slab, smallestSlab, takeSlab } from '#proxy/protocols/http/read-memory.ts';
import { resetSocket, failSocket, guarded } from '#proxy/protocols/http/socket-events.ts';
import { asksForTls, isTlsAlert } from '#proxy/protocols/http/tls-port.ts';
import { wasOffered } from './upgrade.ts';
import { WriteBatch, type WriteOwner } from '#proxy/protocols/http/write-batch.ts';

export interface ConnectionOwner {
  /** The exchange ended cleanly, so another request may be sent. */
  free(): void;
  /** Value of Keep-Alive in a response. */
  announced?(terms: string): void;
  /** The response is paused, so the server may have finished it long before free(). */
  paused?(): void;
  /** A connection without TLS has got its first response, and that response does not ask for TLS. */
  respondedInPlainText?(): void;
  /** Whether respondedInPlainText() was called for any connection to this server. */
  hasRespondedInPlainText?(): boolean;
  /** Called once; the socket is destroyed. */
  closed(): void;
}

/** If a read in a body has at least this size, the next ones use buffers that are passed by reference. */
const longRead = 16 * 1024;
const maxInterim = 16;

/** Shared read buffer. Its data must be copied before the callback returns. */
const sharedBuffer = Buffer.allocUnsafeSlow(readBytes);

export class ClientConnection implements WriteOwner {
  /** Option for net.connect or tls.connect. */
  readonly onread: OnReadOpts;
  /** Set by attach(). */
  writer: WriteBatch | null = null;
  exchange: ClientExchange | null = null;
  /** Number of exchanges that ended cleanly. */
  served = 0;
  private readonly owner: ConnectionOwner;
  private readonly parser = new MessageParser('response', answerLimits);
  private socket: Socket | null = null;
  private writes: WriteGuard | null = null;
  private interim = 0;
  /** Received data that the receiver does not accept yet. The socket is paused. */
  private held: Buffer | null = null;
  private stopped = false;
  private reading = false;
  private ended = false;
  private gone = false;
  private slab: Slab | null = null;
  private longBody = false;
  private isFlawReported = false;

  constructor(owner: ConnectionOwner) {
    this.owner = owner;
    this.onread = {
      buffer: () => this.nextBuffer(),
      callback: (size) => this.received(size),
    };
  }

  attach(socket: Socket): void {
    this.socket = socket;
    this.writes = readAfterReset(socket);
    this.writer = new WriteBatch(socket, this);
    const onDrain = (): void => {
      this.writer?.drained();
      this.uploaded();
    };
    const onEnd = (): void => this.onEnd();
    const onError = (error: NodeJS.ErrnoException): void => this.onError(error);
    const onClose = (): void => this.onError(null);
    socket.on('drain', guarded(socket, onDrain)).on('end', guarded(socket, onEnd));
    socket.on('error', guarded(socket, onError)).on('close', guarded(socket, onClose));
  }

  /** Memory in use, in bytes. It is read several times a second, also for thousands of idle connections. */
  get buffered(): number {
    if (this.exchange === null) return 0;
    return this.parser.buffered + (this.writer?.buffered ?? 0) + (this.held?.length ?? 0);
  }

  /** False if the connection is already unusable, even if the owner has not been notified yet. */
  get usable(): boolean {
    return !this.gone && !this.over && this.exchange === null && this.socket !== null && !this.socket.destroyed;
  }

  /** The server has closed its side, or a write has failed because of a reset. */
  private get over(): boolean {
    return this.ended || this.writes?.failed === true;
  }

  /** Sends a request. The connection must be usable. The observer may be called before this returns. */
  send(request: OutgoingRequest, body: Body | null, to: Destination, observer: ExchangeObserver): ClientExchange {
    const exchange = new ClientExchange(this, request, body, observer);
    this.exchange = exchange;
    this.parser.answersHead = request.method === 'HEAD';
    this.parser.limits = to.headLimits;
    this.interim = 0;
    exchange.begin(to);
    return exchange;
  }

  flushed(): void {
    // After a reset, nothing can be sent.
    if (this.exchange !== null && this.writes?.failed !== true) this.exchange.sent = true;
    this.uploaded();
  }

  writable(): void {
    this.exchange?.writable();
  }

  /** The receiver accepts data again. */
  resume(): void {
    const { held } = this;
    if (this.reading) return;
    if (held !== null) {
      this.held = null;
      this.consume(held, null, true);
    }
    if (this.held !== null || this.exchange === null || this.exchange.holding) return;
    if (this.ended) this.finish();
    else if (this.stopped) this.readOn();
  }

  skipRest(): void {
    // The read loop, which is running, continues with the held data.
    if (this.reading) return;
    const { exchange, held } = this;
    this.held = null;
    if (held !== null) this.consume(held, null, true);
    else exchange?.abandon(null);
  }

  uploaded(): void {
    const { exchange, socket } = this;
    if (exchange?.answered !== true || !exchange.requestDone || this.writer?.idle !== true) return;
    if (this.parser.keepAlive && !this.over) {
      this.release(exchange, true);
      exchange.endUpload();
    } else if (socket?.writableEnded === false) {
      // Destroying the socket now would lose data that the kernel has not accepted yet.
      socket.end(() => this.dropUpload(exchange));
    }
  }

  /** Half-closes a tunnel towards the server. */
  halfClose(): void {
    this.writer?.end();
  }

  destroy(reset = false): void {
    if (this.gone) return;
    this.gone = true;
    this.held = null;
    this.slab = null;
    this.exchange = null;
    this.writer?.drop();
    const { socket } = this;
    // A TLS connection ends without close_notify, which has the same meaning.
    if (reset && socket !== null && !('encrypted' in socket)) resetSocket(socket);
    else socket?.destroy();
    this.owner.closed();
  }

  private nextBuffer(): Buffer {
    if (this.longBody) {
      this.slab ??= takeSlab();
      return this.slab.memory;
    }
    if (this.slab !== null) freeSlab(this.slab);
    this.slab = null;
    return sharedBuffer;
  }

  private received(size: number): boolean {
    const { slab, held } = this;
    const data = (slab?.memory ?? sharedBuffer).subarray(0, size);
    try {
      if (held !== null) this.held = Buffer.concat([held, data]);
      else this.consume(data, slab, false);
    } catch (error) {
      this.abort(error);
    }
    if (slab !== null && slab.lent > 0) {
      // Lent buffers must be returned before they are reused.
      slab.busy = false;
      this.slab = null;
    }
    this.longBody = size >= longRead && this.exchange?.headSeen === true && !this.exchange.rests;
    return true;
  }

  /** After a bug, the call fails at once. The event `close` could otherwise pass for the end of the response. */
  private abort(error: unknown): void {
    const { exchange, socket } = this;
    if (socket === null) throw error;
    failSocket(socket, error);
    this.reading = false;
    guarded(socket, () =>
      exchange?.fail(new ProxyError('UpstreamProtocol', 'internal error while reading the response')),
    )();
    this.destroy();
  }

  /** `data` is in a pooled buffer, in its own memory (`owned`), or in the shared read buffer. */
  private consume(data: Buffer, slab: Slab | null, owned: boolean): void {
    const { exchange, parser } = this;
    if (exchange === null) {
      // Unsolicited data is either the notice that the server closes (408) or a framing error. It never belongs to a
      // request.
      this.destroy();
      return;
    }
    if (!exchange.sent && this.served > 0) {
      // That includes a request that is queued but not yet written.
      exchange.fail(exchange.lost('the server sent data before the request'));
      return;
    }
    if (exchange.answered) {
      this.dropUpload(exchange);
      return;
    }
    this.reading = true;
    let at = 0;
    while (this.exchange === exchange) {
      if (exchange.holding && (at < data.length || !exchange.started)) {
        this.hold(data.subarray(at), slab, owned);
        break;
      }
      const event = parser.next(data, at);
      at = parser.offset;
      if (event === parseEvent.chunk) {
        this.give(exchange, parser.chunk, slab, owned);
      } else if (event === parseEvent.head) {
        this.onHead(exchange, data, at === data.length);
      } else if (event === parseEvent.end) {
        this.complete(exchange, at === data.length);
      } else if (event === parseEvent.failed) {
        const detail =
          !exchange.headSeen && isTlsAlert(data)
            ? this.withTlsHint('the server answered plain HTTP with a TLS alert')
            : parser.failText;
        exchange.fail(new ProxyError('UpstreamProtocol', detail));
      } else {
        if (parser.isTunnel && at < data.length) {
          this.give(exchange, data.subarray(at), slab, owned);
          at = data.length;
          continue;
        }
        if (exchange.holding) this.stop();
        break;
      }
    }
    this.reading = false;
    if (exchange.skipping && this.exchange === exchange) exchange.abandon(null);
  }

  private give(exchange: ClientExchange, chunk: Buffer, slab: Slab | null, owned: boolean): void {
    if (slab !== null) {
      exchange.lend(slab);
      exchange.deliver(chunk);
    } else if (owned || chunk.length < smallestSlab) {
      exchange.deliver(owned ? chunk : Buffer.from(chunk));
    } else {
      const copy = takeSlab(chunk.length);
      copy.busy = false;
      exchange.lend(copy);
      exchange.deliver(copy.memory.subarray(0, chunk.copy(copy.memory)));
    }
  }

  /** Holds data that the receiver does not accept yet. */
  private hold(rest: Buffer, slab: Slab | null, owned: boolean): void {
    if (owned) this.held = rest;
    else if (slab === null) this.held = Buffer.from(rest);
    else {
      // This buffer is not returned, because held data has no receiver yet.
      slab.lent++;
      this.held = rest;
    }
    this.stop();
  }

  private stop(): void {
    this.stopped = true;
    this.socket?.pause();
    this.owner.paused?.();
  }

  private readOn(): void {
    this.stopped = false;
    this.socket?.resume();
  }

  private onHead(exchange: ClientExchange, data: Buffer, nothingFollows: boolean): void {
    const { parser } = this;
    const { status, headers, reason, keepAliveTerms } = parser;
    parser.forgetHead();
    if (status < 200 && status !== 101) {
      if (++this.interim > maxInterim) {
        exchange.fail(new ProxyError('UpstreamProtocol', `more than ${maxInterim} interim responses`));
      } else if (status !== 100) {
        exchange.observer.inform(status, headers);
      }
      return;
    }
    if (parser.flaw !== '') this.reportFlaw(exchange);
    if (keepAliveTerms !== '') this.owner.announced?.(keepAliveTerms);
    if (status === 101 && !(exchange.upgrade && wasOffered(exchange.request.headers, headers))) {
      exchange.fail(new ProxyError('UpstreamProtocol', `101 to ${headers.get('upgrade')}, which was not requested`));
      return;
    }
    exchange.rests = status === 101 || (parser.length < 0 && isEventStream(headers));
    const { maxBody } = exchange;
    if (maxBody >= 0 && parser.length > maxBody) {
      exchange.fail(new ProxyError('UpstreamTooLarge', answerOver(maxBody)));
      return;
    }
    // Authentication between gateway and server (RFC 9110 11.7.1), which does not concern the client.
    if (status === 407) headers.delete('proxy-authenticate');
    headers.appendValid(viaName, viaHttp1);
    if (!headers.has('server')) headers.appendValid(serverName, ownServer);
    const head: ResponseHead = { status, reason, headers };
    if (status === 400 && this.mayExpectTls && asksForTls(data)) head.asksForTls = true;
    else if (this.isFirstInPlainText) this.owner.respondedInPlainText?.();
    if (status === 101) exchange.enterTunnel(head);
    else if (parser.hasBody) exchange.answer(head, parser.length);
    else if (this.uploadGoesOn(exchange, nothingFollows)) exchange.answerEarly(head, null);
    else {
      this.release(exchange, nothingFollows);
      exchange.answerEmpty(head);
    }
  }

  /** Called at the end of a body. */
  private complete(exchange: ClientExchange, nothingFollows: boolean): void {
    const { trailers, flaw } = this.parser;
    if (flaw !== '') this.reportFlaw(exchange);
    if (this.uploadGoesOn(exchange, nothingFollows)) {
      exchange.answerEarly(null, trailers);
      return;
    }
    this.release(exchange, nothingFollows);
    exchange.endBody(trailers);
  }

  /** Reports at most once per connection, because a malformed response is the last response on its connection. */
  private reportFlaw(exchange: ClientExchange): void {
    if (!this.isFlawReported) exchange.observer.repaired?.(this.parser.flaw);
    this.isFlawReported = true;
  }

  private uploadGoesOn(exchange: ClientExchange, nothingFollows: boolean): boolean {
    return exchange.uploading && nothingFollows && this.parser.status < 400 && this.writes?.failed !== true;
  }

  /** The response is complete, and the server does not read the rest of the request. */
  private dropUpload(exchange: ClientExchange): void {
    if (this.exchange === exchange) this.destroy();
    exchange.endUpload();
  }

  /** Frees the connection before calling the receiver, so that its next request can use it. */
  private release(exchange: ClientExchange, nothingFollows: boolean): void {
    const reusable = nothingFollows && this.parser.keepAlive && exchange.requestDone && !this.over;
    this.exchange = null;
    this.longBody = false;
    exchange.leave();
    if (!reusable) {
      this.destroy();
      return;
    }
    this.served++;
    if (this.stopped) this.readOn();
    this.owner.free();
  }

  private onEnd(): void {
    this.ended = true;
    if (this.held === null && this.exchange?.holding !== true) this.finish();
  }

  /** The server has closed its side, and all its data has been processed. */
  private finish(): void {
    const { exchange, parser } = this;
    // After a reset, the end of the connection does not prove that the response is complete.
    const reset = this.writes?.failed === true && exchange?.refused !== true;
    if (exchange === null) {
      this.destroy();
    } else if (exchange.answered) {
      // The server may still read. If not, the next write fails.
      if (reset) this.dropUpload(exchange);
    } else if (parser.isTunnel) {
      if (reset) exchange.fail(new ProxyError('UpstreamReset', 'ECONNRESET'));
      else exchange.endTunnel();
    } else {
      const untouched = parser.idle && !exchange.headSeen;
      const event = parser.finish();
      if (event === parseEvent.end && reset && parser.length < 0)
        exchange.fail(new ProxyError('UpstreamReset', 'ECONNRESET'));
      else if (event === parseEvent.end) this.complete(exchange, true);
      else if (untouched) exchange.fail(exchange.lost(this.withTlsHint('closed the connection before responding')));
      else if (exchange.headSeen)
        exchange.fail(new ProxyError('UpstreamReset', 'connection closed before the end of the response body'));
      else exchange.fail(new ProxyError('UpstreamProtocol', 'connection closed before the end of the response head'));
    }
  }

  private onError(error: NodeJS.ErrnoException | null): void {
    if (this.gone) return;
    const { exchange } = this;
    const text = error?.code ?? error?.message ?? 'closed';
    if (exchange === null) this.destroy();
    else if (exchange.answered) this.dropUpload(exchange);
    // The server has refused the upload and closed without reading the rest. Its response arrives before the reset.
    else if (exchange.refused && text === 'ECONNRESET' && this.held === null) this.finish();
    // With TLS 1.3, a server may reject the client certificate only after the handshake.
    else if (text.startsWith('ERR_SSL_')) {
      const tls = { code: text, isAfterHandshake: true };
      exchange.fail(new ProxyError('TlsFailed', { problem: `${text} after the handshake`, tls }));
    } else if (this.parser.idle && !exchange.headSeen) exchange.fail(exchange.lost(this.withTlsHint(text)));
    else exchange.fail(new ProxyError('UpstreamReset', text));
  }

  private withTlsHint(problem: string): Detail {
    return this.mayExpectTls && this.owner.hasRespondedInPlainText?.() !== true ? perhapsTlsPort(problem) : problem;
  }

  /** The connection has no TLS, and the server has not yet accepted a request on it. */
  private get mayExpectTls(): boolean {
    return this.interim === 0 && this.isFirstInPlainText;
  }

  /** The connection has no TLS, and carries its first exchange. */
  private get isFirstInPlainText(): boolean {
    return this.served === 0 && this.socket !== null && !('encrypted' in this.socket);
  }
}
