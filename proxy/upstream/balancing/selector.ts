// Selects the server in pools that need more than a basic balancer; other pools have no selector. A selector passes from one
// version of its upstream to the next, so loads, ejections and slow starts survive changes.
//
//   targets ─▶ without unhealthy ─▶ without ejected ─▶ sticky session, else policy ─▶ slow start, trial

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { type CallEnd, httpStatusOf, outcomeOf } from '#proxy/protocols/exchange/outcome.ts';
import { outcomeIn } from '../call-end.ts';
import type { AwaitedCalls } from '../health/awaited.ts';
import { type Balancer, type Choice, createBalancer } from './balancer.ts';
import { createClientAffinity } from './client-affinity.ts';
import { createConsistentHash, createModuloHash } from './hashing.ts';
import { HeaderSessions } from './header-sessions.ts';
import { PersistentSessions } from './persistent-sessions.ts';
import { Outliers, type Ejection } from '../health/outliers.ts';
import type { PoolTrouble } from '../health/trouble.ts';
import { noSlowStarts, slowStartsAfter } from './slow-start.ts';
import { StickySessions } from './sticky.ts';
import type { Target } from '../connections/target.ts';
import { endpointsOf, without } from './target-lists.ts';
import type { UpstreamRequest } from '../upstream.ts';

interface SelectorDeps {
  now(): number;
  random(): number;
  readonly onEjected?: (upstream: string, ejection: Ejection) => void;
}

interface Members {
  readonly content: UpstreamContent;
  readonly targets: readonly Target[];
  /** The Service asks for client affinity, which replaces the policy. */
  readonly byClient: boolean;
  readonly awaited: AwaitedCalls | null;
  /** May be shared with the other rules of a route. */
  readonly outliers: Outliers;
}

/** The fraction of its normal traffic that a server gets at the beginning of a slow start. */
const initialShare = 0.1;
const maxSkips = 16;
/** After this many failures in a row, `leastRequest` no longer prefers a server. Healthy servers fail single requests too. */
const failuresUntilLimited = 2;

/** Errors that count against a server. */
const failureKinds: Partial<Record<ProxyErrorCode, string>> = {
  ConnectFailed: 'connection failures',
  ConnectTimeout: 'connect timeouts',
  TlsFailed: 'TLS failures',
  UpstreamReset: 'connection resets',
  UpstreamTimeout: 'timeouts',
  UpstreamProtocol: 'protocol errors',
};

export function needsSelector({
  selection,
  sticky,
  sessionHeader,
  persistence,
  slowStart,
  outliers,
  health,
}: UpstreamContent): boolean {
  return (selection ?? sticky ?? sessionHeader ?? persistence ?? slowStart ?? outliers ?? health) !== undefined;
}

export class Selector implements Balancer<Target> {
  /** Targets that may get requests, each reduced to its usable addresses. */
  usable: readonly Target[] = [];
  /** Targets that pass their health check, including ejected ones. */
  healthy: readonly Target[] = [];
  private readonly name: string;
  private readonly deps: SelectorDeps;
  private outliers = new Outliers();
  /** The version of `outliers` that `usable` reflects. */
  private outliersVersion = 0;
  /** Requests in progress, by the id of their target. Idle targets have no entry. */
  private readonly loads = new Map<string, number>();
  /**
   * With `leastRequest`: the number of consecutive failures of each endpoint, or null before the first failure. Every status
   * of 400 or above counts, because a broken server that sends 404 at once would otherwise attract most requests.
   */
  private failureRuns: Map<string, number> | null = null;
  private members: Members;
  private unhealthy: readonly string[] = [];
  /** The number of targets before ejections. */
  private eligibleCount = 0;
  private policy: Balancer<Target>;
  private sticky: StickySessions<Target> | HeaderSessions<Target> | PersistentSessions<Target> | null = null;
  private slowStarts = noSlowStarts;
  private nextReturn = Number.POSITIVE_INFINITY;
  /** Targets that exist before the first request need no slow start. */
  private used = false;

  constructor(name: string, content: UpstreamContent, deps: SelectorDeps) {
    this.name = name;
    this.deps = deps;
    this.members = { content, targets: [], byClient: false, awaited: null, outliers: this.outliers };
    this.policy = this.createPolicy(0);
  }

  get position(): number {
    return this.policy.position;
  }

  get trouble(): PoolTrouble {
    return this.outliers.trouble;
  }

  update(members: Members): this {
    const { content, targets, outliers } = members;
    this.members = members;
    if (content.health === undefined) this.unhealthy = [];
    if (outliers !== this.outliers && content.outliers !== undefined) outliers.adopt(this.outliers);
    this.outliers = outliers;
    // A version that is not live yet has no targets, and must not make the other rules of its route forget theirs.
    if (outliers.some && targets.length > 0) outliers.retain(endpointsOf(targets));
    for (const endpoint of this.failureRuns?.keys() ?? [])
      if (!endpointsOf(targets).has(endpoint)) this.failureRuns?.delete(endpoint);
    this.refresh();
    return this;
  }

