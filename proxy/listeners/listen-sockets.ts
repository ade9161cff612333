// The listening sockets of a port. libuv accepts one connection per socket and loop iteration, which takes many milliseconds
// in a busy thread: of 1,000 clients that connected at once, the last one waited for more than a second. If ports can be
// shared, a listener therefore has several sockets, and the kernel distributes connections among them.

import { createServer, type AddressInfo, type ListenOptions, type Server, type Socket } from 'node:net';
import { guarded } from '#proxy/protocols/http/socket-events.ts';
import { adjustKeepAlive } from '#proxy/common/process/keep-alive.ts';
import { bindServer } from '#proxy/common/process/machine.ts';

const backlog = 4096;
/**
 * TCP keep-alive delay in milliseconds. Without it, a client that has vanished would keep its connection forever if silence
 * is allowed, as during gRPC calls. The kernel sends ten probes within ten seconds.
 */
const probeAfterMs = 60_000;
/** Number of sockets, each with a file descriptor. More of them were not faster. */
const socketsOfSharedPort = 8;

export interface ListenAddress {
  /** `` means all addresses. */
  readonly host: string;
  readonly port: number;
  readonly reusePort: boolean;
}

export class ListenSockets {
  /** Set by listen(). */
  host = '';
  port = 0;
  private readonly onConnection: (socket: Socket) => void;
  private readonly onError: (error: NodeJS.ErrnoException) => void;
  private readonly servers: Server[] = [];

  /** `onError`: accept() has failed. The loop continues with the next connection. */
  constructor(onConnection: (socket: Socket) => void, onError: (error: NodeJS.ErrnoException) => void) {
    this.onConnection = onConnection;
    this.onError = onError;
  }

  /** Rejects with the system error if the address cannot be bound. No socket listens then. */
  async listen({ host, port, reusePort }: ListenAddress): Promise<void> {
    const options = { reusePort, backlog };
    const first = await bindServer(host, (address) => this.open({ ...options, host: address, port }));
    this.servers.push(first);
    ({ address: this.host, port: this.port } = first.address() as AddressInfo);
    try {
      while (reusePort && this.servers.length < socketsOfSharedPort) {
        this.servers.push(await this.open({ ...options, host: this.host, port: this.port }));
      }
    } catch (error) {
      this.close();
      throw error;
    }
  }

  get listening(): boolean {
    return this.servers.some((server) => server.listening);
  }

  close(): void {
    for (const server of this.servers) if (server.listening) server.close();
  }

  private open(options: ListenOptions): Promise<Server> {
    const { promise, resolve, reject } = Promise.withResolvers<Server>();
    const server = createServer({
      noDelay: true,
      allowHalfOpen: true,
      pauseOnConnect: true,
      keepAlive: true,
      keepAliveInitialDelay: probeAfterMs,
    });
    server.on('connection', (socket) => {
      adjustKeepAlive(socket);
      guarded(socket, this.onConnection)(socket);
    });
    server.once('error', reject);
    server.listen(options, () => {
      server.off('error', reject);
      server.on('error', this.onError);
      resolve(server);
    });
    return promise;
  }
}
