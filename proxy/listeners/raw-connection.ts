// A connection of a port that does not speak HTTP. The listener admits and counts it, and a service reads and writes it.

import type { Socket } from 'node:net';
import type { ServedConnection, ServerContext } from '#proxy/protocols/http/server-context.ts';
import { disownSocket, resetSocket } from '#proxy/protocols/http/socket-events.ts';

export interface RawService {
  /** The protocols that TLS offers instead of those of HTTP. */
  readonly alpn: readonly string[];
  /** Takes over the socket, after the PROXY header and TLS. */
  accept(socket: Socket): void;
  /** Called when the listener wants the connection closed. */
  release(socket: Socket): void;
}

/** The service has its own deadlines and bounds its own memory. */
export class RawConnection implements ServedConnection {
  readonly buffered = 0;
  readonly memory = null;
  readonly madeAt = Number.POSITIVE_INFINITY;
  private readonly socket: Socket;
  private readonly service: RawService;

  constructor(socket: Socket, context: Pick<ServerContext, 'onClosed'>, service: RawService) {
    this.socket = socket;
    this.service = service;
    disownSocket(socket);
    socket.on('close', () => context.onClosed(this));
    // Takes effect in the next tick, so the service can still pause it.
    socket.resume();
    service.accept(socket);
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
