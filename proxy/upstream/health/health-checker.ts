// Runs the active health checks of one pool, in the main thread. Each address is checked on its own schedule, first as soon as
// it appears, and counts as healthy until checks fail. Verdicts survive changes of the pool.

import { isIP } from 'node:net';
import type { HealthContent, ProbeContent } from '#proxy/common/contract/units/balancing.ts';
import type { EndpointsContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { endpointServers } from '../balancing/endpoint-servers.ts';
import { runProbe } from './health-probe.ts';
import type { UpstreamDeps } from '../deps.ts';
import { endpointOf } from '../connections/pool.ts';
import type { Addresses } from '#proxy/common/primitives/net/resolver.ts';
import { contain } from '#proxy/common/process/contain.ts';
import { createUpstream } from '../upstream-instance.ts';

/** Per pool. Further checks wait for their turn. */
export const concurrentChecks = 32;
/** Longer timers would fire at once. */
const maxTimerMs = 2 ** 31 - 1;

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
  cancelTimer: (() => void) | null;
}

export class HealthChecker implements Disposable {
  /** Reasons by endpoint. */
  readonly unhealthy = new Map<string, string>();
  readonly results = { passed: 0, failed: 0 };
  private readonly deps: UpstreamDeps;
  private readonly changed: (endpoint: string, reason: string | null) => void;
  private readonly members = new Map<string, Member>();
  private readonly due = new Set<Member>();
  private settings = '';
  private running = 0;

  /** `changed` gets each new verdict, with null for healthy. */
  constructor(deps: UpstreamDeps, changed: (endpoint: string, reason: string | null) => void) {
    this.deps = deps;
    this.changed = changed;
  }

  /** Forgets the verdicts on endpoints that are gone, without calling `changed`. */
  update(content: CheckedContent, endpoints: EndpointsContent | null, resolved: Addresses): void {
    const wanted = addressesOf(content, endpoints, resolved);
    const settings = canonicalJson({ ...content, servers: [] });
    for (const [endpoint, member] of this.members) {
      const server = wanted.get(endpoint)?.server ?? null;
      if (server === null) this.unhealthy.delete(endpoint);
      if (settings !== this.settings || canonicalJson(server) !== canonicalJson(member.server)) this.stop(member);
    }
    this.settings = settings;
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
    member.cancelTimer = this.deps.timer(Math.min(ms, maxTimerMs), () => {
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
    const { probes, interval } = member.content.health;
    let failure: string | null = null;
    /** A check that hits a bug says nothing about the server, so the verdict stays as it is. */
    let isVoid = false;
    const owner = { work: 'check', upstream: member.content.title, endpoint: member.endpoint } as const;
    const voided = (): string => ((isVoid = true), '');
    for (const probe of probes) {
      failure ??= await contain<string | null>(owner, () => this.probe(member, probe), voided);
      if (member.stopped.signal.aborted) return;
    }
    // Jitter keeps pools and proxies from checking in lockstep.
    this.schedule(member, interval * (1 - this.deps.random() / 10));
    if (!isVoid) contain(owner, () => this.record(member, failure));
  }

  /** Uses a new connection, because a server that no longer accepts connections is not healthy. */
  private async probe({ content, server, address, stopped }: Member, probe: ProbeContent): Promise<string | null> {
    const { title, tls, proxyProtocol, health } = content;
    const upstream = createUpstream(
      title,
      {
        title,
        tls,
        proxyProtocol,
        protocol: probe.kind === 'grpc' ? 'http2' : content.protocol,
        servers: [{ ...server, port: probe.port ?? server.port, path: '', keepHost: true }],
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
      const timeout = Math.min(health.timeout, maxTimerMs);
      return await runProbe(upstream, probe, { timeout, path: server.path, clock: this.deps, signal: stopped.signal });
    } finally {
      upstream.dispose();
    }
  }

  private record(member: Member, failure: string | null): void {
    const { endpoint, content } = member;
    const passed = failure === null;
    this.results[passed ? 'passed' : 'failed']++;
    const agrees = passed !== this.unhealthy.has(endpoint);
    if (!agrees && ++member.streak < (passed ? content.health.passes : content.health.fails)) return;
    member.streak = 0;
    if (passed) this.unhealthy.delete(endpoint);
    else this.unhealthy.set(endpoint, failure);
    if (!agrees) this.changed(endpoint, failure);
  }
}

function addressesOf(content: UpstreamContent, endpoints: EndpointsContent | null, resolved: Addresses) {
  const found = new Map<string, { server: Server; address: string }>();
  const add = (server: Server): void => {
    const known = Object.hasOwn(resolved, server.host) ? resolved[server.host] : [];
    for (const address of isIP(server.host) === 0 ? (known ?? []) : [server.host]) {
      found.set(endpointOf({ address, port: server.port }), { server, address });
    }
  };
  for (const server of content.servers) add(server);
  for (const server of endpointServers(endpoints, found.size > 0, content.endpointScheme)) {
    found.set(endpointOf({ address: server.ip, port: server.port }), { server, address: server.ip });
  }
  return found;
}