  setUnhealthy(endpoints: readonly string[]): void {
    if (this.members.content.health === undefined) return;
    this.unhealthy = endpoints;
    this.refresh();
  }

  pick(request: UpstreamRequest, choice?: Choice<Target>): Target | null {
    this.used = true;
    this.followEjections();
    const assigned = this.sticky?.find(request, choice?.passed) ?? null;
    if (assigned !== null) return assigned;
    const first = this.policy.pick(request, choice);
    if (first === null || this.admits(first)) return first;
    const passed = new Set(choice?.passed).add(first);
    for (let skips = 0; skips < maxSkips && passed.size < this.usable.length; skips++) {
      const target = this.policy.pick(request, { client: choice?.client, passed });
      if (target === null) break;
      if (this.admits(target)) return target;
      passed.add(target);
    }
    return first;
  }

  activeAt({ id }: Target): number {
    return this.loads.get(id) ?? 0;
  }

  addLoad(target: Target, change: number): void {
    const active = this.activeAt(target) + change;
    if (active === 0) this.loads.delete(target.id);
    else this.loads.set(target.id, active);
  }

  /** The request as its server should see it. */
  forServer(request: UpstreamRequest): UpstreamRequest {
    return this.sticky instanceof HeaderSessions ? this.sticky.forServer(request) : request;
  }

  /** Adds the session's cookie or header to a response from `target`. */
  responded(target: Target, request: UpstreamRequest, response: CallEnd & { readonly headers: HeaderList }): void {
    if (this.sticky !== null && !this.keepsSessionElsewhere(target, request, response))
      this.sticky.mark(request, target, response.headers);
  }

  /** A session does not follow a retry to `target` if that server fails too, or if the whole pool has been failing. */
  private keepsSessionElsewhere(target: Target, request: UpstreamRequest, response: CallEnd): boolean {
    if (!this.trouble.some || this.sticky instanceof HeaderSessions) return false;
    const assigned = this.sticky?.find(request) ?? target;
    if (assigned.id === target.id) return false;
    return (
      outcomeIn(this.members.content, response) === 'failed' ||
      assigned.pools.some(({ endpoint }) => this.isTroubleCommon(endpoint))
    );
  }

  private isTroubleCommon(endpoint: string): boolean {
    return this.trouble.isCommon(endpoint, endpointsOf(this.usable));
  }

  ended(endpoint: string, end: CallEnd): void {
    if (this.members.content.selection?.policy === 'leastRequest') this.trackFailureRun(endpoint, end);
    const spec = this.members.content.outliers;
    if (spec === undefined) return;
    const outcome = outcomeOf(end, spec.codes);
    const kind = outcome === 'failed' ? failureKindOf(end) : undefined;
    if (kind !== undefined) this.count(endpoint, kind, end.error === 'UpstreamTimeout');
    else if (outcome !== 'failed' && outcome !== 'abandoned' && this.outliers.some)
      this.outliers.succeeded(endpoint, spec, this.deps.now());
  }

  /**
   * Also for ejections by other threads, which may have called too few servers to see that the trouble is common. False if
   * the endpoint is already ejected, is not at fault, or is needed by the pool.
   */
  eject(ejection: Ejection): boolean {
    const { endpoint } = ejection;
    const { content, awaited } = this.members;
    const now = this.deps.now();
    this.followEjections();
    const target = this.usable.find(({ pools }) => pools.some((pool) => pool.endpoint === endpoint));
    if (content.outliers === undefined || target === undefined || this.outliers.isEjected(endpoint, now)) return false;
    if (this.isTroubleCommon(endpoint)) {
      this.outliers.excuse(endpoint);
      return false;
    }
    const allowed = Math.max(1, Math.floor((this.eligibleCount * content.outliers.maxPercent) / 100));
    const needed = this.usable.length === 1 || this.eligibleCount - this.usable.length >= allowed;
    if (target.pools.length === 1 && needed) return false;
    this.outliers.eject(ejection, now);
    this.refresh();
    if (ejection.hangs === true) awaited?.endpointHangs(endpoint);
    return true;
  }

  private count(endpoint: string, kind: string, hangs: boolean): void {
    const spec = this.members.content.outliers;
    const due = spec === undefined ? null : this.outliers.failed(endpoint, kind, { spec, now: this.deps.now() });
    if (due === null) return;
    const ejection = { ...due, hangs };
    if (this.eject(ejection)) this.deps.onEjected?.(this.name, ejection);
  }

