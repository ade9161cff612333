// A request to an HTTP/2 server and its response. It is the sink of the request body; the response body is a separate
// object. As in the HTTP/1.1 client, this class decides what the response means for a request that is still being sent, and
// calls the receivers.

import { answerOver } from '#proxy/protocols/exchange/body-size.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink, RequestHead, ResponseHead, Scheme } from '#proxy/protocols/exchange/exchange.ts';
import { isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { type HeldBytes, holdBytes } from '#proxy/protocols/exchange/memory-budget.ts';
import type { Destination, ExchangeObserver } from '#proxy/protocols/http/client-exchange.ts';
import { noBody, ownServer, serverName, viaHttp2, viaName } from '#proxy/protocols/http/client-head.ts';
import { blockOf, type FieldBlock } from './fields/field-block.ts';
import { errorCode } from './frames.ts';
import { IncomingBody, type IncomingOwner } from './incoming-body.ts';
import { sendRequest } from './fields/request-block.ts';
import type { Sender } from './sender.ts';
import { Stream, type StreamOwner } from './stream.ts';

export interface ClientStreamOwner extends StreamOwner {
  readonly sender: Sender;
  /** Changes the amount of data that the server may send on the connection. */
  consumedAlone(bytes: number): void;
  fault(stream: Stream, code: number, text: string): void;
}

const maxInterim = 16;

export class ClientStream extends Stream implements BodySink, IncomingOwner {
  declare protected readonly owner: ClientStreamOwner;
  private readonly method: string;
  private readonly body: Body | null;
  private readonly requestLength: number;
  private readonly observer: ExchangeObserver;
  private readonly maxBody: number;
  private answer: IncomingBody | null = null;
  /** Response data that the client does not accept yet. */
  private waiting: HeldBytes | null = null;
  private requestSent = 0;
  private requestDone: boolean;
  private received = 0;
  private interim = 0;
  private headSeen = false;
  private bodiless = false;
  /** After this response, the rest of the request is not needed: an error, or the end of a gRPC call. */
  private final = false;
  /** The response is already complete, but the request is still being sent. */
  private answered = false;
  private over = false;

  constructor(owner: ClientStreamOwner, id: number, asked: StreamRequest) {
    super(owner, id, false);
    this.method = asked.request.method;
    this.body = asked.body;
    this.source = asked.body;
    this.requestLength = asked.body === null ? noBody : asked.body.length;
    this.requestDone = asked.body === null;
    this.observer = asked.observer;
    this.maxBody = asked.to.maxBody;
    this.headLimits = asked.to.headLimits;
  }

  begin({ request, to }: StreamRequest, scheme: Scheme): void {
    const host = to.host === null || request.host === 'own' ? request.authority : to.host;
    const size = sendRequest(this.owner.sender, this.id, request, {
      pathPrefix: to.pathPrefix,
      host: host === '' ? to.ownHost : host,
      scheme,
      bodyLength: this.requestLength,
    });
    if (size === 0) {
      this.owner.reset(this, errorCode.cancel);
      this.fail(new ProxyError('Internal', 'the request cannot be written as HTTP/2'));
      return;
    }
    if (this.body === null) this.localDone = true;
    else this.body.start(this);
  }

  /** The response, or the rest of it, is not needed. */
  cancel(cause: ProxyError | null): void {
    if (this.over) return;
    this.over = true;
    this.owner.reset(this, errorCode.cancel);
    this.stopRequest(cause);
    this.answer?.leave();
    if (this.headSeen) this.observer.done(cause);
  }

  get progress(): number {
    return this.received + this.requestSent;
  }

  /** Counted on arrival, because the stream may end long before the client has read the response. */
  get held(): number {
    return 0;
  }

  get awaited(): boolean {
    return (this.answered || this.answer?.wanted === true) && !this.over;
  }

  breakOff(cause: ProxyError): void {
    if (!this.over) this.giveUp(cause);
  }

  // ── sink of the request's body ────────────────────────────────────────────────────────────────────────────────

  chunk(data: Buffer): void {
    if (this.over || this.requestDone) return;
    this.requestSent += data.length;
    if (this.requestLength >= 0 && this.requestSent > this.requestLength) {
      this.giveUp(new ProxyError('Internal', 'the body is longer than its declared length'));
      return;
    }
    this.send(data);
  }

  end(trailers: HeaderList | null): void {
    if (this.over || this.requestDone) return;
    if (this.requestSent < this.requestLength) {
      this.giveUp(new ProxyError('Internal', 'the body is shorter than its declared length'));
      return;
    }
    this.requestDone = true;
    this.observer.requestTaken?.();
    this.endSending(trailers);
  }

  /** The request was aborted. The server must not mistake the partial request for a complete one. */
  error(cause: ProxyError): void {
    if (this.over || this.requestDone) return;
    this.requestDone = true;
    this.giveUp(cause);
  }

  onSent(): void {
    if (!this.answered || this.over) return;
    this.over = true;
    this.observer.done(null);
  }

  // ── the response ──────────────────────────────────────────────────────────────────────────────────────────────

  get expects(): number {
    return this.headSeen ? blockOf.trailers : blockOf.response;
  }

  onBlock(block: FieldBlock, ended: boolean): void {
    if (block.excess !== '') this.giveUp(new ProxyError('UpstreamProtocol', block.excess));
    else if (this.headSeen) this.onTrailers(block.headers.length === 0 ? null : block.headers);
    else if (block.status < 200) this.onInterim(block, ended);
    else this.onHead(block, ended);
  }

  onData(data: Buffer): void {
    const { answer } = this;
    const { length } = data;
    this.received += length;
    if (answer === null || (answer.length >= 0 && this.received > answer.length)) {
      this.owner.consumed(this, length);
      this.owner.fault(
        this,
        errorCode.protocolError,
        this.headSeen ? 'more DATA than the response headers allow' : 'DATA before a head',
      );
      return;
    }
    if (this.maxBody >= 0 && this.received > this.maxBody) {
      this.owner.consumed(this, length);
      this.giveUp(new ProxyError('UpstreamTooLarge', answerOver(this.maxBody)));
      return;
    }
    answer.push(data);
  }

  onEnd(): void {
    this.endAnswer(null);
  }

  // ── owner of the response body ────────────────────────────────────────────────────────────────────────────────

  onWanted(): void {}

  onCancelled(cause: ProxyError | null): void {
    this.cancel(cause);
  }

  /** If the receiver buffers the whole response, it is not counted for the client. */
  get account(): null {
    return null;
  }

  /** A slow receiver only blocks the window of its stream, not that of the connection, which other requests share. */
  waits(bytes: number): void {
    const { answer, observer } = this;
    if (answer === null) return;
    this.owner.consumedAlone(bytes);
    this.waiting ??= holdBytes(answer, observer.account ?? null);
    this.waiting.add(bytes);
    if (this.waiting.bytes > 0) return;
    this.waiting.release();
    this.waiting = null;
  }

  consumed(bytes: number): void {
    this.owner.consumed(this, bytes);
  }

  // ── closing ───────────────────────────────────────────────────────────────────────────────────────────────────

  onGone(cause: ProxyError): void {
    this.fail(cause);
  }

  onExpired(): void {}

  count(): void {}

  private onInterim(block: FieldBlock, ended: boolean): void {
    // HTTP/2 has no 101 (RFC 9113 8.6).
    if (ended || block.status === 101 || ++this.interim > maxInterim) {
      this.owner.fault(this, errorCode.protocolError, 'invalid interim response');
    } else if (block.status !== 100) {
      this.observer.inform(block.status, block.headers);
    }
  }

  private onHead(block: FieldBlock, ended: boolean): void {
    const { status, headers, contentLength } = block;
    this.bodiless = this.method === 'HEAD' || status === 204 || status === 304;
    if (ended && contentLength > 0 && !this.bodiless) {
      this.owner.fault(this, errorCode.protocolError, 'content-length without DATA');
      return;
    }
    if (this.maxBody >= 0 && contentLength > this.maxBody && !this.bodiless) {
      this.giveUp(new ProxyError('UpstreamTooLarge', answerOver(this.maxBody)));
      return;
    }
    // Alternative services (RFC 7838) and proxy authentication (RFC 9110 11.7.1) of the server do not concern the client.
    headers.delete('alt-svc');
    if (status === 407) headers.delete('proxy-authenticate');
    headers.append(viaName, viaHttp2);
    if (!headers.has('server')) headers.append(serverName, ownServer);
    this.final = !this.localDone && (status >= 400 || isGrpc(headers));
    const head: ResponseHead = { status, reason: '', headers };
    this.headSeen = true;
    if (!ended && !this.bodiless) this.answer = new IncomingBody(this, contentLength);
    this.observer.head(head, this.answer);
    if (ended) this.endAnswer(null);
  }

  private onTrailers(trailers: HeaderList | null): void {
    this.endAnswer(trailers);
  }

  private endAnswer(trailers: HeaderList | null): void {
    const { answer } = this;
    if (this.over) return;
    if (!this.headSeen) {
      this.owner.fault(this, errorCode.protocolError, 'stream ended before a response head');
      return;
    }
    if (answer !== null && this.received < answer.length) {
      this.owner.fault(this, errorCode.protocolError, 'less DATA than content-length declares');
      return;
    }
    if (!this.localDone && !this.final) {
      this.answered = true;
      answer?.finish(trailers);
      return;
    }
    this.over = true;
    // The response is complete, and nothing reads the rest of the request.
    if (!this.localDone) this.owner.reset(this, errorCode.noError);
    this.stopRequest(null);
    answer?.finish(trailers);
    this.observer.done(null, trailers);
  }

  private giveUp(cause: ProxyError): void {
    this.owner.reset(this, errorCode.cancel);
    this.fail(cause);
  }

  private fail(cause: ProxyError): void {
    if (this.over) return;
    this.over = true;
    this.stopRequest(cause);
    if (!this.headSeen) {
      this.observer.failed(cause);
      return;
    }
    // The client can still read the rest of a complete response.
    if (!this.answered) this.answer?.fail(cause);
    this.observer.done(cause);
  }

  private stopRequest(cause: ProxyError | null): void {
    if (this.requestDone) return;
    this.requestDone = true;
    this.body?.cancel(cause);
  }
}

/** A request for a server. */
export interface StreamRequest {
  readonly request: RequestHead;
  readonly body: Body | null;
  readonly to: Destination;
  readonly observer: ExchangeObserver;
}
