// One connection or UDP flow of a route: whether it is admitted, which endpoints it may use, and its record for the access
// log and the metrics. Like a tunnel, it survives configuration changes, and is closed a while after its route, the route's
// address list or a ReferenceGrant has stopped admitting it.

import { parseEndpoints } from '#proxy/common/contract/units/names.ts';
import type { StreamContent } from '#proxy/common/contract/units/stream-unit.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { Revocation } from '#proxy/common/process/reauthorizer.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Outcome, Peer } from '#proxy/protocols/exchange/exchange.ts';
import type { OpenTunnel } from '#proxy/runtime/request/tunnels.ts';
import { connectionRecord } from '#proxy/runtime/worker/connection-record.ts';
import type { Hosts } from '#proxy/runtime/worker/routes.ts';
import type { ThreadContext } from '#proxy/runtime/worker/thread-feature.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { endpointServers } from '#proxy/upstream/connections/endpoint-servers.ts';
import type { SilentEndpoints } from '#proxy/upstream/health/silent.ts';
import { ConnectionCounts } from './connection-counts.ts';

export interface SessionDeps extends Pick<ThreadContext, 'hosts' | 'backends' | 'tunnels' | 'observer' | 'log'> {
  readonly counts: ConnectionCounts;
  /** Endpoints whose UDP port is closed. A datagram cannot be sent again, so new flows avoid them. */
  readonly closedUdpPorts: SilentEndpoints;
  /** The number of flows on all UDP ports. */
  readonly udpFlows: { open: number };
  /** Counts a datagram for which a queue had no room. */
  readonly dropped: () => void;
}

interface Target {
  readonly listener: string;
  /** The server name; `` without TLS. */
  readonly host: string;
  readonly owner: ReturnType<Hosts['chooseStream']>;
  readonly scheme: 'tcp' | 'udp' | 'tls';
}

export type Endpoint = ReturnType<typeof endpointServers>[number];

export const maxAttempts = 3;

export class Session implements OpenTunnel {
  slot = -1;
  /** The route's settings. Absent for an Ingress with TLS passthrough. */
  readonly stream: StreamContent | undefined;
  /** The endpoints unit that was picked. */
  readonly backend: string;
  /** The protocol that its Service declares, as an ALPN name. */
  readonly alpn: string | undefined;
  /** Set if the connection to the backend has TLS of its own. */
  readonly tls: StreamContent['backends'][number]['tls'];
  /** The endpoint that was tried last. */
  endpoint: Endpoint | null = null;
  end: () => void = () => undefined;
  private readonly deps: SessionDeps;
  private readonly target: Target;
  private readonly time = Date.now();
  private readonly startedAt = performance.now();
  private address = '';
  /** Frees this session's place under the route's `maxConnections`. */
  private leave: (() => void) | null = null;

  constructor(deps: SessionDeps, target: Target) {
    this.deps = deps;
    this.target = target;
    this.stream = target.owner?.content.stream;
    const picked = pickBackend(this.stream?.backends ?? []);
    this.backend = target.owner?.content.tls?.passthrough ?? picked?.endpoints ?? '';
    this.alpn = picked?.alpn;
    this.tls = picked?.tls;
  }

  /** The endpoints to try in this order, or why the client is refused. finish() must follow in both cases. */
  admit(address: string): Endpoint[] | ProxyError {
    const { owner } = this.target;
    const { counts, tunnels } = this.deps;
    this.address = address;
    if (owner === null) return new ProxyError('NoRoute', 'no route takes this connection');
    if (!owner.allows(address)) return new ProxyError('IpDenied', 'the address list of the route refuses this client');
    const max = this.stream?.maxConnections;
    if (max !== undefined && (this.leave = counts.take(owner.name, max)) === null)
      return new ProxyError('PoolFull', `the route has ${max} connections, which is its limit`);
    if (this.backend === '') return new ProxyError('RouteUnavailable', 'the route or its backend is invalid');
    const endpoints = this.candidates();
    if (endpoints.length === 0) return new ProxyError('NoEndpoint', `${this.backend} has no usable endpoint`);
    tunnels.add(this);
    return endpoints;
  }