  private trackFailureRun(endpoint: string, end: CallEnd): void {
    const outcome = outcomeIn(this.members.content, end);
    if (outcome === 'abandoned') return;
    const status = httpStatusOf(end);
    if (outcome !== 'failed' && status < 400) return void this.failureRuns?.delete(endpoint);
    this.failureRuns ??= new Map();
    this.failureRuns.set(endpoint, (this.failureRuns.get(endpoint) ?? 0) + 1);
  }

  /**
   * A server that fails at once, or that is in its slow start, has few requests in progress but cannot take more. Servers
   * in their slow start still relieve each other, because after a rollout there are no other servers.
   */
  private mayTakeTurn(rival: Target, owner: Target): boolean {
    if (this.slowStartShare(rival) < 1 && this.slowStartShare(owner) >= 1) return false;
    const runs = this.failureRuns;
    return runs === null || rival.pools.some(({ endpoint }) => (runs.get(endpoint) ?? 0) < failuresUntilLimited);
  }

  /** A server that is back from an ejection gets one request at a time. A server in slow start gets a growing share. */
  private admits(target: Target): boolean {
    const { outliers } = this;
    const busy = outliers.some && this.activeAt(target) > 0;
    if (busy && target.pools.every(({ endpoint }) => outliers.isSuspect(endpoint))) return false;
    const share = this.slowStartShare(target);
    return share >= 1 || this.deps.random() < share;
  }

  /** The fraction of its normal traffic that a target gets. At least 1 if the target is not in its slow start. */
  private slowStartShare(target: Target): number {
    const { slowStarts } = this;
    const since = slowStarts.until === 0 ? undefined : slowStarts.since.get(target.id);
    if (since === undefined) return 1;
    const share = (this.deps.now() - since) / (this.members.content.slowStart ?? 1);
    return Math.max(initialShare, share);
  }

  /** Notices ejections that have ended, and those of the route's other rules. */
  private followEjections(): void {
    const hasEnded = this.nextReturn !== Number.POSITIVE_INFINITY && this.deps.now() >= this.nextReturn;
    if (hasEnded || this.outliers.version !== this.outliersVersion) this.refresh();
  }

  private refresh(): void {
    const { content, targets } = this.members;
    const now = this.deps.now();
    const healthy = without(targets, this.unhealthy);
    const eligible = healthy.length === 0 && content.health?.failOpen === true ? targets : healthy;
    const left = without(eligible, this.outliers.ejected(now));
    // The other servers may have been removed since the ejection.
    const usable = left.length > 0 ? left : eligible;
    this.trackSlowStarts(usable, now);
    this.usable = usable;
    this.healthy = healthy;
    this.eligibleCount = eligible.length;
    this.outliersVersion = this.outliers.version;
    this.nextReturn = this.outliers.nextReturn(now);
    this.policy = this.createPolicy(this.policy.position);
    const { sticky, sessionHeader, persistence } = content;
    if (persistence !== undefined) this.sticky = new PersistentSessions(persistence, usable);
    else if (sticky !== undefined)
      this.sticky = new StickySessions(sticky, { all: targets, usable }, () => this.deps.random());
    else this.sticky = sessionHeader === undefined ? null : new HeaderSessions(sessionHeader, usable);
  }

  private trackSlowStarts(after: readonly Target[], now: number): void {
    const { content, byClient } = this.members;
    const { slowStart: durationMs } = content;
    if (durationMs === undefined || byClient || !this.used) this.slowStarts = noSlowStarts;
    else this.slowStarts = slowStartsAfter(this.slowStarts, { before: this.usable, after, durationMs, now });
  }

  private createPolicy(position: number): Balancer<Target> {
    const { usable, members } = this;
    if (members.byClient) return createClientAffinity(usable);
    const options = {
      random: () => this.deps.random(),
      position,
      activeAt: (target: Target) => this.activeAt(target),
      mayTakeTurn: (rival: Target, owner: Target) => this.mayTakeTurn(rival, owner),
    };
    const { policy, key } = members.content.selection ?? { policy: members.content.balancer, key: [] };
    if (policy === 'moduloHash') return createModuloHash(usable, key, createBalancer('roundRobin', usable, options));
    if (policy !== 'consistentHash') return createBalancer(policy, usable, options);
    return createConsistentHash(usable, key, createBalancer('weightedRoundRobin', usable, options));
  }
}

/** Describes a failure, in the plural. Undefined for an error that another server would not avoid. */
function failureKindOf({ status, grpcStatus, error }: CallEnd): string | undefined {
  if (error !== undefined && error !== null) return failureKinds[error];
  return grpcStatus === undefined ? `${status} responses` : 'gRPC errors';
}
