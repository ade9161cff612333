// An HTTP/2 connection, for client and server (RFC 9113). It manages the streams and the socket, and
// decides whether an error ends a stream or the connection. server.ts and client.ts define what streams are for.
//
//   open ─▶ fail(): GOAWAY, both sides end ─▶ closed
//     └──▶ end(): the same without fault      destroy(): at once

import type { Socket } from 'node:net';
import { deadlineIn } from '#proxy/protocols/http/clock.ts';
import { LingeringClose } from '#proxy/protocols/http/lingering.ts';
import { ownSocket, resetSocket, type SocketOwner, guarded } from '#proxy/protocols/http/socket-events.ts';
import { ProxyError, type Detail, prefixedDetail } from '#proxy/protocols/exchange/error.ts';
import type { FieldBlock } from './fields/field-block.ts';
import { codeName, defaultWindow, drainPing, errorCode, frameType, lastStreamId } from './frames.ts';
import type { StreamLimits } from './limits.ts';
import { AbuseBudget } from './abuse-budget.ts';
import { PeerSettings } from './peer-settings.ts';
import { ReceiveWindows, type WindowOwner } from './receive-windows.ts';
import { RecentResets } from './recent-resets.ts';
import { Sender, type SenderOwner } from './sender.ts';
import type { Stream, StreamOwner } from './stream.ts';
import { StreamTable } from './stream-table.ts';

interface FrameReceiver {
  readonly waiting: boolean;
  readonly inBody: boolean;
  readonly buffered: number;
  arriving(stream: number): number;
  read(data: Buffer): boolean;
}

export interface ConnectionRole {
  readonly server: boolean;
  readonly receiver: (connection: Connection) => FrameReceiver;
  /** The initial SETTINGS frame, with its header. */
  readonly opening: Buffer;
  /** The peer opens a stream. Server only. */
  open(id: number, block: FieldBlock, ended: boolean): void;
  /** A stream has ended and was removed. */
  left(stream: Stream): void;
  settled(): void;
  pinged(): void;
  /** The peer processes no streams above `last`. */
  goaway(last: number, code: number): void;
  flushed(): void;
  /** The connection is closed because of `cause`. `streams` were open and have already been notified. */
  failed(cause: ProxyError, streams: number): void;
  closed(): void;
}

/**
 * After closing a connection, further data is read and discarded, up to this much more than flow control allows. Closing a
 * socket with unread data resets it, and the peer could lose the last frames.
 */
const lingerBytes = 1024 * 1024;
/** Interval for checking whether data still arrives. */
const lingerMs = 1000;
/** Maximum size of unread responses. Above it, no further requests are read. */
export const maxUntaken = 1024 * 1024;
/** Maximum number of queued replies to PING and SETTINGS while the peer does not read. */
const maxReplies = 1000;

export class Connection implements SocketOwner, SenderOwner, StreamOwner, WindowOwner {
  readonly socket: Socket;
  readonly limits: StreamLimits;
  readonly sender: Sender;
  readonly windows: ReceiveWindows;
  readonly streams = new StreamTable<Stream>();
  readonly peer = new PeerSettings();
  readonly abuseBudget: AbuseBudget;
  /** Closed by either side; nothing is read any more. */
  over = false;
  /** Highest stream ID that the peer has opened. */
  lastPeer = 0;
  /** The ID in our last GOAWAY. Streams above it are ignored. */
  lastTaken: number = lastStreamId;
  /** Highest stream ID that we have opened. Client only. */
  lastOwn = 0;
  /** When the first stream was opened since the last received data, or 0. Client only. */
  askedAt = 0;
  readonly role: ConnectionRole;
  private readonly receiver: FrameReceiver;
  readonly resets = new RecentResets();
  resetsSent = 0;
  private replies = 0;
  private lingered = 0;
  private lingering: LingeringClose | null = null;
  /** Received but not processed yet. */
  private readonly waiting: Buffer[] = [];
  private deadline = 0;
  private writeDeadline = 0;
  private frameDeadline = 0;

