// A request of an HTTP/2 client and its response: the interface for handlers, and the framing of the response (RFC 9113
// 8.1). HTTP/3 has the same rules (RFC 9114 4.1), and uses this class with another owner.
//
//   waiting ── respond() ─▶ responding ── END_STREAM queued ─▶ ended: the rest of the request goes on, or is read away
//      └──── reset, lost, abort() ────┴──────────────────────▶ gone

import { ProxyError, type ProxyErrorCode, prefixedDetail } from '#proxy/protocols/exchange/error.ts';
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
import { isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { ConnectionMemory } from '#proxy/protocols/exchange/client-memory.ts';
import { bytesOfRequest } from '#proxy/protocols/exchange/memory-budget.ts';
import { BodyPace } from '#proxy/protocols/http/body-pace.ts';
import { deadlineIn } from '#proxy/protocols/http/clock.ts';
import type { ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import { blockOf, type FieldBlock } from './fields/field-block.ts';
import { errorCode } from './frames.ts';
import { IncomingBody, type IncomingOwner } from './incoming-body.ts';
import { type BlockSender, lengthMode, sendError, sendHead } from './fields/response-block.ts';
import { Stream, type StreamOwner } from './stream.ts';

export interface ServerStreamOwner extends StreamOwner {
  readonly sender: BlockSender;
  readonly limits: ConnectionLimits;
  fault(stream: Stream, code: number, text: string): void;
  /** Received part of an incomplete DATA frame for the stream. */
  arriving(stream: Stream): number;
  /** Returns discarded data to the window of the connection, but not to that of the stream. */
  consumedAlone(bytes: number): void;
}

/** Called when exchanges end. */
export interface Settler {
  readonly version: string;
  readonly peer: Peer;
  readonly memory: ConnectionMemory;
  /** Reports the exchange once the kernel has accepted the queued data. */
  settleLater(exchange: ServerStream): void;
}

/** Errors that are sent as CANCEL, not as an error of the server. */
const cancelled: ReadonlySet<ProxyErrorCode> = new Set(['ClientAbort', 'UpstreamCancelled']);

const phase = { waiting: 0, responding: 1, ended: 2, gone: 3 } as const;
const noHeaders = new HeaderList();

export class ServerStream extends Stream implements Exchange, BodySink, IncomingOwner {
  readonly head: RequestHead;
  readonly body: IncomingBody | null;
  readonly tunnel: null = null;
  readonly peer: Peer;
  readonly version: string;
  override readonly startedAt: number;
  onAbort: ((cause: ProxyError) => void) | null = null;
  onDone: ((outcome: Outcome) => void) | null = null;
  failure: ProxyError | null = null;
  declare protected readonly owner: ServerStreamOwner;
  private readonly settler: Settler;
  private phase: number = phase.waiting;
  private status = 0;
  private bytesIn = 0;
  private bytesOut = 0;
  private received = 0;
  private pace: BodyPace | null = null;
  private expectContinue: boolean;
  /** A stream of messages, possibly with long pauses. */
  private readonly patient: boolean;
  /** Remaining declared length of the response, -1 if not declared. */
  private left = -1;

  constructor(owner: ServerStreamOwner, settler: Settler, opened: OpenedStream) {
    super(owner, opened.id, opened.ended);
    this.settler = settler;
    this.head = opened.head;
    this.headBytes = opened.headBytes;
    this.body = opened.ended ? null : new IncomingBody(this, opened.contentLength);
    this.patient = !opened.ended && isGrpc(opened.head.headers);
    this.expectContinue = opened.expectContinue;
    this.peer = settler.peer;
    this.version = settler.version;
    this.startedAt = performance.now();
  }

  // ── the handler's side ────────────────────────────────────────────────────────────────────────────────────────

  inform(status: number, headers: HeaderList): void {
    if (this.phase !== phase.waiting || status === 101 || status < 100 || status > 199) return;
    const framing = { mode: lengthMode.none, length: -1, end: false };
    this.bytesOut += sendHead(this.owner.sender, this.id, { status, reason: '', headers }, framing);
  }

  respond(head: ResponseHead, body: Body | null): void {
    if (this.phase === phase.gone) {
      body?.cancel(this.failure);
      return;
    }
    if (this.phase !== phase.waiting) throw new Error('the exchange already has a response');
    const { status } = head;
    const headOnly = status === 304 || this.head.method === 'HEAD';
    const bodiless = headOnly || status === 204;
    const length = body === null ? 0 : body.length;
    let mode: number = lengthMode.none;
    if (headOnly) mode = lengthMode.keep;
    else if (status !== 204 && length >= 0) mode = lengthMode.set;
    const end = body === null || bodiless;
    const declared = headOnly && body === null ? -1 : length;
    // HTTP/2 has no 101 (RFC 9113 8.6).
    const size = status < 200 ? 0 : sendHead(this.owner.sender, this.id, head, { mode, length: declared, end });
    this.phase = phase.responding;
    if (size === 0) {
      this.refuse(body);
      return;
    }
    this.status = status;
    this.bytesOut += size;
    if (end) {
      body?.cancel(null);
      this.finish();
      return;
    }
    this.left = length;
    this.source = body;
    body.start(this);
  }

  abort(cause: ProxyError): void {
    if (this.phase === phase.gone) return;
    if (this.phase !== phase.waiting) throw new Error('the exchange already has a response');
    this.break(cause);
  }

  // ── the response body ─────────────────────────────────────────────────────────────────────────────────────────

  chunk(data: Buffer): void {
    if (this.phase !== phase.responding) return;
    if (this.left >= 0) {
      this.left -= data.length;
      if (this.left < 0) {
        const { source } = this;
        this.break(new ProxyError('Internal', 'body is longer than declared'));
        source?.cancel(this.failure);
        return;
      }
    }
    this.send(data);
  }

  end(trailers: HeaderList | null): void {
    if (this.phase !== phase.responding) return;
    if (this.left > 0) this.break(new ProxyError('Internal', 'body is shorter than declared'));
    else this.endSending(trailers);
  }

  error(cause: ProxyError): void {
    this.break(cause);
  }

  onSent(): void {
    this.finish();
  }

  // ── the request body ──────────────────────────────────────────────────────────────────────────────────────────

  onWanted(): void {
    if (this.remoteDone || this.gone) return;
    if (this.expectContinue) {
      this.expectContinue = false;
      this.inform(100, noHeaders);
    }
    this.deadline = this.patient ? 0 : deadlineIn(this.owner.limits.bodyTimeout);
  }

  onCancelled(): void {
    this.deadline = 0;
    if (this.phase === phase.ended) this.leaveRequest();
  }

  /** After the response, the client does not need to send the rest of the request. */
  consumed(bytes: number): void {
    if (this.phase === phase.ended && this.body?.closed === true) this.owner.consumedAlone(bytes);
    else this.owner.consumed(this, bytes);
  }

  get account(): ConnectionMemory {
    return this.settler.memory;
  }

  waits(bytes: number): void {
    if (!this.gone) this.settler.memory.add(bytes);
  }

  get expects(): number {
    return blockOf.trailers;
  }

  onData(data: Buffer): void {
    const { body } = this;
    if (body === null) return;
    const { limits } = this.owner;
    this.received += data.length;
    if (body.length >= 0 && this.received > body.length) {
      this.owner.consumed(this, data.length);
      this.owner.fault(this, errorCode.protocolError, 'more DATA than content-length declares');
      return;
    }
    if (!body.wanted && !body.closed && this.account.over) {
      this.refuseMore(data.length);
      return;
    }
    if (body.wanted && !this.patient) this.deadline = deadlineIn(limits.bodyTimeout);
    body.push(data);
  }

  /** The body is held because its receiver is slow, and the client address has used up its memory share. */
  private refuseMore(bytes: number): void {
    this.owner.consumed(this, bytes);
    this.owner.reset(this, errorCode.enhanceYourCalm);
    this.onGone(new ProxyError('Overloaded', 'client address exceeds its memory share'));
  }

  onEnd(): void {
    this.endOfRequest(null);
  }

  onBlock(block: FieldBlock): void {
    if (block.excess !== '' && (this.phase < phase.ended || this.body?.closed === false)) {
      this.endWith(new ProxyError('HeadersTooLarge', prefixedDetail('trailers: ', block.excess)));
      return;
    }
    this.endOfRequest(block.headers.length === 0 ? null : block.headers);
  }

  private endOfRequest(trailers: HeaderList | null): void {
    const { body } = this;
    this.deadline = 0;
    if (body === null) return;
    if (body.length >= 0 && this.received < body.length) {
      this.owner.fault(this, errorCode.protocolError, 'less DATA than content-length declares');
      return;
    }
    body.finish(trailers);
    if (this.phase === phase.ended) this.settler.settleLater(this);
  }

  /** Bodies without a declared length are usually streams of messages, as in gRPC, and have no minimum rate. */
  override look(now: number): void {
    const { body } = this;
    const received = this.received + this.owner.arriving(this);
    if (this.remoteDone || body === null || body.length < 0 || !body.wanted || this.phase !== phase.waiting) {
      this.pace = null;
    } else if (this.pace === null) {
      this.pace = new BodyPace(now, received);
    } else if (this.pace.tooSlow(now, received, this.owner.limits)) {
      this.onExpired();
    }
  }

  get held(): number {
    return this.headBytes + bytesOfRequest + (this.body?.heldBytes ?? 0);
  }

  // ── closing ───────────────────────────────────────────────────────────────────────────────────────────────────

  onExpired(): void {
    // The receiver has paused the body, so the timeout restarts when it continues.
    if (this.body !== null && !this.body.closed && !this.body.wanted) return;
    if (this.phase < phase.ended && this.body?.wanted !== true) return;
    this.endWith(new ProxyError('RequestTimeout', 'the request body arrives too slowly'));
  }

  /** Handles a client error: sends a response if none has started, and ends the stream. */
  private endWith(cause: ProxyError): void {
    if (this.phase === phase.waiting) {
      this.status = cause.status;
      this.bytesOut += sendError(this.owner.sender, this.id, cause.status);
    }
    const answered = this.phase === phase.ended || this.status === cause.status;
    this.owner.reset(this, answered ? errorCode.noError : errorCode.cancel);
    this.onGone(cause);
  }

  onGone(cause: ProxyError): void {
    const before = this.phase;
    if (before === phase.gone) return;
    if (before !== phase.ended) {
      this.phase = phase.gone;
      this.failure ??= cause;
    }
    this.deadline = 0;
    this.body?.fail(cause);
    if (before === phase.responding) this.source?.cancel(cause);
    this.source = null;
    if (before !== phase.ended) this.onAbort?.(cause);
    this.settler.settleLater(this);
  }

  count(bytesIn: number, bytesOut: number): void {
    this.bytesIn += bytesIn;
    this.bytesOut += bytesOut;
  }

  /** Reports to log and metrics, once. */
  settle(): void {
    const done = this.onDone;
    this.onDone = null;
    this.onAbort = null;
    done?.({ status: this.status, bytesIn: this.bytesIn, bytesOut: this.bytesOut, error: this.failure });
  }

  /** An invalid response head is a bug. The client gets a 500. */
  private refuse(body: Body | null): void {
    const cause = new ProxyError('Internal', 'invalid response');
    body?.cancel(cause);
    this.failure = cause;
    this.status = cause.status;
    this.bytesOut += sendError(this.owner.sender, this.id, cause.status);
    this.finish();
  }

  /** The response is complete. Unless it was an error or a gRPC call, the receiver still gets the rest of the request. */
  private finish(): void {
    const { body } = this;
    this.phase = phase.ended;
    this.source = null;
    this.localDone = true;
    const uploads = !this.remoteDone && !this.patient && this.status < 400 && body?.started === true && !body.closed;
    if (!uploads) this.leaveRequest();
  }

  /** Delays the reset of a client that is still sending, which might lose the response (RFC 9113 8.1). */
  private leaveRequest(): void {
    const { body } = this;
    this.settler.settleLater(this);
    if (body !== null && !body.closed) {
      if (body.started && !this.remoteDone)
        body.fail(new ProxyError('ClientAbort', 'the response ended before the request body'));
      else if (!body.started) body.leave();
    }
    if (this.remoteDone) {
      this.owner.ended(this);
      return;
    }
    this.deadline = deadlineIn(this.owner.limits.lingerTimeout);
  }

  private break(cause: ProxyError): void {
    if (this.phase >= phase.ended) return;
    this.phase = phase.gone;
    this.failure ??= cause;
    this.source = null;
    this.deadline = 0;
    this.owner.reset(this, cancelled.has(cause.code) ? errorCode.cancel : errorCode.internalError);
    this.body?.fail(cause);
    this.settler.settleLater(this);
  }
}

/** A request with a valid head. */
export interface OpenedStream {
  readonly id: number;
  readonly head: RequestHead;
  readonly headBytes: number;
  /** -1 = unknown. */
  readonly contentLength: number;
  /** The request has no body. */
  readonly ended: boolean;
  readonly expectContinue: boolean;
}

export function openedStream(id: number, block: FieldBlock, scheme: Scheme, ended: boolean): OpenedStream {
  const authority = block.authority === '' ? block.host : block.authority;
  return {
    id,
    head: { method: block.method, target: block.path, authority, scheme, headers: block.headers },
    headBytes: block.size,
    contentLength: block.contentLength,
    ended,
    expectContinue: block.expect !== '' && !ended,
  };
}
