// An HTTP/2 connection of a client. It validates request heads, passes each request to the handler as an exchange, and
// manages the idle timeout and the graceful shutdown. connection.ts handles frames and windows, server-stream.ts responses.

import type { Socket } from 'node:net';
import { ConnectionMemory, type MemoryHolder } from '#proxy/protocols/exchange/client-memory.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { bytesOfRequest } from '#proxy/protocols/exchange/memory-budget.ts';
import type { Peer } from '#proxy/protocols/exchange/exchange.ts';
import { clock, deadlineIn } from '#proxy/protocols/http/clock.ts';
import { addressOf, peerOf, type ServerContext } from '#proxy/protocols/http/server-context.ts';
import { Connection, type ConnectionRole } from './connection.ts';
import type { FieldBlock } from './fields/field-block.ts';
import { errorCode, setting } from './frames.ts';
import { http2Limits, type Http2Limits } from './limits.ts';
import { settingsFrame } from './peer-settings.ts';
import { receiverOf } from './receiver.ts';
import { validateRequest } from './fields/request-rules.ts';
import { sendRefusal } from './fields/response-block.ts';
import { openedStream, ServerStream, type Settler } from './server-stream.ts';
import type { Stream } from './stream.ts';
import { urgencyOf } from './urgency.ts';

/** Time between the first and the final GOAWAY. New requests are still accepted. */
const drainNoticeMs = 1000;
/** Time after the reply to PING, which nghttp2 sends ahead of requests that it queued before the GOAWAY. */
const crossingMs = 100;

export class Http2ServerConnection implements ConnectionRole, Settler, MemoryHolder {
  readonly server = true;
  readonly version = '2';
  readonly receiver = receiverOf;
  readonly opening: Buffer;
  readonly peer: Peer;
  readonly memory: ConnectionMemory;
  readonly madeAt: number = clock.now;
  private readonly context: ServerContext;
  private readonly connection: Connection;
  /** Completed responses that the kernel may not have accepted yet. */
  private readonly unsettled: ServerStream[] = [];
  /** Idle timeout, or the time of the final GOAWAY. */
  private deadline: number;
  private draining = false;
  /** When the connection last became idle. */
  private answeredAt: number = clock.now;
  /** Total size of the heads of open streams, in bytes. */
  private heads = 0;
  /** The client has replied to the PING after the first GOAWAY. */
  private goawayReceived = false;
  /** The final GOAWAY was sent. */
  private finalGoawaySent = false;
  /** The reason for closing has been reported. */
  private causeReported = false;

  constructor(socket: Socket, context: ServerContext, limits: Http2Limits = http2Limits) {
    this.context = context;
    this.memory = new ConnectionMemory(this, context.clientOf(addressOf(socket)));
    this.peer = peerOf(socket, this.memory);
    this.opening = opening(limits, context.limits.maxHeaderBytes);
    this.connection = new Connection(socket, this, { ...context.limits, http2: limits });
    this.deadline = deadlineIn(context.keepAliveTimeout);
  }

  receive(data: Buffer): void {
    this.connection.receive(data);
  }

  sweep(now: number, hurried: number): boolean {
    const { connection } = this;
    const dropped = connection.sweep(now, hurried);
    if (this.deadline === 0 || now <= this.deadline || connection.over) return dropped;
    this.deadline = 0;
    if (this.draining) this.takeNoMore();
    else connection.end();
    return dropped;
  }

  get buffered(): number {
    return this.connection.buffered;
  }

  /** Never closes a connection with open streams, which matter more than the memory of an incomplete head. */
  dropHead(): number {
    const { connection } = this;
    const { partial } = connection;
    if (partial === 0 || connection.over || connection.streams.size > 0) return 0;
    this.causeReported = true;
    this.context.onRefused(new ProxyError('Overloaded', 'out of memory for clients'), this.peer);
    connection.calm('out of memory for clients');
    return partial;
  }

  shed(cause: ProxyError): void {
    const { connection } = this;
    if (connection.over) return connection.destroy(cause);
    if (connection.streams.size === 0) this.context.onRefused(cause, this.peer);
    connection.shed(cause);
  }

  /** The listener is closing: sends GOAWAY, completes all requests and closes the connection. */
  close(): void {
    if (this.draining || this.connection.over) return;
    this.draining = true;
    this.connection.announceEnd();
    this.deadline = deadlineIn(drainNoticeMs);
  }

  /** Sends the final GOAWAY and frees the descriptor, without waiting for a client that may no longer read. */
  closeIdle(): void {
    const { connection } = this;
    connection.end();
    connection.sender.writer.flush();
    connection.socket.destroySoon();
  }

  get idleSince(): number {
    const { connection } = this;
    const isIdle = connection.streams.size === 0 && !this.draining && !connection.over && connection.buffered === 0;
    return isIdle ? this.answeredAt : Number.POSITIVE_INFINITY;
  }

  countCut(cut: Cut): void {
    for (const { localDone } of this.connection.streams.values()) if (!localDone) cut.requests++;
  }

  /** Resets all streams first if the client still reads, so that partial responses do not look complete. */
  destroy(): void {
    const { connection } = this;
    const cause = new ProxyError('ShuttingDown', 'the listener has closed');
    if (connection.over || connection.socket.writableNeedDrain) return connection.destroy(cause);
    for (const stream of connection.streams.values()) {
      connection.reset(stream, stream.localDone ? errorCode.noError : errorCode.internalError);
      stream.onGone(cause);
    }
    connection.end();
  }

  // ── events from the connection ────────────────────────────────────────────────────────────────────────────────

