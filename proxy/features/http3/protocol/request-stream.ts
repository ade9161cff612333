// A request stream (RFC 9114 4.1). It turns frames into the calls that the exchange of HTTP/2 expects from its owner, and
// back. QUIC does the flow control: while the reader of the body is paused, further data stays in QUIC's buffers.
//
//   head ─▶ (waiting) ─▶ body ─▶ trailers ─▶ end          the stream is removed when the client has the whole response

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { bytesOfRequest } from '#proxy/protocols/exchange/memory-budget.ts';
import { deadlineIn } from '#proxy/protocols/http/clock.ts';
import { type ConnectionLimits, tooManyBytesMessage } from '#proxy/protocols/http/limits.ts';
import type { ServerContext } from '#proxy/protocols/http/server-context.ts';
import type { AbuseBudget } from '#proxy/protocols/http2/abuse-budget.ts';
import { blockOf, FieldBlock } from '#proxy/protocols/http2/fields/field-block.ts';
import { isTimeout } from '#proxy/protocols/http2/abuse-budget.ts';
import { validateRequest } from '#proxy/protocols/http2/fields/request-rules.ts';
import { type BlockSender, sendRefusal, sendTrailers } from '#proxy/protocols/http2/fields/response-block.ts';
import { errorCode as http2Code } from '#proxy/protocols/http2/frames.ts';
import type { WindowGrowth } from '#proxy/protocols/http2/growing-windows.ts';
import { decodeResult } from '#proxy/protocols/http2/hpack/hpack-decoder.ts';
import { fieldsBound } from '#proxy/protocols/http2/hpack/hpack-encoder.ts';
import {
  type OpenedStream,
  openedStream,
  ServerStream,
  type ServerStreamOwner,
  type Settler,
} from '#proxy/protocols/http2/server-stream.ts';
import type { Stream } from '#proxy/protocols/http2/stream.ts';
import { defaultUrgency, urgencyOf } from '#proxy/protocols/http2/urgency.ts';
import { ConnectionError, errorCode, FrameReader, type FrameSink, frameType, isKnownFrame } from './frames.ts';
import type { QuicConnection } from './quic-connection.ts';
import { StreamWriter } from './stream-writer.ts';
import { QpackDecoder, QpackEncoder } from './qpack.ts';
import type { ReceiveWindows } from './receive-windows.ts';

/** The connection, as its streams use it. */
export interface RequestOwner extends Settler {
  readonly quic: QuicConnection;
  readonly context: ServerContext;
  readonly abuseBudget: AbuseBudget;
  readonly windows: ReceiveWindows;
  serve(exchange: ServerStream): void;
  reserveHead(request: RequestStream, bytes: number): boolean;
  /** Calls run() of the stream before the next packets are sent. */
  schedule(request: RequestStream): void;
  onReadable(id: number): void;
  wake(): void;
  removeIfDone(request: RequestStream): void;
  countIdleFrame(): void;
  countReset(): void;
}

const readBytes = 64 * 1024;
/** Requests up to this size skip the bookkeeping for larger windows. */
const smallRequestBytes = 16 * 1024;
/** A client that reads less of a response than this still counts as stalled (CVE-2019-9511). */
const minProgressBytes = 1024;

const codeOfHttp2: Readonly<Record<number, number>> = {
  [http2Code.noError]: errorCode.noError,
  [http2Code.protocolError]: errorCode.messageError,
  [http2Code.cancel]: errorCode.requestCancelled,
  [http2Code.enhanceYourCalm]: errorCode.excessiveLoad,
};

/** The end of the stream may come in a later packet than the head. These methods wait for it, so that they get no body. */
const rarelyHasBody: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'DELETE']);

const block = new FieldBlock();
const decoder = new QpackDecoder();
const encoder = new QpackEncoder();

export class RequestStream implements FrameSink, ServerStreamOwner, BlockSender {
  readonly sendWindow = 0;
  readonly receiveWindow = 0;
  readonly encoder = encoder;
  readonly sender: BlockSender = this;
  readonly id: number;
  readonly outgoing: StreamWriter;
  readonly reader = new FrameReader(this);
  exchange: ServerStream | null = null;
  /** The growth of the receive window. Null for small bodies and for clients nearby. */
  growth: WindowGrowth | null = null;
  readDone = false;
  /** The client has acknowledged the response, or it was reset. */
  delivered = false;
  urgency = defaultUrgency;
  /** The connection's write count when this stream last made progress. */
  servedAt = 0;
  isScheduled = false;
  /** The size of the head, which counts against the connection's limit for all heads. */
  headBytes = 0;
  private readonly connection: RequestOwner;
  private expects: number = blockOf.request;
  /** A valid head that has no exchange yet. */
  private opened: OpenedStream | null = null;
  private bytesIn = 0;
  /** There may be data that was not read, because the body was paused. */
  private isPaused = false;
  private headDeadline: number;
  private stallDeadline = 0;
  /** Bytes written since `stallDeadline` was set. */
  private progressBytes = 0;

