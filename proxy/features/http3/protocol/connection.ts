// An HTTP/3 connection of a client (RFC 9114). It keeps the streams, lets them write in turn, and manages the idle timeout and
// the graceful shutdown. Its limits are those of HTTP/2.
//
//   open ─ close() ─▶ GOAWAY without a limit ─ 1 s ─▶ final GOAWAY ─ last response delivered ─▶ over

import { ConnectionMemory, type MemoryHolder } from '#proxy/protocols/exchange/client-memory.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Peer } from '#proxy/protocols/exchange/exchange.ts';
import { clock, deadlineIn } from '#proxy/protocols/http/clock.ts';
import type { ServedConnection, ServerContext } from '#proxy/protocols/http/server-context.ts';
import { AbuseBudget } from '#proxy/protocols/http2/abuse-budget.ts';
import { http2Limits } from '#proxy/protocols/http2/limits.ts';
import type { ServerStream } from '#proxy/protocols/http2/server-stream.ts';
import { ClientStreams } from './client-streams.ts';
import { ConnectionError, errorCode, frameType, varints } from './frames.ts';
import type { QuicConnection } from './quic-connection.ts';
import { StreamWriter } from './stream-writer.ts';
import { ReceiveWindows } from './receive-windows.ts';
import { type RequestOwner, RequestStream } from './request-stream.ts';

/** Time between the first and the final GOAWAY. New requests are still accepted. */
const drainNoticeMs = 1000;
/** Pings keep the connection from its idle timeout while a request waits for a slow server. */
const pingMs = 5000;
/** The ID of this setting (RFC 9114 7.2.4.1). */
const maxFieldSectionSize = 6;
/** The first GOAWAY names a stream that no client reaches. */
const unreachableStreamId = 2 ** 52;
/** After writing this much in a turn, the memory account is corrected at once. */
const largeWriteBytes = 16 * 1024;

export class Http3Connection implements ServedConnection, RequestOwner, MemoryHolder {
  readonly version = '3';
  readonly madeAt: number = clock.now;
  readonly quic: QuicConnection;
  readonly context: ServerContext;
  readonly memory: ConnectionMemory;
  readonly abuseBudget = new AbuseBudget(http2Limits);
  readonly windows: ReceiveWindows;
  peer: Peer;
  private readonly requests = new Map<number, RequestStream>();
  private readonly clientStreams: ClientStreams;
  private readonly controlId: number;
  private readonly control: StreamWriter;
  /** Emptied in place, like `unsettled`: a discarded array in the old generation would retain its requests. */
  private readonly scheduled: RequestStream[] = [];
  /** Finished exchanges, which are reported to logs and metrics after their packets are sent. */
  private readonly unsettled: ServerStream[] = [];
  private state: 'open' | 'draining' | 'final' | 'over' | 'reported' = 'open';
  /** Idle timeout, or the time of the final GOAWAY. */
  private deadline: number;
  /** When the connection last became idle. */
  private answeredAt: number = clock.now;
  private pingAt = 0;
  private nextStream = 0;
  /** Total size of the heads of open streams, in bytes. */
  private heads = 0;
  private writes = 0;
  private isInTurn = false;

  constructor(quic: QuicConnection, context: ServerContext, peer: Peer) {
    this.quic = quic;
    this.context = context;
    this.memory = new ConnectionMemory(this, context.clientOf(peer.address));
    this.windows = new ReceiveWindows(quic);
    this.peer = { ...peer, memory: this.memory };
    this.deadline = deadlineIn(context.keepAliveTimeout);
    this.clientStreams = new ClientStreams(quic, () => this.countIdleFrame());
    this.controlId = quic.open();
    this.control = new StreamWriter(quic, this.controlId);
    if (this.controlId === -1) {
      this.end(errorCode.generalProtocolError, new ProxyError('BadRequest', 'the client allows no control stream'));
      return;
    }
    quic.prioritize(this.controlId, 8);
    // A control stream begins with its type, 0.
    this.control.add(varints(0));
    this.sendControl(frameType.settings, varints(maxFieldSectionSize, context.limits.maxHeaderBytes));
  }

