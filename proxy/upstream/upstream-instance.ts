// One running version of an upstream unit: its balancer, timeouts and policies. The targets and their connections are in
// a PoolSet, which upstreams for the same Service share. Addresses come from resolved names and endpoints, and change in
// place. The next version takes over the pools of endpoints that remain. The other pools close when their last user is
// disposed of, after their calls have finished.

import { identityOf } from '#proxy/common/contract/units/identity.ts';
import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import type { EndpointsContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { checkBinaryMetadata } from '#proxy/protocols/exchange/grpc.ts';
import { quoted } from '#proxy/common/primitives/text/wording.ts';
import type { CallEnd } from '#proxy/protocols/exchange/outcome.ts';
import { asksUpgrade } from '#proxy/protocols/http/client-exchange.ts';
import { joinedPath } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { answerHeadLimits, answerLimits, type ParserLimits } from '#proxy/protocols/http/limits.ts';
import { endpointsOf, idsOf } from './balancing/target-lists.ts';
import { isExempt, outcomeIn } from './call-end.ts';
import { Outliers } from './health/outliers.ts';
import { PoolTrouble } from './health/trouble.ts';
import { AwaitedCalls } from './health/awaited.ts';
import { type Balancer, createBalancer } from './balancing/balancer.ts';
import { Call } from './call.ts';
import { type CallOwner, checksUntilStalled } from './call-owner.ts';
import { createClientAffinity } from './balancing/client-affinity.ts';
import { noMeshCertificate } from './connections/connect.ts';
import { privateCounters } from '#proxy/common/process/counter-lease.ts';
import { Concurrency } from './resilience/concurrency.ts';
import type { DeadlineQueue } from './resilience/deadlines.ts';
import { onlyTerminating } from './connections/endpoint-servers.ts';
import type { FailureTally } from './health/failure-tally.ts';
import { createQueues, disposeQueues, queueOf, type UpstreamDeps, type UpstreamQueues } from './deps.ts';
import { effectiveSettings, haveSameProtocol } from './connections/connection-settings.ts';
import { type Logins, logsIn } from './connections/logins.ts';
import type { Addresses } from '#proxy/common/primitives/net/resolver.ts';
import { keyOfUnit, isSidecarEndpoints } from '#proxy/common/contract/units/names.ts';
import type { RetryOwner } from './resilience/retry.ts';
import { Policies, type SharedCounters } from './resilience/policies.ts';
import { RetryBudget } from './resilience/retry-budget.ts';
import { needsSelector, Selector } from './balancing/selector.ts';
import type { SilentEndpoints } from './health/silent.ts';
import { hostOf, type Target } from './connections/target.ts';
import { noCall, type Upstream, type UpstreamCall, type UpstreamCallbacks, type UpstreamRequest } from './upstream.ts';
import { sharedPoolsOf } from './connections/shared-pools.ts';
import { PoolSet } from './connections/pool-set.ts';
import { pickAnother, pickForLogin, pickForUpgrade, pickTarget } from './balancing/pick-target.ts';
import { adviceFor } from './connections/http-proxy.ts';

export interface UpstreamStats {
  readonly targets: number;
  /** Connections, including idle connections. */
  readonly open: number;
  readonly idle: number;
  /** Calls in progress. */
  readonly active: number;
}

/**
 * Only upstreams of one `namespace` share connections. Throws when the TLS settings cannot be used: the unit is rejected
 * before it serves.
 */
export function createUpstream(
  name: string,
  content: UpstreamContent,
  deps: UpstreamDeps,
  namespace = '',
): UpstreamInstance {
  return new UpstreamInstance(name, content, deps, namespace);
}

export class UpstreamInstance implements Upstream, CallOwner, RetryOwner {
  readonly name: string;
  readonly identity: string;
  readonly title: string;
  readonly headLimits: ParserLimits;
  readonly namespace: string;
  private readonly deadlines: DeadlineQueue | null;
  readonly stalls: DeadlineQueue | null;
  private readonly queues: UpstreamQueues;
  readonly content: UpstreamContent;
  readonly deps: UpstreamDeps;
  private pools: PoolSet;
  /** The version of the mesh's credentials that `targets` were made for. */
  private meshGeneration = 0;
  /** Null until a name is resolved. */
  private resolved: Map<string, readonly string[]> | null = null;
  endpoints: EndpointsContent | null = null;
  /** Shared with earlier and later versions that have the same endpoints. */
  awaited: AwaitedCalls | null;
  /** Takes the further attempts of running calls once this version is replaced. See retiredCopy(). */
  private copy: UpstreamInstance | null = null;
  /** This version begins no more calls, because all of its servers were withdrawn. */
  isClosed = false;
  /** The `ownHost` of each target that was withdrawn. */
  private withdrawn = noServers;
  targets: readonly Target[] = [];
  balancer: Balancer<Target>;
  /** If there is one, it is also the balancer. */
  selector: Selector | null;
  trouble: PoolTrouble | null = null;
  private concurrency: Concurrency | null;
  /** Null until a client logs in. */
  logins: Logins | null = null;
  /** Null if the pool has no policies. */
  readonly policies: Policies | null;
  /** Null until a request may be repeated. */
  private budgetOfRetries: RetryBudget | null = null;
  active = 0;
  established = 0;
  /** For resilience/shedding.ts. */
  isBusy = false;
  private disposed = false;

  constructor(name: string, content: UpstreamContent, deps: UpstreamDeps, namespace: string) {
    this.name = name;
    this.namespace = namespace;
    this.identity = identityOf({ name, content });
    this.title = content.title;
    this.content = content;
    this.deps = deps;
    const { serverMaxHeaderFields: fields } = content;
    this.headLimits = fields === undefined ? answerLimits : answerHeadLimits(fields);
    this.queues = deps.shared ?? createQueues(deps);
    this.deadlines = content.timeout > 0 ? queueOf(this.queues, content.timeout, deps) : null;
    const { idleTimeout } = content;
    if (idleTimeout === undefined) this.stalls = this.queues.stalls;
    else this.stalls = idleTimeout === 0 ? null : queueOf(this.queues, idleTimeout / checksUntilStalled, deps);
    this.awaited =
      (content.endpoints ?? content.outliers ?? content.hasStandby) === undefined ? null : new AwaitedCalls();
    this.selector = needsSelector(content) ? new Selector(name, content, deps) : null;
    this.pools = new PoolSet(content, deps, this.queues, deps.clientTargetsOf?.(name) ?? null);
    this.balancer = createBalancer(content.balancer, [], { random: () => deps.random(), position: 0 });
    this.rebuild();
    // These lease shared counters, so they follow everything that can throw.
    this.policies = this.policiesOf(content);
    this.concurrency = content.maxConcurrent === undefined ? null : new Concurrency(name, content, deps.common);
  }

  get silent(): SilentEndpoints {
    return this.queues.silent;
  }

  get failures(): FailureTally | null {
    return this.queues.failures;
  }

  get streams(): DeadlineQueue {
    return this.queues.streams;
  }

  get usesOutcomes(): boolean {
    return this.policies !== null || this.selector !== null;
  }

  get limitsStreams(): boolean {
    return this.content.idleTimeout !== undefined;
  }

  get timesBody(): boolean {
    return this.content.timesBody === true;
  }

  get callsSidecars(): boolean {
    return this.pools.hasSidecars || isSidecarEndpoints(this.content.endpoints ?? '');
  }

  get keepsVersion(): boolean {
    return this.content.keepsVersion === true;
  }

  get readyServers(): readonly string[] {
    return onlyTerminating(this.content, this.endpoints) ? noServers : this.servingServers;
  }

  get servingServers(): readonly string[] {
    return idsOf(this.targets);
  }

  get usable(): readonly Target[] {
    return this.selector?.usable ?? this.targets;
  }

  get healthy(): readonly Target[] {
    return this.selector?.healthy ?? this.targets;
  }

  deadlinesOf(request: UpstreamRequest): DeadlineQueue | null {
    return request.isProbe || isExempt(this.content, 'timeout', request) ? null : this.deadlines;
  }

  send(request: UpstreamRequest, callbacks: UpstreamCallbacks, waited = 0): UpstreamCall {
    // The refusal skips the policies, because current routes may share the circuit breaker.
    if (this.isWithdrawn || request.isProbe) return this.attempt(request, callbacks, null);
    const malformed = request.method === 'POST' ? checkBinaryMetadata(request.headers) : null;
    if (malformed !== null) {
      const problem = `the header ${quoted(malformed)} must be in base64, because its name ends in "-bin"`;
      callbacks.error(new ProxyError('BadRequest', problem));
      return noCall;
    }
    return this.policies?.send(request, callbacks, waited) ?? this.attempt(request, callbacks, null);
  }

  private get isWithdrawn(): boolean {
    return this.copy?.isWithdrawn ?? this.isClosed;
  }

  private policiesOf(content: UpstreamContent): Policies | null {
    const { retry, breaker, timeLimit } = content;
    if (retry === undefined && breaker === undefined && timeLimit === undefined && !content.redirects) return null;
    const { deps } = this;
    const limits = timeLimit === undefined ? null : queueOf(this.queues, timeLimit, deps);
    const own: SharedCounters = { now: () => deps.now(), counters: (_, slots) => privateCounters(slots) };
    return new Policies(this.name, content, { owner: this, shared: deps.common ?? own, limits });
  }

  get clock(): UpstreamDeps {
    return this.deps;
  }

  states(): Iterable<LiveState> {
    return this.policies?.states() ?? [];
  }

  get retryBudget(): RetryBudget {
    return (this.budgetOfRetries ??= new RetryBudget(this.content.retry?.reserve));
  }

  attempt(request: UpstreamRequest, callbacks: UpstreamCallbacks, failed: ReadonlySet<string> | null): UpstreamCall {
    if (this.copy !== null) return this.copy.attempt(request, callbacks, failed);
    if (this.isWithdrawn) {
      callbacks.error(new ProxyError('NoEndpoint', `the servers of ${this.title} were removed during the request`));
      return noCall;
    }
    if (this.content.tls.mesh === true || this.pools.hasSidecars) {
      const { mesh } = this.deps;
      if (mesh === undefined || (mesh.credentials === null && this.content.tls.mesh === true)) {
        callbacks.error(noMeshCertificate());
        return noCall;
      }
      if (mesh.generation !== this.meshGeneration && !this.disposed) this.rebuild();
    }
    const mayHaveLogin = (this.logins !== null && this.logins.size > 0) || logsIn(request.headers);
    let target = failed === null ? null : this.another(request, callbacks, failed);
    if (callbacks.server !== undefined) target = this.targets.find(({ id }) => id === callbacks.server) ?? null;
    else if (this.content.hasStandby === true && this.isDown && callbacks.hasStandby === true) target = null;
    else target ??= mayHaveLogin ? pickForLogin(this, request, callbacks) : pickTarget(this, request, callbacks);
    if (target === null) {
      const lacking = this.targets.length === 0 ? 'usable' : 'healthy';
      const error = new ProxyError(
        'NoEndpoint',
        `${this.title} has no ${lacking} endpoint${adviceFor(this.content.servers[0])}`,
      );
      this.failures?.failed(this.name, '', error);
      callbacks.error(error);
      return noCall;
    }
    if (!target.upgrades && asksUpgrade(request)) {
      target = pickForUpgrade(this);
      if (target === null) {
        callbacks.error(this.noUpgrade());
        return noCall;
      }
    }
    if (target.pathPrefix !== '' && joinedPath([target.pathPrefix, rawPathOf(request.target)]) === null) {
      callbacks.error(new ProxyError('BadRequest', "the path leads above that of the server's URL"));
      return noCall;
    }
    if (!request.isProbe && this.concurrency?.acquire(this.deps.thread) === false) {
      callbacks.error(new ProxyError('PoolFull', `${this.title} has reached \`maxConcurrentRequests\``));
      return noCall;
    }
    this.active++;
    const call = new Call(this, target, request, callbacks);
    call.begin();
    return call;
  }

  another(request: UpstreamRequest, callbacks: UpstreamCallbacks, refused: ReadonlySet<string>): Target | null {
    if (callbacks.server !== undefined || this.isWithdrawn) return null;
    return pickAnother(this.copy ?? this, request, callbacks, refused);
  }

  timedOut(endpoint: string): void {
    if (this.targets.length > 1) this.awaited?.endpointSilent(endpoint);
  }

  probeAll(): void {
    if (this.disposed) return;
    for (const target of this.usable) {
      for (const { endpoint } of target.pools) this.silent.verify(endpoint, target, () => this.timedOut(endpoint));
    }
  }

  ended(call: number, endpoint: string, end: CallEnd): void {
    this.trouble?.ended(call, endpoint, outcomeIn(this.content, end), this);
    this.selector?.ended(endpoint, end);
  }

  isTroubleCommon(endpoint: string): boolean {
    return this.trouble?.isCommon(endpoint, endpointsOf(this.usable)) === true;
  }

  /** All servers are terminating, unhealthy or silent, so they are only worth a try if there is no standby. */
  private get isDown(): boolean {
    const { silent } = this;
    if (onlyTerminating(this.content, this.endpoints) || this.healthy.length === 0) return true;
    return (
      silent.some &&
      this.usable.every(({ pools }) => pools.every(({ endpoint }) => silent.isDown(endpoint, this.now())))
    );
  }

  private noUpgrade(): ProxyError {
    const pool = keyOfUnit(this.name);
    return new ProxyError('UpgradeRefused', {
      problem: `HTTP/2 does not support upgrades, and ${pool} only uses HTTP/2`,
      remedy: { field: 'protocol', text: 'set its `protocol` to `auto` or `http1`' },
    });
  }

  /** Sets the addresses of the names in server URLs. Missing names keep their previous addresses. */
  setResolved(names: Addresses): void {
    const known = addressesOf(names, this.content.servers);
    if (known.size === 0) return;
    this.resolved ??= new Map();
    for (const [name, addresses] of known) this.resolved.set(name, addresses);
    this.pools.setResolved(this.resolved);
    this.rebuild();
  }

  /** Begins no more calls to these servers of `content`. The list replaces that of an earlier withdraw(). */
  withdraw(servers: UpstreamContent['servers']): void {
    if (servers.length + this.withdrawn.length === 0) return;
    this.withdrawn = servers.map(hostOf);
    this.rebuild();
  }

  /** Content of the live unit that `endpoints` names; null = it does not exist. */
  setEndpoints(content: EndpointsContent | null): void {
    const before = this.endpoints;
    this.useEndpoints(content);
    this.rebuild();
    this.notifyWaitingCalls(before);
  }

  /** Moves to the shared pool set for these endpoints, when they first arrive or their scheme or protocol changes. */
  private useEndpoints(endpoints: EndpointsContent | null): void {
    const { content, deps, queues, pools: former } = this;
    const isShareable = content.servers.length === 0 && (deps.clientTargetsOf?.(this.name) ?? null) === null;
    if (endpoints !== null && isShareable && !haveSameProtocol(this.endpoints, endpoints)) {
      const settings = effectiveSettings(content, endpoints);
      const key = [this.namespace, content.endpoints].join(' ');
      this.pools = sharedPoolsOf(queues).join(key, settings, () => new PoolSet(settings, deps, queues, null));
      sharedPoolsOf(queues).leave(former);
    }
    this.endpoints = endpoints;
    this.pools.setEndpoints(endpoints);
  }

  /** A removed unit says nothing about its Pods, since it may simply be unused. */
  private notifyWaitingCalls(before: EndpointsContent | null): void {
    const { endpoints: now, targets, queues } = this;
    if (now !== null) this.awaited?.endpointsChanged({ before, now, targets }, queues);
  }

  /**
   * Returns an upstream with the same settings for the requests that began before a change. This instance cannot serve
   * them, because the next version inherits its connections and its selector. The caller sets the copy's endpoints.
   */
  retiredCopy(): UpstreamInstance {
    const copy = new UpstreamInstance(this.name, this.content, this.deps, this.namespace);
    copy.awaited = this.awaited;
    copy.budgetOfRetries = this.budgetOfRetries;
    copy.setResolved(Object.fromEntries(this.resolved ?? []));
    return (this.copy = copy);
  }

  /** Takes over reusable state from the previous version, which is then disposed. Call when this one goes live. */
  inherit(previous: UpstreamInstance): void {
    for (const { host } of this.content.servers) {
      const addresses = previous.resolved?.get(host);
      if (addresses !== undefined && this.resolved?.has(host) !== true) {
        (this.resolved ??= new Map()).set(host, addresses);
      }
    }
    if (this.resolved !== null) this.pools.setResolved(this.resolved);
    const sameEndpoints = this.content.endpoints === previous.content.endpoints;
    if (sameEndpoints) {
      this.useEndpoints(this.endpoints ?? previous.endpoints);
      this.awaited = previous.awaited ?? this.awaited;
    }
    // The inherited selector would send the previous version's retries, with their credentials, to the new servers.
    if (this.selector !== null && previous.selector !== null) previous.isClosed = true;
    if (this.selector !== null) this.selector = previous.selector ?? this.selector;
    this.budgetOfRetries = previous.budgetOfRetries;
    this.trouble &&= previous.trouble ?? this.trouble;
    this.concurrency &&= previous.concurrency?.changeTo(this.concurrency, this.deps.thread) ?? this.concurrency;
    // The first rebuild creates the pools that this version needs, so that the previous version's can replace them.
    this.rebuild();
    const position = this.content.balancer === previous.content.balancer ? previous.balancer.position : 0;
    const { pools } = this;
    // Pools only move between two sets that no other upstream uses.
    const areExclusive = pools.users === 1 && previous.pools.users === 1;
    if (pools === previous.pools || (areExclusive && pools.inherit(previous.pools, previous.logins))) {
      this.logins = previous.logins;
      previous.logins = null;
    }
    this.rebuild(position);
    if (sameEndpoints) this.notifyWaitingCalls(previous.endpoints);
  }

  /** Connections that no other upstream shares close immediately if they are idle, and otherwise when they are done. */
  dispose(): void {
    if (this.disposed) return;
    this.disposed = true;
    this.policies?.dispose();
    this.concurrency?.dispose();
    sharedPoolsOf(this.queues).leave(this.pools);
    for (const pool of this.logins?.pools ?? []) pool.drain();
    this.stopTimersWhenDone();
  }

  stats(): UpstreamStats {
    let open = 0;
    let idle = 0;
    for (const pool of [...this.pools.all, ...(this.logins?.pools ?? [])]) {
      open += pool.open;
      idle += pool.idleCount;
    }
    return { targets: this.targets.length, open, idle, active: this.active };
  }

  now(): number {
    return this.deps.now();
  }

  stalled(): void {
    this.deps.onStalled?.();
  }

  left(request: UpstreamRequest): void {
    this.active--;
    if (!request.isProbe) this.concurrency?.release(this.deps.thread);
    if (this.disposed) this.stopTimersWhenDone();
  }

  private stopTimersWhenDone(): void {
    if (this.active === 0 && this.queues !== this.deps.shared) disposeQueues(this.queues);
  }

  /** The rules of a route share their ejections if they have the same settings. */
  private get outliers(): Outliers {
    const { outliers, routeBackend = this.name } = this.content;
    if (outliers === undefined) return new Outliers(this.trouble ?? undefined);
    return this.queues.outliers.getOrInsert(`${routeBackend} ${JSON.stringify(outliers)}`, () => new Outliers());
  }

  /** Takes the current targets from the pool set, and builds the balancer for them. */
  private rebuild(position = this.balancer.position): void {
    const { withdrawn, pools } = this;
    const targets =
      withdrawn.length === 0 ? pools.targets : pools.targets.filter(({ ownHost }) => !withdrawn.includes(ownHost));
    this.meshGeneration = this.deps.mesh?.generation ?? 0;
    // Behind a single name, such as a headless Service, sessions and hashes have to tell the addresses apart.
    const splits = this.selector !== null && this.content.servers.length === 1 && this.content.endpoints === null;
    this.targets = splits ? targets.flatMap((target) => target.split()) : targets;
    this.logins?.follow(this.targets);
    // If the pool has other servers besides the Service, the pool's balancer decides.
    const byClient = this.endpoints?.affinity === 'client' && this.content.servers.length === 0;
    const { selector, content, awaited } = this;
    if (selector !== null)
      this.balancer = selector.update({ content, targets: this.targets, byClient, awaited, outliers: this.outliers });
    else if (byClient) this.balancer = createClientAffinity(this.targets);
    else this.balancer = createBalancer(content.balancer, this.targets, { random: () => this.deps.random(), position });
    this.trouble = selector?.trouble ?? this.trouble ?? (content.retry === undefined ? null : new PoolTrouble());
    // A version that is not live yet has no targets, and must not make the other rules of its route forget theirs.
    if (this.trouble?.some === true && targets.length > 0) this.trouble.retain(endpointsOf(targets));
  }
}

const noServers: readonly string[] = [];

function addressesOf(names: Addresses, servers: UpstreamContent['servers']): Map<string, readonly string[]> {
  const picked = new Map<string, readonly string[]>();
  for (const { host } of servers) if (Object.hasOwn(names, host)) picked.set(host, names[host] ?? []);
  return picked;
}
