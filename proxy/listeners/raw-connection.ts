// A connection of a port that does not speak HTTP. The listener admits and counts it, and a service reads and writes it.

import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Revocation } from '#proxy/common/process/reauthorizer.ts';
import type { ServedConnection, ServerContext } from '#proxy/protocols/http/server-context.ts';
import { disownSocket, resetSocket } from '#proxy/protocols/http/socket-events.ts';

export interface RawClient {
  /** Tells the client that it is no longer admitted, logs that, and closes the connection. */
  revoke(revocation: Revocation): void;
}

export interface RawService {
  /** The protocols that TLS offers instead of those of HTTP. */
  readonly alpn: readonly string[];
  /** Takes over the socket, after the PROXY header and TLS. Returns undefined if it has closed the socket. */
  accept(socket: Socket): RawClient | undefined;
  /** Called when the listener wants the connection closed. */
  release(socket: Socket): void;
}

/** The service has its own deadlines and bounds its own memory. */
export class RawConnection implements ServedConnection {
  readonly buffered = 0;
  readonly memory = null;
  readonly madeAt = Number.POSITIVE_INFINITY;
  readonly client: RawClient | undefined;
  private readonly socket: Socket;
  private readonly service: RawService;

  constructor(socket: Socket, context: Pick<ServerContext, 'onClosed'>, service: RawService) {
    this.socket = socket;
    this.service = service;
    disownSocket(socket);
    socket.on('close', () => context.onClosed(this));
    // Takes effect in the next tick, so the service can still pause it.
    socket.resume();
    this.client = service.accept(socket);
  }

  /** The certificate that the client has presented, if any. */
  get certificate(): X509Certificate | undefined {
    return this.socket instanceof TLSSocket ? this.socket.getPeerX509Certificate() : undefined;
  }

  close(): void {
    this.service.release(this.socket);
  }

  destroy(): void {
    resetSocket(this.socket);
  }

  dropHead(): number {
    return 0;
  }

  sweep(): boolean {
    return false;
  }

  countCut(): void {}
}
