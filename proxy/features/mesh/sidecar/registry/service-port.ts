// A loopback port that represents one service and relays its connections to the outgoing listener.
//
// A client-side load balancer replaces the service name in the URL with the address that the registry lists. With one
// port for all services, the request would no longer identify its destination.

import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { guarded } from '#proxy/protocols/http/socket-events.ts';

/** Connections to the outgoing listener that a ServicePort has made, by their source port. */
export type RelayedConnections = Map<number, { readonly address: string; readonly service: string }>;

export interface PortDeps {
  readonly host: string;
  /** Null while the outgoing listener is closed. */
  readonly outgoing: () => Address | null;
  readonly relayed: RelayedConnections;
}

export class ServicePort implements Disposable {
  private readonly service: string;
  private readonly deps: PortDeps;
  private readonly server: Server;
  private readonly clients = new Set<Socket>();

  private constructor(service: string, deps: PortDeps) {
    this.service = service;
    this.deps = deps;
    this.server = createServer({ allowHalfOpen: true, noDelay: true }, (client) =>
      guarded(client, () => this.relay(client))(),
    );
  }

  static async open(service: string, port: number, deps: PortDeps): Promise<ServicePort> {
    const opened = new ServicePort(service, deps);
    await once(opened.server.listen(port, deps.host), 'listening');
    // A failed accept only affects that client.
    opened.server.on('error', () => {});
    return opened;
  }

  get port(): number {
    return boundPort(this.server);
  }

  [Symbol.dispose](): void {
    this.server.close();
    for (const client of this.clients) client.destroy();
  }

  /** The limits and timeouts of the outgoing listener apply, because the client's connection ends with the relayed one. */
  private relay(client: Socket): void {
    const { relayed, outgoing } = this.deps;
    const target = outgoing();
    if (target === null) return void client.destroy();
    const inner = connect({ ...target, noDelay: true });
    this.clients.add(client);
    // Not `pipeline`: it would drop a response that is still being written when the other direction fails.
    client.on('error', () => {}).once('close', () => (this.clients.delete(client), inner.destroy()));
    inner.on('error', () => client.resetAndDestroy()).once('end', () => client.once('finish', () => client.destroy()));
    inner.once('connect', () => {
      const { localPort = 0, localAddress: address = '' } = inner;
      const entry = { address, service: this.service };
      relayed.set(localPort, entry);
      inner.once('close', () => relayed.get(localPort) === entry && relayed.delete(localPort));
      client.pipe(inner).pipe(client);
    });
  }
}

export function boundPort(server: Server): number {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}
