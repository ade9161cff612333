// Runs one active health check in the main thread, for all pools that have it. Each address is checked on its own schedule,
// first as soon as it appears, and counts as healthy until checks fail.

import type { HealthContent, ProbeContent } from '#proxy/common/contract/units/balancing.ts';
import type { EndpointsContent, UpstreamContent, UpstreamProtocol } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { endpointServers } from '../connections/endpoint-servers.ts';
import { runProbe } from './health-probe.ts';
import type { UpstreamDeps } from '../deps.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { Addresses } from '#proxy/common/primitives/net/resolver.ts';
import { contain } from '#proxy/common/process/contain.ts';
import { needsLookup } from '../connections/http-proxy.ts';

/** Per checker. Further checks wait for their turn. */
export const concurrentChecks = 32;

/** An unhealthy server is checked at least this often, so that a long `interval` does not prolong a short failure. */
const recheckMs = 5000;
/** A server that stays unhealthy for this long returns to its `interval`. */
const recheckForMs = 300_000;

const protocolTitles = [
  ['http2', 'HTTP/2'],
  ['http1', 'HTTP/1.1'],
] as const;

type Server = UpstreamContent['servers'][number];
type CheckedContent = UpstreamContent & { readonly health: HealthContent };

interface Member {
  readonly endpoint: string;
  readonly address: string;
  readonly server: Server;
  readonly content: CheckedContent;
  readonly stopped: AbortController;
  /** Consecutive checks that contradict the current verdict. */
  streak: number;
  unhealthySince?: number | undefined;
  cancelTimer: (() => void) | null;
  /** The protocol with which the address has passed, if the check had to try several. */
  protocol?: UpstreamProtocol | undefined;
}

export class HealthChecker implements Disposable {
  /** Reasons by endpoint. */
  readonly unhealthy = new Map<string, string>();
  /** The unhealthy endpoints whose verdict comes from an earlier check, and that have not failed this check. */
  readonly adopted = new Set<string>();
  readonly results = { passed: 0, failed: 0 };
  /** The address and the reason of the last failure. Empty before the first check ends, and null once any address has passed. */
  neverPassed: string | null = '';
  private readonly deps: UpstreamDeps;
  private readonly changed: (endpoint: string, reason: string | null) => void;
  private readonly members = new Map<string, Member>();
  private readonly due = new Set<Member>();
  private running = 0;

  /** `changed` gets each new verdict, with null for healthy. */
  constructor(deps: UpstreamDeps, changed: (endpoint: string, reason: string | null) => void) {
    this.deps = deps;
    this.changed = changed;
  }

  /** Forgets the verdicts on endpoints that are gone, without calling `changed`. Only the `servers` of `content` may change. */
  update(content: CheckedContent, endpoints: EndpointsContent | null, resolved: Addresses): void {
    const wanted = addressesOf(content, endpoints, resolved);
    for (const [endpoint, member] of this.members) {
      const server = wanted.get(endpoint)?.server ?? null;
      if (!sameValue(server, member.server)) this.stop(member);
    }
    for (const endpoint of this.unhealthy.keys()) if (!wanted.has(endpoint)) this.unhealthy.delete(endpoint);
    for (const [endpoint, place] of wanted) {
      if (this.members.has(endpoint)) continue;
      const member = { ...place, endpoint, content, stopped: new AbortController(), streak: 0, cancelTimer: null };
      this.members.set(endpoint, member);
      this.schedule(member, 0);
    }
  }

  [Symbol.dispose](): void {
    for (const member of this.members.values()) this.stop(member);
  }

  private stop(member: Member): void {
    this.members.delete(member.endpoint);
    this.due.delete(member);
    member.cancelTimer?.();
    member.stopped.abort();
  }

  private schedule(member: Member, ms: number): void {
    member.cancelTimer = this.deps.timer(ms, () => {
      this.due.add(member);
      if (this.running < concurrentChecks) void this.work();
    });
  }

  private async work(): Promise<void> {
    this.running++;
    for (const member of this.due) {
      this.due.delete(member);
      await this.check(member);
    }
    this.running--;
  }

  private async check(member: Member): Promise<void> {
    const { probes } = member.content.health;
    const beganAt = this.deps.now();
    let failure: string | null = null;
    /** A check that hits a bug says nothing about the server, so the verdict stays as it is. */
    let hitBug = false;
    const owner = { work: 'check', upstream: member.content.title, endpoint: member.endpoint } as const;
    const onBug = (): string => {
      hitBug = true;
      return 'internal error';
    };
    for (const probe of probes) {
      failure ??= await contain<string | null>(owner, () => this.probe(member, probe), onBug);
      if (member.stopped.signal.aborted) return;
    }
    if (!hitBug) contain(owner, () => this.record(member, failure));
    // Jitter keeps pools and proxies from checking in lockstep.
    this.schedule(member, this.pauseAfterCheck(member, beganAt) * (1 - this.deps.random() / 10));
  }