  private get isOver(): boolean {
    return this.state === 'over' || this.state === 'reported';
  }

  // ── events from QUIC ──────────────────────────────────────────────────────────────────────────────────────────

  onOpened(id: number): void {
    if (this.isOver) return;
    if (id % 4 === 0) {
      if (this.state === 'final') {
        this.quic.stop(id, errorCode.requestRejected);
        this.quic.reset(id, errorCode.requestRejected);
        return this.countReset();
      }
      if (this.requests.size === 0) this.pingAt = deadlineIn(pingMs);
      if (this.state === 'open') this.deadline = 0;
      this.nextStream = id + 4;
      this.requests.set(id, new RequestStream(this, id));
    }
    this.onReadable(id);
  }

  onReadable(id: number): void {
    if (this.isOver) return;
    try {
      if (id % 4 === 0) this.requests.get(id)?.read();
      else this.clientStreams.read(id);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.fail(error.code, error.message);
    }
  }

  onWritable(id: number): void {
    const request = this.requests.get(id);
    (request?.outgoing ?? this.control).blocked = false;
    if (request === undefined) this.wake();
    else this.schedule(request);
  }

  onStopped(id: number): void {
    if (id === this.controlId) this.fail(errorCode.closedCriticalStream, 'the client stopped our control stream');
    else this.requests.get(id)?.onStopped();
  }

  onFinished(id: number): void {
    const request = this.requests.get(id);
    if (request === undefined) return;
    request.delivered = true;
    this.removeIfDone(request);
  }

  /** Later requests see the new address. */
  onMoved(address: string, port: number): void {
    this.peer = { ...this.peer, address, port };
  }

  onLost(reason: string): void {
    // An error takes a stack trace, and most connections end without a request.
    this.end(errorCode.noError, this.requests.size === 0 ? null : new ProxyError('ClientAbort', reason));
  }

  /** Lets the scheduled streams write. Those of the same urgency alternate, starting with the one that has waited longest. */
  turn(): void {
    this.isInTurn = true;
    this.control.write(null);
    let written = 0;
    while (this.scheduled.length > 0) {
      const round = this.scheduled.splice(0).sort((a, b) => a.urgency - b.urgency || a.servedAt - b.servedAt);
      for (const request of round) {
        request.isScheduled = false;
        const bytes = request.run();
        if (bytes > 0) request.servedAt = ++this.writes;
        written += bytes;
      }
    }
    if (written > largeWriteBytes && !this.isOver) this.memory.found(this.buffered);
    this.isInTurn = false;
  }

  /** Called when the packets of the turn are sent. Returns true once, when the connection has ended. */
  afterTurn(): boolean {
    if (this.unsettled.length > 0) for (const exchange of this.unsettled.splice(0)) exchange.settle();
    if (this.state !== 'over') return false;
    this.state = 'reported';
    this.context.onClosed(this);
    return true;
  }

  // ── calls from streams ────────────────────────────────────────────────────────────────────────────────────────

  serve(exchange: ServerStream): void {
    const { context } = this;
    this.abuseBudget.useful(4);
    if (context.closing || !context.keepAlive) this.close();
    context.handler(exchange);
  }

  /** Records the size of a request's head. Returns false if the heads of all open requests would exceed their limit. */
  reserveHead(request: RequestStream, bytes: number): boolean {
    const others = this.heads - request.headBytes;
    if (bytes > 0 && others > 0 && others + bytes > http2Limits.headsUnderWay) return false;
    this.heads = others + bytes;
    request.headBytes = bytes;
    return true;
  }

  schedule(request: RequestStream): void {
    if (!request.isScheduled) this.scheduled.push(request);
    request.isScheduled = true;
    this.wake();
  }

  settleLater(exchange: ServerStream): void {
    this.unsettled.push(exchange);
    this.wake();
  }

  wake(): void {
    if (!this.isInTurn) this.quic.wake();
  }

