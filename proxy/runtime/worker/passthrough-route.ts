// Connects a passed-through TLS connection to an endpoint of its Service, and records it for the access log and the metrics
// when it ends. Like a tunnel, it survives configuration changes, and is closed a while after its route was removed.

import type { EndpointsContent } from '#proxy/common/contract/units/units.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Outcome, Peer } from '#proxy/protocols/exchange/exchange.ts';
import type { Passthrough, PassthroughRoute } from '#proxy/listeners/tls/passthrough.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import type { RequestObserver } from '#proxy/telemetry/metrics/record.ts';
import type { OpenTunnel, Tunnels } from '#proxy/runtime/request/tunnels.ts';
import { connect, type ConnectDeps } from '#proxy/upstream/connections/connect.ts';
import { endpointServers } from '#proxy/upstream/balancing/endpoint-servers.ts';
import { connectionRecord } from './connection-record.ts';
import type { Hosts } from './routes.ts';

export interface Backends {
  readonly connectDeps: ConnectDeps;
  endpointsOf(unit: string): EndpointsContent | null;
}

interface PassthroughDeps {
  readonly listener: string;
  readonly hosts: Hosts;
  readonly backends: Backends;
  readonly tunnels: Tunnels;
  readonly observer: RequestObserver;
}

type Servers = ReturnType<typeof endpointServers>;

const maxAttempts = 3;

export class ServiceRoute implements PassthroughRoute, OpenTunnel {
  unroutedAt = 0;
  private readonly deps: PassthroughDeps;
  private readonly host: string;
  private readonly endpoints: string;
  private readonly owner: string;
  private readonly time = Date.now();
  private readonly startedAt = performance.now();
  private connection: Passthrough | null = null;
  private cancel: (() => void) | null = null;
  private endpoint = '';

  constructor(deps: PassthroughDeps, host: string, endpoints: string) {
    this.deps = deps;
    this.host = host;
    this.endpoints = endpoints;
    this.owner = deps.hosts.choose(host)?.name ?? '';
  }

  open(connection: Passthrough): void {
    this.connection = connection;
    this.deps.tunnels.add(this);
    this.attempt(connection, candidates(this.deps.backends.endpointsOf(this.endpoints), connection.peer.address));
  }

  isRouted(): boolean {
    return this.deps.hosts.choose(this.host)?.content.tls?.passthrough !== undefined;
  }

  end(): void {
    this.connection?.leaveTunnel('route');
  }

  close(peer: Peer, { error, ...bytes }: Omit<Outcome, 'status'>): void {
    const { listener, tunnels, observer } = this.deps;
    this.cancel?.();
    tunnels.remove(this);
    observer.done({
      ...connectionRecord(listener, error, peer),
      ...bytes,
      owner: this.owner,
      method: 'CONNECT',
      target: this.host,
      authority: this.host,
      scheme: 'https',
      time: this.time,
      durationMs: performance.now() - this.startedAt,
      tags: [`TLS passthrough to ${this.endpoint || this.endpoints}`],
    });
  }

  private attempt(connection: Passthrough, [server, ...others]: Servers, last?: ProxyError): void {
    this.cancel = null;
    if (server === undefined) {
      connection.failed(last ?? new ProxyError('NoEndpoint', `${this.endpoints} has no usable endpoint`));
      return;
    }
    const { host: address, port, outside = false } = server;
    this.endpoint = joinHostPort(address, port);
    this.cancel = connect(
      { address, port, outside, tls: null, protocol: 'http1' },
      null,
      this.deps.backends.connectDeps,
      {
        connected: (socket) => {
          this.cancel = null;
          connection.connected(socket);
        },
        failed: (error) => this.attempt(connection, others, error),
      },
    );
  }
}

/** At random, like kube-proxy, unless the Service has `sessionAffinity: ClientIP`. */
function candidates(endpoints: EndpointsContent | null, client: string): Servers {
  const rank = (address: string): number =>
    endpoints?.affinity === 'client' ? Number.parseInt(shortDigest(`${client} ${address}`), 16) : Math.random();
  return endpointServers(endpoints, false)
    .map((server) => ({ server, rank: rank(server.host) }))
    .toSorted((a, b) => a.rank - b.rank)
    .slice(0, maxAttempts)
    .map(({ server }) => server);
}
