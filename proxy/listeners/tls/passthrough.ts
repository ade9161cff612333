// A TLS connection that a backend terminates: bytes are copied in both directions, with backpressure and half-closing.
// It counts towards the connection limits of its port, and has the timeouts of a tunnel. The gateway cannot see where
// requests end, so a drain leaves it open until tunnels are closed.

import type { Socket } from 'node:net';
import { ConnectionMemory } from '#proxy/protocols/exchange/client-memory.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Outcome, Peer } from '#proxy/protocols/exchange/exchange.ts';
import { deadlineIn } from '#proxy/protocols/http/clock.ts';
import {
  addressOf,
  peerOf,
  type ServedConnection,
  type ServerContext,
  type TunnelEnd,
} from '#proxy/protocols/http/server-context.ts';
import { ownSocket, resetSocket } from '#proxy/protocols/http/socket-events.ts';

/** Connects one client connection to its backend. */
export interface PassthroughRoute {
  /** Calls `connected` or `failed`, unless `close` comes first. */
  open(connection: Passthrough): void;
  close(peer: Peer, outcome: Omit<Outcome, 'status'>): void;
}

export class Passthrough implements ServedConnection {
  /** Like other tunnels, it is exempt from `connectionLifetime`. */
  readonly madeAt: number = Number.POSITIVE_INFINITY;
  readonly memory: ConnectionMemory;
  readonly peer: Peer;
  private readonly client: Socket;
  private readonly context: ServerContext;
  private readonly route: PassthroughRoute;
  private backend: Socket | null = null;
  private openSockets = 1;
  private error: ProxyError | null = null;
  private idleDeadline = never;
  private writeDeadline = never;
  private closeDeadline = never;

  /** `client` is paused, and its ClientHello is still to be read. */
  constructor(client: Socket, context: ServerContext, route: PassthroughRoute) {
    this.client = client;
    this.context = context;
    this.route = route;
    this.memory = new ConnectionMemory(this, context.clientOf(addressOf(client)));
    this.peer = peerOf(client, this.memory);
    this.relay(client, () => this.backend);
  }

  connected(backend: Socket): void {
    this.backend = backend;
    this.openSockets++;
    this.relay(backend, () => this.client);
    this.client.resume();
  }

  failed(error: ProxyError): void {
    this.error ??= error;
    this.destroy();
  }

  shed(cause: ProxyError): void {
    this.failed(cause);
  }

  get buffered(): number {
    return bufferedIn(this.client) + (this.backend === null ? 0 : bufferedIn(this.backend));
  }

  dropHead(): number {
    return 0;
  }

  sweep(now: number, hurried: number): boolean {
    if (hurried > this.writeDeadline) {
      this.failed(new ProxyError('ClientAbort', 'the client has stopped reading'));
      return true;
    }
    if (now > this.closeDeadline) this.destroy();
    else if (now > this.idleDeadline) this.leaveTunnel('idle');
    return false;
  }

  close(): void {}

  leaveTunnel(reason: TunnelEnd): void {
    if (this.closeDeadline !== never) return;
    this.closeDeadline = deadlineIn(this.context.limits.farewellTimeout);
    this.context.onTunnelEnded?.(reason);
    this.client.destroySoon();
    this.backend?.destroySoon();
  }

  countCut(cut: Cut): void {
    cut.tunnels++;
  }

  destroy(): void {
    resetSocket(this.client);
    if (this.backend !== null) resetSocket(this.backend);
  }

  private relay(socket: Socket, other: () => Socket | null): void {
    ownSocket(socket, {
      receive: (data) => {
        const { tunnelTimeout, writeTimeout } = this.context.limits;
        const to = other();
        this.idleDeadline = deadlineOf(tunnelTimeout);
        if (to?.writable !== true || to.write(data)) return;
        socket.pause();
        if (to === this.client) this.writeDeadline = deadlineOf(writeTimeout);
      },
      inputEnded: () => void other()?.end(),
      drained: () => {
        if (socket === this.client) this.writeDeadline = never;
        other()?.resume();
      },
      closed: () => {
        other()?.destroySoon();
        if (--this.openSockets === 0) this.finish();
        else this.writeDeadline = Math.min(this.writeDeadline, deadlineOf(this.context.limits.writeTimeout));
      },
    });
  }

  private finish(): void {
    const { client, error } = this;
    this.route.close(this.peer, { bytesIn: client.bytesRead, bytesOut: client.bytesWritten, error });
    this.context.onClosed(this);
  }
}

const never: number = Number.POSITIVE_INFINITY;

function deadlineOf(timeout: number): number {
  return timeout === 0 ? never : deadlineIn(timeout);
}

function bufferedIn(socket: Socket): number {
  return socket.readableLength + socket.writableLength;
}