  open(id: number, block: FieldBlock, ended: boolean): void {
    const { connection, context } = this;
    if (!this.draining) this.deadline = 0;
    if (block.malformed === '' && ended && block.contentLength > 0) block.malformed = 'content-length without DATA';
    if (block.malformed !== '') return this.resetMalformed(id, block.malformed);
    const refusal = validateRequest(block, context.limits);
    if (refusal !== null) return this.refuse(id, ended, new ProxyError(refusal.code, refusal.text), block);
    if (!this.hasRoomFor(block)) return this.refuseForNow(id);
    if (context.closing) this.close();
    const stream = new ServerStream(connection, this, openedStream(id, block, context.scheme, ended));
    if (block.priority !== '') stream.urgency = urgencyOf(block.priority);
    connection.streams.add(stream);
    this.heads += block.size;
    this.memory.add(block.size + bytesOfRequest);
    if (!context.keepAlive) this.sendFinalGoaway();
    context.handler(stream);
  }

  left(stream: Stream): void {
    this.heads -= stream.headBytes;
    this.memory.add(-stream.held);
    if (this.memory.shared && stream.localDone && stream.remoteDone) this.connection.abuseBudget.served();
    this.restIfIdle();
  }

  private restIfIdle(): void {
    const { connection } = this;
    if (connection.streams.size > 0 || connection.over) return;
    this.answeredAt = clock.now;
    if (this.finalGoawaySent) connection.end();
    else if (!this.draining) this.deadline = deadlineIn(this.context.keepAliveTimeout);
  }

  settled(): void {}

  /** The client has received the GOAWAY. */
  pinged(): void {
    if (this.draining && !this.finalGoawaySent && !this.goawayReceived) this.deadline = deadlineIn(crossingMs);
    this.goawayReceived = true;
  }

  private takeNoMore(): void {
    if (this.finalGoawaySent) return;
    this.sendFinalGoaway();
    if (this.connection.streams.size === 0) this.connection.end();
  }

  /** The client closes the connection. Earlier requests may still arrive. */
  goaway(): void {
    if (this.finalGoawaySent) return;
    this.draining = true;
    this.goawayReceived = true;
    this.deadline = deadlineIn(crossingMs);
  }

  flushed(): void {
    if (this.unsettled.length > 0 && !this.connection.socket.writableNeedDrain) this.settleAll();
  }

  /** If there is a stream, the error is reported for it instead. */
  failed(cause: ProxyError, streams: number): void {
    if (streams === 0 && cause.code === 'BadRequest' && !this.causeReported) this.context.onRefused(cause, this.peer);
  }

  closed(): void {
    // The kernel may not have accepted their last data yet.
    for (const stream of this.unsettled) if (this.unsent) stream.failure ??= gone;
    this.settleAll();
    this.context.onClosed(this);
  }

  settleLater(stream: ServerStream): void {
    this.unsettled.push(stream);
    this.connection.sender.writer.wake();
  }

  private settleAll(): void {
    // A discarded array in the old generation would retain its streams, with their requests, until a full collection.
    for (const stream of this.unsettled.splice(0)) stream.settle();
  }

  private get unsent(): boolean {
    return this.connection.socket.writableLength > 0;
  }

  private sendFinalGoaway(): void {
    this.finalGoawaySent = true;
    this.connection.takeNoMore();
  }

  /** Limits the total size of the heads of concurrent requests. */
  private hasRoomFor({ size }: FieldBlock): boolean {
    return this.heads === 0 || this.heads + size <= this.connection.limits.http2.headsUnderWay;
  }

  /** Refuses a stream that the client can retry later (RFC 9113 8.7). */
  private refuseForNow(id: number): void {
    const { connection } = this;
    connection.resetUnknown(id, errorCode.refusedStream);
    if (!connection.abuseBudget.reset()) connection.calm('the heads of concurrent requests are too large');
    this.context.onRefused(new ProxyError('Overloaded', 'the heads of concurrent requests are too large'), this.peer);
  }

  private resetMalformed(id: number, text: string): void {
    const { connection } = this;
    connection.resetUnknown(id, errorCode.protocolError);
    if (!connection.abuseBudget.reset()) connection.fail(errorCode.enhanceYourCalm, 'too many malformed requests');
    this.context.onRefused(new ProxyError('BadRequest', text), this.peer);
    this.restIfIdle();
  }

  private refuse(id: number, ended: boolean, cause: ProxyError, block: FieldBlock): void {
    const { connection } = this;
    sendRefusal(connection.sender, id, cause, block);
    if (!ended) connection.resetUnknown(id, errorCode.noError);
    this.context.onRefused(cause, this.peer);
    this.restIfIdle();
  }
}

const gone = new ProxyError('ClientAbort', 'the client closed the connection');

let openingLimits: Http2Limits | null = null;
let openingBytes = 0;
let openingFrame: Buffer = Buffer.alloc(0);

/** Our SETTINGS frame, rendered once for all connections with the same limits. */
function opening(limits: Http2Limits, maxHeaderBytes: number): Buffer {
  if (openingLimits !== limits || openingBytes !== maxHeaderBytes) {
    openingLimits = limits;
    openingBytes = maxHeaderBytes;
    openingFrame = settingsFrame([
      [setting.maxConcurrentStreams, limits.maxStreams],
      [setting.initialWindowSize, limits.streamWindow],
      [setting.maxHeaderListSize, maxHeaderBytes],
      [setting.noRfc7540Priorities, 1],
    ]);
  }
  return openingFrame;
}