  constructor(socket: Socket, role: ConnectionRole, limits: StreamLimits) {
    const { http2 } = limits;
    this.socket = socket;
    this.role = role;
    this.limits = limits;
    this.sender = new Sender(socket, this);
    this.abuseBudget = new AbuseBudget(http2);
    this.receiver = role.receiver(this);
    this.windows = new ReceiveWindows(this, http2);
    ownSocket(socket, this);
    this.sendSettings();
  }

  get sendWindow(): number {
    return this.peer.initialWindow;
  }

  get receiveWindow(): number {
    return this.limits.http2.streamWindow;
  }

  get maxQueued(): number {
    return this.limits.maxBuffered;
  }

  private sendSettings(): void {
    const { writer } = this.sender;
    const hello = this.role.opening;
    writer.reserve(hello.length);
    hello.copy(writer.memory, writer.position);
    writer.advance(hello.length);
    const more = this.windows.window - defaultWindow;
    if (more > 0) this.sendWindowUpdate(0, more);
  }

  // ── reading ───────────────────────────────────────────────────────────────────────────────────────────────────

  receive(data: Buffer): void {
    this.askedAt = 0;
    if (this.waiting.length > 0) {
      this.waiting.push(data);
      return;
    }
    this.take(data);
    if (this.waiting.length === 0) return;
    this.socket.pause();
    this.goOnLater();
  }

  /** Postpones `rest` and all further data, so that other connections of the thread get their turn. */
  postpone(rest: Buffer): void {
    this.waiting.unshift(rest);
  }

  private goOnLater(): void {
    setImmediate(
      guarded(this.socket, () => {
        this.take(this.waiting.shift() as Buffer);
        if (this.waiting.length > 0) this.goOnLater();
        else if (!this.untaken) this.socket.resume();
      }),
    );
  }

  private take(data: Buffer): void {
    if (this.over) {
      this.lingered += data.length;
      if (this.lingered > lingerBytes + this.windows.window) this.destroy(null);
      return;
    }
    // The timeout applies to each frame, because reads of a long body may never end at a frame boundary.
    const { limits, receiver } = this;
    const completed = receiver.read(data);
    if (!receiver.waiting) this.frameDeadline = 0;
    // Bodies have a minimum rate instead, and may be slower than a head.
    else if (receiver.inBody) this.frameDeadline = deadlineIn(limits.bodyTimeout);
    else if (completed || this.frameDeadline === 0) this.frameDeadline = deadlineIn(limits.headerTimeout);
    if (this.untaken) this.socket.pause();
  }

  /** Only responses without a body can exceed this, because bodies are queued per stream. */
  private get untaken(): boolean {
    const { writer } = this.sender;
    return writer.blocked && writer.buffered > maxUntaken && this.role.server;
  }

  /** Received part of an incomplete DATA frame for the stream. */
  arriving(stream: Stream): number {
    return this.receiver.arriving(stream.id);
  }

  consumed(stream: Stream, bytes: number): void {
    if (stream.gone) this.windows.refund(bytes);
    else this.windows.consumed(stream, bytes, !stream.remoteDone);
  }

  /** Returns data to the connection window, but not to that of its stream. */
  consumedAlone(bytes: number): void {
    this.windows.refund(bytes);
  }

  sendWindowUpdate(stream: number, increment: number): void {
    if (!this.over) this.sender.writer.numbers(frameType.windowUpdate << 8, stream, increment);
  }

  now(): number {
    return performance.now();
  }

  /** Called for a frame without any effect on requests. */
  idle(): void {
    if (!this.abuseBudget.idle()) this.calm('too many frames without effect');
  }

  countReply(): void {
    this.idle();
    if (++this.replies > maxReplies) this.calm('the peer does not read its replies');
  }

  calm(text: string): void {
    this.fail(errorCode.enhanceYourCalm, text);
  }

  // ── streams ───────────────────────────────────────────────────────────────────────────────────────────────────

  ready(stream: Stream): void {
    if (!stream.gone) this.sender.list(stream);
  }