  removeIfDone(request: RequestStream): void {
    if (!request.delivered || !request.readDone || request.exchange !== null || !this.requests.delete(request.id))
      return;
    if (this.memory.shared && request.outgoing.last) this.abuseBudget.served();
    if (this.requests.size > 0) return;
    this.answeredAt = clock.now;
    if (this.state === 'open') this.deadline = deadlineIn(this.context.keepAliveTimeout);
    else if (this.state === 'final') this.end(errorCode.noError, null);
  }

  /** Called while reading a frame without effect. */
  countIdleFrame(): void {
    if (!this.abuseBudget.idle()) throw new ConnectionError(errorCode.excessiveLoad, 'too many frames without effect');
  }

  countReset(): void {
    if (!this.abuseBudget.reset()) this.fail(errorCode.excessiveLoad, 'too many reset streams');
  }

  // ── calls from the listener ───────────────────────────────────────────────────────────────────────────────────

  get buffered(): number {
    let bytes = this.quic.memory;
    for (const request of this.requests.values()) bytes += request.buffered;
    return bytes;
  }

  get idleSince(): number {
    return this.state === 'open' && this.requests.size === 0 ? this.answeredAt : Number.POSITIVE_INFINITY;
  }

  sweep(now: number, hurried: number): boolean {
    this.abuseBudget.tick();
    this.windows.sweep(now);
    let stalled = false;
    for (const request of this.requests.values()) if (request.sweep(now, hurried)) stalled = true;
    if (this.requests.size > 0 && now > this.pingAt) {
      this.pingAt = deadlineIn(pingMs);
      this.quic.ping();
      this.wake();
    }
    if (this.deadline === 0 || now <= this.deadline) return stalled;
    this.deadline = 0;
    if (this.state === 'open') this.close();
    else if (this.state === 'draining') this.stopAccepting();
    return stalled;
  }

  /** Frees memory by refusing the requests whose head is incomplete. Returns the freed bytes. */
  dropHead(): number {
    let freed = 0;
    for (const request of this.requests.values()) {
      if (request.exchange !== null || request.reader.buffered === 0 || request.readDone) continue;
      freed += request.headBytes;
      request.refuse(errorCode.requestRejected, new ProxyError('Overloaded', 'out of memory for clients'));
    }
    return freed;
  }

  shed(cause: ProxyError): void {
    this.end(errorCode.excessiveLoad, cause);
  }

  /** Sends GOAWAY, completes all requests and closes the connection. */
  close(): void {
    if (this.state !== 'open') return;
    this.state = 'draining';
    this.deadline = deadlineIn(drainNoticeMs);
    this.sendControl(frameType.goaway, varints(unreachableStreamId));
  }

  closeIdle(): void {
    this.stopAccepting();
  }

  countCut(cut: Cut): void {
    for (const { exchange } of this.requests.values()) if (exchange?.localDone === false) cut.requests++;
  }

  destroy(): void {
    const code = this.requests.size === 0 ? errorCode.noError : errorCode.internalError;
    this.end(code, new ProxyError('ShuttingDown', 'the listener has closed'));
  }

  private stopAccepting(): void {
    this.state = 'final';
    if (this.requests.size === 0) this.end(errorCode.noError, null);
    else this.sendControl(frameType.goaway, varints(this.nextStream));
  }

  private sendControl(type: number, payload: Buffer): void {
    this.control.add(Buffer.concat([varints(type, payload.length), payload]));
    this.wake();
  }

  /** Closes the connection for a protocol error of the client. Open exchanges log it; without any, it is logged here. */
  private fail(code: number, text: string): void {
    if (this.isOver) return;
    const cause = new ProxyError('BadRequest', text);
    if ([...this.requests.values()].every(({ exchange }) => exchange === null))
      this.context.onRefused(cause, this.peer);
    this.end(code, cause);
  }

  private end(code: number, cause: ProxyError | null): void {
    if (this.isOver) return;
    this.state = 'over';
    this.quic.close(code, cause?.code === 'BadRequest' ? cause.message : '');
    for (const request of this.requests.values()) request.abort(errorCode.requestCancelled, cause);
    this.windows.releaseOwnGrowth();
    this.wake();
  }
}
