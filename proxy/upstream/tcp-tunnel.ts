// The TCP connection for a client's CONNECT request. As a Body it yields the server's bytes; the client's bytes come
// from the request's tunnel.

import type { Socket } from 'node:net';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { ownSocket, resetSocket, type SocketOwner } from '#proxy/protocols/http/socket-events.ts';
import type { UpstreamCallbacks } from './upstream.ts';

export class TcpTunnel implements Body, SocketOwner {
  readonly length = -1;
  private readonly socket: Socket;
  private readonly client: Body | null;
  private sink: BodySink | null = null;
  private paused = false;
  private clientEnded = false;
  private serverEnded = false;
  private over = false;

  constructor(socket: Socket, client: Body | null) {
    this.socket = socket;
    this.client = client;
    ownSocket(socket, this);
    socket.pause();
  }

  /** Status 101 represents an accepted tunnel, whichever status the client's protocol uses. */
  open(callbacks: Pick<UpstreamCallbacks, 'head'>): void {
    callbacks.head({ status: 101, reason: '', headers: new HeaderList() }, this);
    if (this.over) return;
    this.client?.start({
      chunk: (data) => {
        if (!this.over && !this.socket.write(data)) this.client?.pause();
      },
      end: () => {
        this.clientEnded = true;
        this.socket.end();
      },
      error: () => this.abandon(),
    });
  }

  // ── body of the response ──

  start(sink: BodySink): void {
    this.sink = sink;
    if (this.over) sink.error(lost);
    else if (!this.paused) this.socket.resume();
  }

  pause(): void {
    this.paused = true;
    this.socket.pause();
  }

  resume(): void {
    this.paused = false;
    if (this.sink !== null && !this.over) this.socket.resume();
  }

  cancel(): void {
    this.abandon();
  }

  // ── from the socket ──

  receive(data: Buffer): void {
    this.sink?.chunk(data);
  }

  inputEnded(): void {
    this.serverEnded = true;
    this.sink?.end(null);
  }

  drained(): void {
    if (!this.clientEnded) this.client?.resume();
  }

  closed(): void {
    if (this.over) return;
    this.over = true;
    if (!this.clientEnded) this.client?.cancel(null);
    if (!this.serverEnded) this.sink?.error(lost);
  }

  private abandon(): void {
    if (this.over) return;
    this.over = true;
    resetSocket(this.socket);
    if (!this.clientEnded) this.client?.cancel(null);
  }
}

const lost = new ProxyError('UpstreamReset', 'the server has closed the connection of the tunnel');