  reset(stream: Stream, code: number): void {
    if (stream.gone) return;
    const { id, remoteDone } = stream;
    this.resetsSent++;
    this.remove(stream);
    if (this.over) return;
    if (!remoteDone) this.resets.add(id);
    this.sender.writer.numbers(frameType.rstStream << 8, id, code);
  }

  /** Resets a stream that has no object. */
  resetUnknown(id: number, code: number): void {
    this.resets.add(id);
    this.sender.writer.numbers(frameType.rstStream << 8, id, code);
  }

  /** Handles a stream error of the peer. */
  fault(stream: Stream, code: number, text: string): void {
    this.reset(stream, code);
    stream.onGone(new ProxyError(this.role.server ? 'BadRequest' : 'UpstreamProtocol', text));
    if (!this.abuseBudget.reset()) this.calm('too many invalid streams');
  }

  ended(stream: Stream): void {
    this.remove(stream);
  }

  sent(stream: Stream): void {
    stream.onSent();
    if (stream.remoteDone && !stream.gone) this.ended(stream);
  }

  remove(stream: Stream): void {
    if (stream.gone) return;
    stream.gone = true;
    stream.forget();
    this.windows.release(stream);
    this.streams.delete(stream.id);
    this.role.left(stream);
  }

  // ── writing ───────────────────────────────────────────────────────────────────────────────────────────────────

  stalled(stream: Stream): void {
    // A server may read a request body slowly; the client waits, as with HTTP/1.1.
    if (stream.stallDeadline !== 0 || !this.role.server) return;
    stream.stallDeadline = deadlineIn(this.limits.writeTimeout);
    stream.moved = 0;
  }

  progress(stream: Stream, bytes: number): void {
    if (bytes >= 256 || stream.queued === 0) this.abuseBudget.useful(4);
    if (stream.stallDeadline === 0) return;
    stream.moved += bytes;
    // Tiny window updates do not count as progress (CVE-2019-9511).
    if (stream.moved >= 1024 || stream.queued === 0) stream.stallDeadline = 0;
  }

  flushed(): void {
    if (this.socket.writableNeedDrain) {
      if (this.writeDeadline === 0) this.writeDeadline = deadlineIn(this.limits.writeTimeout);
    } else {
      this.replies = 0;
    }
    this.role.flushed();
  }

  drained(): void {
    if (this.socket.isPaused() && this.waiting.length === 0) this.socket.resume();
    this.writeDeadline = 0;
    this.replies = 0;
    this.sender.writer.drained();
    this.sender.writer.wake();
    this.role.flushed();
  }

  // ── closing ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Checks deadlines, as ServedConnection.sweep() describes. */
  sweep(now: number, hurried: number): boolean {
    this.abuseBudget.tick();
    this.windows.sweep(now);
    if (this.deadline !== 0 && now > this.deadline) {
      this.lingering ??= new LingeringClose();
      if (this.lingering.goesOn(this.lingered, false)) this.deadline = deadlineIn(lingerMs);
      else this.destroy(null);
      return false;
    }
    if (this.writeDeadline !== 0 && hurried > this.writeDeadline) {
      this.destroy(this.lost('the peer stopped reading'));
      return true;
    }
    if (this.over) return false;
    if (this.frameDeadline !== 0 && now > this.frameDeadline) {
      this.fail(errorCode.cancel, 'a frame arrives too slowly');
      return false;
    }
    let stalled = false;
    for (const stream of this.streams.values()) {
      if (stream.deadline !== 0 && now > stream.deadline) {
        stream.deadline = 0;
        stream.onExpired();
      }
      stream.look(now);
      if (stream.stallDeadline !== 0 && hurried > stream.stallDeadline) {
        stalled = true;
        this.onStall(stream);
      }
      if (this.over) return stalled;
    }
    return stalled;
  }

  /** Memory in use, in bytes: incomplete frames, held bodies and unsent data. */
  get buffered(): number {
    let bytes = this.partial + this.sender.writer.buffered;
    for (const { length } of this.waiting) bytes += length;
    for (const stream of this.streams.values()) bytes += stream.queued + stream.held;
    return bytes;
  }