  /** In random order, unless the Service has `sessionAffinity: ClientIP`. Unresponsive endpoints come last. */
  candidates(): Endpoint[] {
    const { backends, closedUdpPorts } = this.deps;
    const endpoints = backends.endpointsOf(this.backend);
    const avoided = this.target.scheme === 'udp' ? closedUdpPorts : backends.queues.silent;
    const rank = (host: string): number =>
      endpoints?.affinity === 'client' ? Number.parseInt(shortDigest(`${this.address} ${host}`), 16) : Math.random();
    const isAvoided = (server: Endpoint): boolean => avoided.some && avoided.isAvoided(nameOf(server), this.now());
    return endpointServers(endpoints, false)
      .map((server) => ({ server, isAvoided: Number(isAvoided(server)), rank: rank(server.host) }))
      .toSorted((a, b) => a.isAvoided - b.isAvoided || a.rank - b.rank)
      .slice(0, maxAttempts)
      .map(({ server }) => server);
  }

  /** Whether the route was chosen by the server name, so that other hosts may use the same port. */
  get sharesPort(): boolean {
    return this.target.scheme === 'tls';
  }

  /** The clock of the thread's upstreams. */
  now(): number {
    return this.deps.backends.connectDeps.deadlines.now();
  }

  /** Counts the outcome for the current endpoint, so that the log and live states name those that fail. */
  count(error: ProxyError | null): void {
    const { owner, scheme } = this.target;
    if (owner === null || this.endpoint === null) return;
    const { failures } = this.deps.backends.queues;
    const endpoint = nameOf(this.endpoint);
    if (error === null) return failures?.ended(owner.name, endpoint, { status: 101 });
    failures?.failed(owner.name, endpoint, error);
    if (scheme === 'udp') this.deps.closedUdpPorts.avoid(endpoint, this.now());
  }

  judge(): Revocation | null {
    const fault = this.faultOfRoute();
    return fault === null ? null : { reason: `${this.target.owner?.name} ${fault}`, ends: 'afterDrain' };
  }

  /** Why the route no longer admits this session, or null. */
  private faultOfRoute(): string | null {
    const { listener, host, owner, scheme } = this.target;
    const current = this.deps.hosts(listener).chooseStream(host);
    if (current === null || owner === null) return 'was removed';
    if (!current.allows(this.address)) return 'has an address list that refuses the client';
    const { stream } = current.content;
    if (stream?.backends.some(({ endpoints }) => endpoints === this.backend) === true) return null;
    // The name of an owner includes those of its Gateway and listener, so a new name does not mean a new route.
    if (current.precedence.key !== owner.precedence.key) return 'was replaced by another route';
    if (hasGrant(this.stream, this.backend) && !hasGrant(stream, this.backend))
      return `has lost its ReferenceGrant for ${this.backend}`;
    // A UDP client does not notice when a former backend disappears, and would send to it forever.
    return scheme === 'udp' ? `no longer leads to ${this.backend}` : null;
  }

  finish(peer: Peer, { error, ...counts }: Omit<Outcome, 'status'> & Pick<RequestRecord, 'isLogged'>): void {
    const { listener, host, owner, scheme } = this.target;
    const { endpoint, stream } = this;
    this.leave?.();
    this.deps.tunnels.remove(this);
    const isOfIngress = owner !== null && stream === undefined;
    const to = endpoint === null ? this.backend : joinHostPort(endpoint.host, endpoint.port);
    const how = isOfIngress || stream?.mode === 'passthrough' ? 'TLS passthrough' : scheme.toUpperCase();
    const authority = host || joinHostPort(peer.localAddress, peer.localPort);
    this.deps.observer.done({
      ...connectionRecord(listener, error, peer),
      ...counts,
      ...(stream === undefined ? {} : { rule: owner?.ruleNames[0] ?? '', pathIndex: 0 }),
      owner: owner?.name ?? '',
      method: 'CONNECT',
      target: authority,
      authority,
      scheme: isOfIngress ? 'https' : scheme,
      time: this.time,
      durationMs: performance.now() - this.startedAt,
      tags: [to === '' ? how : `${how} to ${to}`],
    });
  }
}

/** `ip:port`, as in the pools of HTTP. */
export function nameOf({ ip, port }: Pick<Endpoint, 'ip' | 'port'>): string {
  return joinHostPort(ip, port);
}

/** Whether a ReferenceGrant lets the route reach the Service of an endpoints unit. */
function hasGrant(stream: StreamContent | undefined, endpoints: string): boolean {
  const { namespace, name } = parseEndpoints(endpoints);
  return stream?.grants?.some((grant) => grant === namespace || grant === `${namespace}/${name}`) === true;
}

function pickBackend(backends: StreamContent['backends']): StreamContent['backends'][number] | undefined {
  let left = Math.random() * backends.reduce((sum, { weight }) => sum + weight, 0);
  return backends.find(({ weight }) => (left -= weight) < 0);
}