  private pauseAfterCheck(member: Member, beganAt: number): number {
    const { interval } = member.content.health;
    const now = this.deps.now();
    member.unhealthySince = this.unhealthy.has(member.endpoint) ? (member.unhealthySince ?? now) : undefined;
    if (member.unhealthySince === undefined || now - member.unhealthySince >= recheckForMs) return interval;
    return Math.min(interval, Math.max(0, beganAt + recheckMs - now));
  }

  /** A gRPC server often has its health endpoint on another port, which only speaks HTTP/1.1. */
  private async probe(member: Member, probe: ProbeContent): Promise<string | null> {
    const { content, server, stopped } = member;
    const stated = probe.kind === 'grpc' ? 'http2' : (probe.protocol ?? member.protocol);
    const ofServer = content.protocol ?? server.protocol;
    const isProtocolUnknown =
      stated === undefined && ofServer === 'http2' && (probe.port ?? server.port) !== server.port;
    if (!isProtocolUnknown) return this.probeWith(member, probe, stated ?? ofServer);
    const failures: string[] = [];
    for (const [protocol, title] of protocolTitles) {
      const failure = await this.probeWith(member, probe, protocol);
      if (failure === null) member.protocol = protocol;
      if (failure === null || stopped.signal.aborted) return failure;
      failures.push(`${failure} with ${title}`);
    }
    return failures.join(', and ');
  }

  /** Uses a new connection, because a server that no longer accepts connections is not healthy. */
  private async probeWith(
    { content, server, address, stopped }: Member,
    probe: ProbeContent,
    protocol: UpstreamProtocol | undefined,
  ): Promise<string | null> {
    const { scheme = server.scheme, port = server.port } = probe;
    const { title, proxyProtocol, health } = content;
    // Many proxies have no health checks, and their main thread then needs no HTTP clients.
    const { createUpstream } = await import('../upstream-instance.ts');
    if (stopped.signal.aborted) return null;
    const upstream = createUpstream(
      title,
      {
        title,
        tls: tlsOfCheck(content, server),
        proxyProtocol,
        protocol,
        servers: [{ ...server, scheme, port, path: '', keepHost: true }],
        endpoints: null,
        balancer: 'roundRobin',
        timeout: 0,
        setUpstreamHost: false,
        serverMaxBodySize: -1,
        maxIdleConns: 1,
        maxIdleConnsPerHost: 1,
      },
      this.deps,
    );
    try {
      upstream.setResolved({ [server.host]: [address] });
      const { timeout } = health;
      return await runProbe(upstream, probe, { timeout, path: server.path, clock: this.deps, signal: stopped.signal });
    } finally {
      upstream.dispose();
    }
  }

  private record(member: Member, failure: string | null): void {
    const { endpoint, content } = member;
    const passed = failure === null;
    if (!passed) this.adopted.delete(endpoint);
    this.results[passed ? 'passed' : 'failed']++;
    if (this.neverPassed !== null) this.neverPassed = passed ? null : `${endpoint}: ${failure}`;
    const agrees = passed !== this.unhealthy.has(endpoint);
    if (!agrees && ++member.streak < (passed ? content.health.passes : content.health.fails)) return;
    member.streak = 0;
    if (passed) this.unhealthy.delete(endpoint);
    else this.unhealthy.set(endpoint, failure);
    if (!agrees) this.changed(endpoint, failure);
  }
}

/**
 * A cleartext Service has no CA or name by which a check with `scheme: https` could verify a Pod. Like the kubelet, the
 * check then accepts any certificate.
 */
function tlsOfCheck({ tls, servers }: UpstreamContent, server: Server): UpstreamContent['tls'] {
  const statesTrust = tls.ca !== '' || tls.serverName !== undefined || tls.subjectAltNames !== undefined;
  const isCleartextPod = servers.length === 0 && server.scheme === 'http' && tls.mesh !== true;
  return isCleartextPod && !statesTrust ? { ...tls, verify: false } : tls;
}

function addressesOf(content: UpstreamContent, endpoints: EndpointsContent | null, resolved: Addresses) {
  const found = new Map<string, { server: Server; address: string }>();
  const add = (server: Server): void => {
    const known = Object.hasOwn(resolved, server.host) ? resolved[server.host] : [];
    for (const address of needsLookup(server) ? (known ?? []) : [server.host]) {
      found.set(joinHostPort(address, server.port), { server, address });
    }
  };
  for (const server of content.servers) add(server);
  for (const server of endpointServers(endpoints, found.size > 0, content.endpointScheme)) {
    found.set(joinHostPort(server.ip, server.port), { server, address: server.ip });
  }
  return found;
}