  constructor(connection: RequestOwner, id: number) {
    this.connection = connection;
    this.id = id;
    this.outgoing = new StreamWriter(connection.quic, id);
    this.headDeadline = deadlineIn(this.limits.headerTimeout);
  }

  get limits(): ConnectionLimits {
    return this.connection.context.limits;
  }

  get maxQueued(): number {
    return this.limits.maxBuffered;
  }

  get buffered(): number {
    const { exchange } = this;
    const held = exchange === null ? this.headBytes : exchange.queued + exchange.held;
    return held + this.outgoing.queued;
  }

  // ── the request ───────────────────────────────────────────────────────────────────────────────────────────────

  read(): void {
    const { quic } = this.connection;
    while (!this.readDone) {
      this.isPaused = (this.exchange?.body?.heldBytes ?? 0) > 0;
      const data = quic.read(this.id, this.isPaused ? 0 : readBytes);
      const { state } = quic;
      if (state === 'reset') return this.onReset();
      this.bytesIn += data.length;
      this.reader.read(data);
      if (this.readDone) return;
      if (state === 'ended') return this.onEnd();
      if (this.bytesIn > smallRequestBytes) this.connection.windows.consumed(this, data.length);
      const { opened } = this;
      if (opened !== null && (opened.contentLength > 0 || !rarelyHasBody.has(opened.head.method))) this.start(opened);
      if (data.length < readBytes) return;
    }
  }

  onFrame(type: number, length: number): 'whole' | 'pieces' | 'skip' {
    if (!isKnownFrame(type) || length === 0) this.connection.countIdleFrame();
    if (!isKnownFrame(type)) return 'skip';
    const isAllowed = type === frameType.data ? this.expects === blockOf.trailers : type === frameType.headers;
    if (!isAllowed || this.expects === blockOf.nobody) {
      throw new ConnectionError(errorCode.frameUnexpected, `unexpected frame of type ${type} on a request stream`);
    }
    if (this.opened !== null) this.start(this.opened);
    if (this.readDone) return 'skip';
    if (type === frameType.data) return 'pieces';
    if (length > this.limits.maxHeaderBytes) {
      block.begin(this.expects, this.limits);
      block.excess = tooManyBytesMessage(this.limits);
      this.onBlock();
    } else if (this.expects === blockOf.request) this.reserve(length);
    return this.readDone || length > this.limits.maxHeaderBytes ? 'skip' : 'whole';
  }

  onPayload(type: number, data: Buffer): void {
    if (type === frameType.data) {
      this.connection.abuseBudget.useful(1);
      this.exchange?.onData(data);
      return;
    }
    block.begin(this.expects, this.limits);
    if (decoder.decode(data, block) === decodeResult.invalid) {
      throw new ConnectionError(errorCode.decompressionFailed, 'invalid field block');
    }
    block.finish();
    this.onBlock();
  }

  private onBlock(): void {
    if (block.malformed !== '')
      return this.refuse(errorCode.messageError, new ProxyError('BadRequest', block.malformed));
    if (this.expects === blockOf.trailers) {
      this.expects = blockOf.nobody;
      return this.endBody(block);
    }
    const refusal = validateRequest(block, this.limits);
    if (refusal !== null) {
      const cause = new ProxyError(refusal.code, refusal.text);
      sendRefusal(this, this.id, cause, block);
      return this.refuse(errorCode.noError, cause);
    }
    if (!this.reserve(block.size)) return;
    this.expects = blockOf.trailers;
    this.opened = openedStream(this.id, block, 'https', false);
    if (block.priority !== '') this.urgency = urgencyOf(block.priority);
  }

  private reserve(bytes: number): boolean {
    if (this.connection.reserveHead(this, bytes)) return true;
    this.refuse(
      errorCode.requestRejected,
      new ProxyError('Overloaded', 'the heads of concurrent requests are too large'),
    );
    return false;
  }

  private start(opened: OpenedStream): void {
    const { connection } = this;
    this.opened = null;
    this.headDeadline = 0;
    if (this.urgency !== defaultUrgency) connection.quic.prioritize(this.id, defaultUrgency - this.urgency);
    this.exchange = new ServerStream(this, connection, opened);
    connection.memory.add(opened.headBytes + bytesOfRequest);
    connection.serve(this.exchange);
  }

  private onEnd(): void {
    if (this.reader.isInFrame) throw new ConnectionError(errorCode.frameError, 'a stream ends within a frame');
    const { opened } = this;
    this.endReading();
    if (this.expects === blockOf.request) {
      this.refuse(errorCode.requestIncomplete, new ProxyError('BadRequest', 'a stream ends without a request'));
    } else if (opened === null) {
      if (this.expects === blockOf.trailers) this.endBody(null);
    } else if (opened.contentLength > 0) {
      this.refuse(errorCode.messageError, new ProxyError('BadRequest', 'content-length without DATA'));
    } else {
      this.start({ ...opened, ended: true, expectContinue: false });
    }
    this.connection.removeIfDone(this);
  }

  private endReading(): void {
    this.readDone = true;
    this.connection.windows.release(this);
  }

