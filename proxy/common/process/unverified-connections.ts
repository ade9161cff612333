// Limits a server's unverified connections. At the limit, a new connection evicts the oldest connection of the address
// that has the most. A flood therefore cannot lock out a peer that finishes quickly, and descriptors remain for
// traffic. Used by the admin pages, the operator's push port and the admission webhook.

import type { Server, Socket } from 'node:net';

export class UnverifiedConnections {
  turnedOut = 0;
  private readonly maxConnections: number;
  held = 0;
  /** By address of the peer, then by its port, oldest first. */
  private readonly sockets = new Map<string, Map<number, Socket>>();

  /** Must be created before the server accepts connections. */
  constructor(server: Server, maxConnections: number) {
    this.maxConnections = maxConnections;
    server.on('connection', (socket) => this.admit(socket));
    // Accepting can fail when the machine is out of descriptors or memory. The peer will retry.
    server.on('error', () => undefined);
  }

  /** Exempts a verified peer from eviction. `socket` may be the TLS socket that wraps the admitted one. */
  vouch({ remoteAddress = '', remotePort = 0 }: Peer): void {
    this.drop(remoteAddress, remotePort);
  }

  private admit(socket: Socket): void {
    // A closed socket no longer reports its address and port.
    const { remoteAddress = '', remotePort = 0 } = socket;
    const ofAddress = this.sockets.get(remoteAddress) ?? new Map<number, Socket>();
    this.sockets.set(remoteAddress, ofAddress);
    if (!ofAddress.has(remotePort)) this.held++;
    ofAddress.set(remotePort, socket);
    socket.once('close', () => {
      if (this.sockets.get(remoteAddress)?.get(remotePort) === socket) this.drop(remoteAddress, remotePort);
    });
    if (this.held > this.maxConnections) this.turnOut();
  }

  private turnOut(): void {
    let [address, maxConnections] = ['', 0];
    for (const [each, { size }] of this.sockets) if (size > maxConnections) [address, maxConnections] = [each, size];
    for (const [port, oldest] of this.sockets.get(address) ?? []) {
      this.drop(address, port);
      this.turnedOut++;
      oldest.destroy();
      return;
    }
  }

  private drop(address: string, port: number): void {
    const ofAddress = this.sockets.get(address);
    if (ofAddress?.delete(port) === true) this.held--;
    if (ofAddress?.size === 0) this.sockets.delete(address);
  }
}

interface Peer {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}
