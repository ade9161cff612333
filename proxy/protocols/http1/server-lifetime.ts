// When and how the connection of an HTTP/1.1 client ends: timeouts, shutdown, lack of memory, and closing without losing
// a response. ServerConnection adds the handling of requests. It is a subclass, so that an idle connection is one object.
//
//   open ─▶ discard: the rest of an unwanted body ─▶ open …  ─▶ linger: our side has ended, and input is discarded
//     └──▶ tunnel: after 101                                    dead: reset or closed

import type { Socket } from 'node:net';
import type { ConnectionMemory } from '#proxy/protocols/exchange/client-memory.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import { ProxyError, type ProxyErrorCode, type Detail } from '#proxy/protocols/exchange/error.ts';
import type { Peer } from '#proxy/protocols/exchange/exchange.ts';
import { BodyPace } from '#proxy/protocols/http/body-pace.ts';
import { clock, deadlineIn } from '#proxy/protocols/http/clock.ts';
import { idleWhenClosing, nextSweep } from '#proxy/protocols/http/limits.ts';
import { LingeringClose } from '#proxy/protocols/http/lingering.ts';
import { MessageParser } from './parser.ts';
import type { RequestReader } from './request-reader.ts';
import { errorHead } from '#proxy/protocols/http/response-head.ts';
import type { ServerContext, TunnelEnd } from '#proxy/protocols/http/server-context.ts';
import { exchangePhase, type ServerExchange } from './server-exchange.ts';
import { resetSocket } from '#proxy/protocols/http/socket-events.ts';
import { UnflushedResponses } from './unflushed-responses.ts';
import { checksUntilIdle } from './tunnel.ts';
import type { WriteBatch } from '#proxy/protocols/http/write-batch.ts';

export const mode = { open: 0, discard: 1, tunnel: 2, linger: 3, dead: 4 } as const;

export abstract class ServerLifetime {
  abstract readonly writer: WriteBatch;
  abstract readonly peer: Peer;
  abstract readonly memory: ConnectionMemory;
  protected abstract readonly reader: RequestReader;
  protected readonly socket: Socket;
  protected readonly context: ServerContext;
  protected readonly parser: MessageParser;
  protected mode: number = mode.open;
  protected exchange: ServerExchange | null = null;
  protected readonly unsettled = new UnflushedResponses();
  requestDone = true;
  protected halfClosed = false;
  /** Bytes that were dropped from the current request body, or while lingering. */
  protected discarded = 0;
  private lingering: LingeringClose | null = null;
  /** When the current wait for the client times out; 0 if there is none. */
  protected deadline: number;
  readonly madeAt: number = clock.now;
  /** When the connection last became idle. */
  private answeredAt: number = clock.now;
  /** The connection closes after the next response. */
  protected last = false;
  protected pace: BodyPace | null = null;
  protected writeDeadline = 0;

  constructor(socket: Socket, context: ServerContext) {
    this.socket = socket;
    this.context = context;
    this.parser = new MessageParser('request', context.limits);
    this.deadline = deadlineIn(context.keepAliveTimeout);
  }

  /** Called when the rest of the current request will not arrive. */
  protected abstract endUpload(cause: ProxyError): void;

  sweep(now: number, hurried: number): boolean {
    if (this.deadline !== 0 && now > this.deadline) this.expire();
    if (!this.requestDone) this.checkBodyRate(now);
    if (this.writeDeadline === 0 || hurried <= this.writeDeadline) return false;
    this.giveUp(new ProxyError('ClientAbort', 'the client stopped reading its response'));
    return true;
  }

  private checkBodyRate(now: number): void {
    const { exchange, parser } = this;
    const waits = exchange?.body?.wanted === true && exchange.phase === exchangePhase.waiting && !this.reader.holds;
    // Until the request has ended, `bytesIn` is the size of its head.
    const received = parser.bytes - (exchange?.bytesIn ?? 0);
    if (!waits) this.pace = null;
    else if (this.pace === null) this.pace = new BodyPace(now, received);
    else if (this.pace.tooSlow(now, received, this.context.limits)) {
      this.refuse('RequestTimeout', 'the request body arrives too slowly');
    }
  }

  get buffered(): number {
    return this.parser.buffered + this.writer.buffered + this.reader.heldBytes + (this.exchange?.kept ?? 0);
  }

  dropHead(): number {
    if (this.mode !== mode.open || this.exchange !== null || !this.parser.inHead) return 0;
    this.refuse('Overloaded', 'out of memory for clients');
    return this.parser.drop();
  }

  shed(cause: ProxyError): void {
    const waits = this.exchange?.phase === exchangePhase.waiting;
    // Queued data for a client that does not read would stay in memory until it does.
    if (waits && this.mode === mode.open && this.writer.buffered === 0) this.refuseFor(cause);
    else this.giveUp(cause);
  }

  /** Takes effect after the next response. */
  close(): void {
    if (this.last) return;
    this.last = true;
    if (this.mode === mode.open && this.exchange === null && this.parser.idle) this.awaitRequest();
  }

  get idleSince(): number {
    const isIdle = this.mode === mode.open && this.exchange === null && this.parser.idle && this.writer.buffered === 0;
    return isIdle ? this.answeredAt : Number.POSITIVE_INFINITY;
  }