  private endBody(trailers: FieldBlock | null): void {
    const { exchange } = this;
    if (exchange === null) return;
    exchange.remoteDone = true;
    if (trailers === null) exchange.onEnd();
    else exchange.onBlock(trailers);
    if (exchange.localDone) this.ended();
  }

  // ── the response ──────────────────────────────────────────────────────────────────────────────────────────────

  beginBlock(headers: HeaderList, extra: number): void {
    encoder.begin(fieldsBound(headers) + extra);
  }

  endBlock(_stream: number, end: boolean): number {
    const frame = encoder.end();
    this.outgoing.add(frame);
    this.outgoing.last = end;
    this.ready();
    return frame.length;
  }

  abandonBlock(): void {}

  ready(): void {
    if (!this.outgoing.blocked) this.connection.schedule(this);
  }

  /** Resumes reading, and writes the next part of the response. Returns the bytes that were written. */
  run(): number {
    if (this.isPaused) this.connection.onReadable(this.id);
    const { outgoing, exchange } = this;
    const body = exchange === null || exchange.localDone ? null : exchange;
    if (body?.atEnd === true && body.lastFields !== null && !outgoing.last) {
      body.count(0, sendTrailers(this, this.id, body.lastFields));
    }
    const written = outgoing.write(body);
    // The client has stopped the stream or the connection is gone, and an event follows.
    if (written < 0) return 0;
    this.progressBytes += written;
    if (!outgoing.blocked && !outgoing.done) this.stallDeadline = 0;
    else if (this.stallDeadline === 0 || this.progressBytes >= minProgressBytes || (outgoing.done && written > 0)) {
      this.stallDeadline = deadlineIn(this.limits.writeTimeout);
      this.progressBytes = 0;
    }
    if (outgoing.done) {
      if (outgoing.last) body?.onSent();
      return written;
    }
    if (outgoing.queued > 0 || (body !== null && (body.queued > 0 || body.atEnd))) this.ready();
    body?.goOn();
    return written;
  }

  // ── calls from the exchange ───────────────────────────────────────────────────────────────────────────────────

  consumed(): void {
    if (this.isPaused) this.connection.schedule(this);
  }

  consumedAlone(): void {
    this.consumed();
  }

  arriving(): number {
    return 0;
  }

  reset(_stream: Stream, code: number): void {
    this.abort(codeOfHttp2[code] ?? errorCode.internalError, null);
  }

  fault(_stream: Stream, _code: number, text: string): void {
    this.refuse(errorCode.messageError, new ProxyError('BadRequest', text));
  }

  /** The exchange is complete. */
  ended(): void {
    this.abort(errorCode.noError, null);
  }

  // ── closing ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Returns true if the client has stopped reading for too long. */
  sweep(now: number, hurried: number): boolean {
    if (this.headDeadline !== 0 && now > this.headDeadline) {
      this.refuse(errorCode.requestIncomplete, new ProxyError('RequestTimeout', 'the request head arrives too slowly'));
    }
    const { exchange } = this;
    if (exchange !== null && exchange.deadline !== 0 && now > exchange.deadline) {
      exchange.deadline = 0;
      exchange.onExpired();
    }
    this.exchange?.look(now);
    if (this.stallDeadline === 0 || hurried <= this.stallDeadline || this.delivered) return false;
    this.abort(errorCode.requestCancelled, new ProxyError('ClientAbort', 'flow control has stalled the stream'));
    return true;
  }

  /** The client has aborted its request. A response that is already complete is still delivered. */
  private onReset(): void {
    this.endReading();
    if (this.outgoing.last) this.abort(errorCode.noError, cancelled);
    else this.onStopped();
  }

  onStopped(): void {
    const isEarly = !this.outgoing.last && !isTimeout(this.exchange?.startedAt);
    this.abort(errorCode.requestCancelled, cancelled);
    if (isEarly) this.connection.countReset();
  }

  /** Ends the stream for an error of the client. The exchange logs it; without one, it is logged here. */
  refuse(code: number, cause: ProxyError): void {
    const { connection } = this;
    if (this.exchange === null) connection.context.onRefused(cause, connection.peer);
    this.abort(code, cause);
    if (code !== errorCode.noError) connection.countReset();
  }

  /** Stops both directions, except for a complete response with `noError`. A `cause` is passed to the exchange. */
  abort(code: number, cause: ProxyError | null): void {
    const { connection, outgoing, exchange } = this;
    if (!this.readDone) connection.quic.stop(this.id, code);
    this.endReading();
    this.isPaused = false;
    this.opened = null;
    this.headDeadline = 0;
    if (!this.delivered && (code !== errorCode.noError || !outgoing.last)) {
      outgoing.reset(code === errorCode.noError ? errorCode.requestCancelled : code);
      this.delivered = true;
    }
    this.exchange = null;
    connection.reserveHead(this, 0);
    if (exchange !== null) {
      exchange.gone = true;
      exchange.forget();
      exchange.count(this.bytesIn, 0);
      connection.memory.add(-exchange.held);
      if (cause !== null) exchange.onGone(cause);
    }
    connection.wake();
    connection.removeIfDone(this);
  }
}

const cancelled = new ProxyError('ClientAbort', 'the client cancelled the request');