  /** The part of `buffered` that is used by incomplete frames and field blocks. */
  get partial(): number {
    return this.receiver.buffered;
  }

  /** A client may read some responses later, but one that reads nothing at all is disconnected (CVE-2019-9517). */
  private onStall(stream: Stream): void {
    let others = false;
    for (const each of this.streams.values()) if (each.stallDeadline === 0) others = true;
    if (!others || this.sender.starved) return this.calm('flow control has stalled the connection');
    this.reset(stream, errorCode.cancel);
    stream.onGone(this.lost('flow control has stalled the stream'));
  }

  /** Sends the first GOAWAY of a graceful shutdown. New streams of the peer are still accepted. */
  announceEnd(): void {
    this.sender.writer.numbers(frameType.goaway << 8, 0, lastStreamId, errorCode.noError);
    this.ping();
  }

  ping(): void {
    this.sender.writer.payload(frameType.ping << 8, 0, drainPing);
  }

  /** Sends the final GOAWAY. New streams of the peer are ignored. */
  takeNoMore(): void {
    if (this.lastTaken !== lastStreamId || this.over) return;
    this.lastTaken = this.lastPeer;
    this.sender.writer.numbers(frameType.goaway << 8, 0, this.lastPeer, errorCode.noError);
  }

  /** Closes the connection without an error. Open streams are aborted. */
  end(): void {
    if (this.over) return;
    if (this.lastTaken === lastStreamId) this.takeNoMore();
    this.finish(this.lost('the connection has ended'));
  }

  /** Handles a protocol error of the peer: sends GOAWAY and closes the connection. */
  fail(code: number, detail: Detail): void {
    if (this.over) return;
    this.sender.writer.numbers(frameType.goaway << 8, 0, this.lastPeer, code);
    const cause = this.role.server ? 'BadRequest' : 'UpstreamProtocol';
    this.finish(new ProxyError(cause, prefixedDetail(`${codeName(code)}: `, detail)));
  }

  /** Closes a connection that uses too much memory, at once if the peer would not read the GOAWAY. */
  shed(cause: ProxyError): void {
    if (this.socket.writableNeedDrain) return this.destroy(cause);
    this.sender.writer.numbers(frameType.goaway << 8, 0, this.lastPeer, errorCode.enhanceYourCalm);
    this.finish(cause);
  }

  private finish(cause: ProxyError): void {
    this.over = true;
    this.deadline = deadlineIn(lingerMs);
    const streams = this.streams.size;
    this.dropStreams(cause);
    this.role.failed(cause, streams);
    this.sender.writer.end();
    this.role.flushed();
  }

  /** `cause` is null if nothing is lost. */
  destroy(cause: ProxyError | null): void {
    this.cut(cause ?? 'the connection was lost', cause !== null);
  }

  /** Only creates the error, with its stack trace, if streams are open, which is rare. */
  private cut(cause: ProxyError | string, reset: boolean): void {
    this.over = true;
    this.deadline = 0;
    this.writeDeadline = 0;
    if (this.streams.size > 0) this.dropStreams(typeof cause === 'string' ? this.lost(cause) : cause);
    this.windows.releaseOwnGrowth();
    this.sender.writer.drop();
    if (reset) resetSocket(this.socket);
    else this.socket.destroy();
  }

  private dropStreams(cause: ProxyError): void {
    for (const stream of this.streams.values()) {
      this.remove(stream);
      stream.onGone(cause);
    }
  }

  private lost(text: string): ProxyError {
    return new ProxyError(this.role.server ? 'ClientAbort' : 'UpstreamReset', text, { retry: 'idempotent' });
  }

  inputEnded(): void {
    // HTTP/2 has no half-closed connections.
    if (this.over) this.socket.end();
    else this.cut('the peer closed the connection', true);
  }

  closed(): void {
    try {
      this.cut('the peer closed the connection', true);
    } finally {
      this.role.closed();
    }
  }
}
