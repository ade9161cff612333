// The ports of the emulated registry. Most applications never use them, so the rest of this folder is loaded on first use.
//
//   application ─ where is stock? ─▶ --registry (HTTP), +1000 (gRPC of Nacos) ─▶ 127.0.0.1:41234
//   application ─ GET /x ─▶ 127.0.0.1:41234 ─▶ outgoing listener, as a request for the host `stock`

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { ExchangeHandler } from '#proxy/protocols/exchange/exchange.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { readdress } from '../redirects.ts';
import { nacosGrpcOffset } from '../settings.ts';
import { registryBounds } from './bounds.ts';
import type { CatalogDeps } from './catalog.ts';
import type { Emulation } from './emulation.ts';
import { boundPort, type RelayedConnections } from './service-port.ts';

/** Routes the requests that have come through the port of a service to that service. */
export function byServicePort(relayed: RelayedConnections, next: ExchangeHandler): ExchangeHandler {
  return (exchange) => {
    const from = relayed.get(exchange.peer.port);
    if (from?.address === exchange.peer.address) readdress(exchange, from.service);
    next(exchange);
  };
}

export class RegistryPorts implements AsyncDisposable {
  private readonly deps: CatalogDeps;
  private readonly metrics: Metrics;
  private readonly sockets = new Set<Socket>();
  private emulation: Promise<Emulation> | null = null;

  // Clients keep their connection between two polls, which are 30 seconds apart.
  private readonly http = createHttpServer({ keepAliveTimeout: 120_000 }, (request, response) => {
    this.use(request.socket, (emulation) => emulation.answer(request, response));
  });
  private readonly grpc = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => {
    socket.on('error', () => {});
    this.use(socket, (emulation) => emulation.serveGrpc(socket));
  });

  private constructor(deps: CatalogDeps, metrics: Metrics) {
    this.deps = deps;
    this.metrics = metrics;
    for (const server of [this.http, this.grpc]) {
      server.maxConnections = registryBounds.connections;
      server.on('connection', (socket: Socket) => {
        this.sockets.add(socket.once('close', () => this.sockets.delete(socket)));
      });
    }
  }

  static async open(port: number, deps: CatalogDeps, metrics: Metrics): Promise<RegistryPorts> {
    const ports = new RegistryPorts(deps, metrics);
    await ports.listen(port);
    // After a restart, the application calls its cached ports before it queries the registry again.
    if (deps.file !== '' && existsSync(deps.file)) await (await ports.load()).catalog.settled();
    return ports;
  }

  get port(): number {
    return boundPort(this.http);
  }

  /** The visible services may have changed. */
  refresh(): void {
    this.emulation?.then(({ catalog }) => catalog.refresh()).catch((error: unknown) => this.failed(error));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.http.close();
    this.grpc.close();
    for (const socket of this.sockets) socket.destroy();
    await (await this.emulation)?.catalog[Symbol.asyncDispose]();
  }

  private async listen(port: number): Promise<void> {
    const { host } = this.deps;
    // If the system picks the port, the matching gRPC port may be in use.
    for (let triesLeft = port === 0 ? 20 : 1; !this.grpc.listening; triesLeft--) {
      try {
        await once(this.http.listen(port, host), 'listening');
        await once(this.grpc.listen(this.port + nacosGrpcOffset, host), 'listening');
      } catch (error) {
        this.http.close();
        if (triesLeft > 1) continue;
        const reason = messageOf(error);
        const needed = `--registry needs the ports ${port} and ${port + nacosGrpcOffset}`;
        throw new SettingsError(`${needed}: ${reason}; choose another port, or --registry off`);
      }
    }
    for (const server of [this.http, this.grpc]) server.on('error', (error) => this.failed(error));
  }

  private load(): Promise<Emulation> {
    return (this.emulation ??= import('./emulation.ts').then(
      ({ Emulation }) => new Emulation(this.deps, this.metrics),
    ));
  }

  private use(socket: Socket, serve: (emulation: Emulation) => Promise<void>): void {
    this.load()
      .then(serve)
      .catch((error: unknown) => {
        this.failed(error);
        socket.destroy();
      });
  }

  private failed(error: unknown): void {
    this.deps.log.error({ err: error }, 'the emulated registry cannot serve a client');
  }
}