  /** Sends FIN and frees the descriptor, without waiting for the client to close its side. */
  closeIdle(): void {
    this.linger();
    this.socket.destroySoon();
  }

  countCut(cut: Cut): void {
    if (this.mode === mode.tunnel) cut.tunnels++;
    else if (this.exchange !== null || this.writer.buffered > 0) cut.requests++;
  }

  destroy(): void {
    this.giveUp(new ProxyError('ShuttingDown', 'the listener has closed'));
  }

  protected awaitRequest(): void {
    const { closing, keepAliveTimeout } = this.context;
    this.answeredAt = clock.now;
    this.deadline = deadlineIn(closing || this.last ? Math.min(idleWhenClosing, keepAliveTimeout) : keepAliveTimeout);
  }

  protected watchTunnel(): void {
    this.deadline = deadlineIn(this.context.limits.tunnelTimeout / checksUntilIdle);
  }

  /** Closes a tunnel: with a close message if the protocol has one, else at once or at the deadline of a shutdown. */
  leaveTunnel(reason: TunnelEnd): void {
    const { exchange } = this;
    const { limits, onTunnelEnded } = this.context;
    if (this.mode !== mode.tunnel || exchange === null) return;
    if (exchange.down?.closeRequested !== true) onTunnelEnded?.(reason);
    if (exchange.sendClose()) this.deadline = deadlineIn(limits.tunnelCloseTimeout);
    else if (reason !== 'shutdown') this.giveUp(new ProxyError('ShuttingDown', `the tunnel was ended: ${reason}`));
  }

  // ── closing ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Half-closes the connection and discards further data, so that a reset does not destroy the response (RFC 9112 9.6). */
  protected linger(): void {
    if (this.mode >= mode.linger) return;
    this.mode = mode.linger;
    this.discarded = 0;
    this.writer.end();
    this.deadline = deadlineIn(this.context.limits.lingerTimeout);
    this.reader.release();
  }

  /** Handles a client error: sends an error response unless a response is in progress, and closes the connection. */
  protected refuse(code: ProxyErrorCode, detail: Detail): void {
    this.refuseFor(new ProxyError(code, detail));
  }

  private refuseFor(cause: ProxyError): void {
    const { exchange } = this;
    if (exchange !== null && exchange.phase >= exchangePhase.responding) {
      this.endUpload(cause);
      return;
    }
    const before = this.mode;
    const text = errorHead(cause.status);
    this.exchange = null;
    this.linger();
    if (exchange !== null) {
      exchange.bytesIn = this.parser.bytes;
      exchange.onGone(cause);
      exchange.status = cause.status;
      exchange.bytesOut += text.length;
      this.unsettled.add(exchange);
    } else if (before === mode.discard) {
      return;
    } else {
      this.context.onRefused(cause, this.peer);
    }
    this.writer.add(text);
  }

  private expire(): void {
    this.deadline = 0;
    const { exchange } = this;
    switch (this.mode) {
      case mode.open:
        if (exchange === null && this.parser.idle) this.linger();
        else if (exchange === null) this.refuse('RequestTimeout', 'the request head arrives too slowly');
        else if (exchange.body?.wanted === true) this.refuse('RequestTimeout', 'the request body arrives too slowly');
        else if (this.halfClosed && !exchange.isStalled()) this.deadline = deadlineIn(nextSweep);
        else if (this.halfClosed)
          this.giveUp(new ProxyError('ClientAbort', 'the client had half-closed the connection'));
        break;
      case mode.discard:
        this.linger();
        break;
      case mode.linger:
        this.expireLinger();
        break;
      default:
        if (exchange?.isTunnelActive === true) this.watchTunnel();
        else this.leaveTunnel('idle');
    }
  }

  private expireLinger(): void {
    this.lingering ??= new LingeringClose();
    if (this.lingering.goesOn(this.discarded, !this.requestDone && !this.halfClosed)) {
      this.deadline = deadlineIn(this.context.limits.lingerTimeout);
    } else if (this.writeDeadline !== 0) {
      // The response is still being sent, with its own deadline.
      this.deadline = this.writeDeadline + 1;
    } else {
      this.kill(null);
    }
  }

  protected giveUp(cause: ProxyError): void {
    if (this.mode === mode.dead) return;
    const { exchange } = this;
    this.mode = mode.dead;
    this.exchange = null;
    if (exchange !== null) {
      if (!this.requestDone) exchange.bytesIn = this.parser.bytes;
      exchange.onGone(cause);
      this.unsettled.add(exchange);
    }
    this.kill(cause);
  }

  private kill(cause: ProxyError | null): void {
    const { socket, writer } = this;
    this.mode = mode.dead;
    this.deadline = 0;
    this.writeDeadline = 0;
    this.reader.drop();
    this.unsettled.lose(writer.buffered > 0 ? cause : null);
    writer.drop();
    if (cause === null) socket.destroy();
    else resetSocket(socket);
  }

  closed(): void {
    try {
      // Usually nothing is aborted, so the error, with its stack trace, is only created if needed.
      if (this.exchange !== null || this.writer.buffered > 0) {
        this.giveUp(new ProxyError('ClientAbort', 'the client closed the connection'));
      } else if (this.mode !== mode.dead) {
        this.kill(null);
      }
    } finally {
      // A bug above must not keep the connection's place at the listener's limit.
      this.context.onClosed(this);
    }
  }
}
