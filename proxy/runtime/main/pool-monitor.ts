// The main thread's view of pools with health checks, outlier detection or a concurrency limit. It runs the checks,
// forwards verdicts and ejections to all data threads, and produces their log lines, metrics and live states. Pools of one
// namespace with the same servers and an equal check share that check.

import type { LiveChange, WireUnit } from '#proxy/common/contract/messages.ts';
import type { EndpointsContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { isRejection, readUnit } from '#proxy/runtime/worker/read-unit.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { identityLabelOf } from '#proxy/telemetry/metrics/series-names.ts';
import type { SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import type { ResolvedNames, ServerNews } from '#proxy/runtime/threads/thread-messages.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { effectiveSettings, haveSameProtocol, withSharedTls } from '#proxy/upstream/connections/connection-settings.ts';
import { Concurrency } from '#proxy/upstream/resilience/concurrency.ts';
import { HealthChecker } from '#proxy/upstream/health/health-checker.ts';
import type { UpstreamDeps } from '#proxy/upstream/deps.ts';
import type { Ejection } from '#proxy/upstream/health/outliers.ts';

interface MonitorDeps {
  readonly log: Log;
  readonly upstream: UpstreamDeps;
  readonly arena: SharedArena;
  readonly unit: (name: string) => WireUnit | undefined;
  readonly resolved: () => ResolvedNames;
  readonly post: (news: ServerNews) => void;
}

export interface MonitoredPool {
  readonly name: string;
  /** Name in logs and metrics. */
  label: string;
  readonly namespace: string;
  content: UpstreamContent;
  check: SharedCheck | null;
  /** Added to the counts of the shared checker, so that the pool's metrics continue when it moves to another checker. */
  readonly resultOffsets: Record<'passed' | 'failed', number>;
  concurrency: Concurrency | null;
  /** By endpoint. */
  readonly ejected: Map<string, { readonly until: number; readonly reason: string }>;
  ejections: number;
  /** The refusals in `concurrency` that belong to the pools which had this name before. */
  formerRefusals: number;
}

interface SharedCheck {
  /** The result of checkDigestOf(). */
  readonly settings: string;
  /** The key in `checks`: `settings` and the list of servers. */
  key: string;
  readonly checker: HealthChecker;
  readonly pools: Set<MonitoredPool>;
  /** The endpoints that the checker has now. Undefined until its first update. */
  endpoints?: EndpointsContent | null;
}

const results = ['passed', 'failed'] as const;

export class PoolMonitor implements Disposable {
  private readonly deps: MonitorDeps;
  private readonly pools = new Map<string, MonitoredPool>();
  private readonly checks = new Map<string, SharedCheck>();
  private disposed = false;

  constructor(deps: MonitorDeps) {
    this.deps = deps;
  }

  all(): MonitoredPool[] {
    for (const pool of this.pools.values()) this.expire(pool);
    return [...this.pools.values()];
  }

  apply({ upserts, removes }: LiveChange): void {
    if (this.disposed) return;
    for (const name of removes) this.remove(name);
    for (const wire of upserts) {
      const unit = isMonitored(wire) ? readUnit(wire) : null;
      if (unit === null || isRejection(unit) || unit.kind !== 'upstream') this.remove(wire.name);
      else this.set(unit.name, withSharedTls(unit.content), unit.origins[0]?.namespace ?? '');
    }
    if (this.pools.size === 0) return;
    const changed = new Set([...removes, ...upserts.map(({ name }) => name)]);
    this.updateChecks(({ name, content }) => changed.has(name) || changed.has(content.endpoints ?? ''), changed);
  }

  namesResolved(names: ResolvedNames): void {
    this.updateChecks(({ content }) => content.servers.some(({ host }) => Object.hasOwn(names, host)));
  }

  /** Several threads may report the same ejection. */
  ejected(upstream: string, ejection: Ejection): void {
    const pool = this.pools.get(upstream);
    if (pool === undefined) return;
    const { endpoint, ms, reason } = ejection;
    this.expire(pool);
    if (pool.ejected.has(endpoint)) return;
    pool.ejected.set(endpoint, { until: this.deps.upstream.now() + ms, reason });
    pool.ejections++;
    this.deps.post({ upstream, ejection });
    this.deps.log.warn({ upstream: pool.label, endpoint, reason, durationMs: ms }, 'server is ejected');
  }

  /** The current verdicts, for a starting data thread. */
  verdicts(): ServerNews[] {
    return [...this.checks.values()]
      .filter(({ checker }) => checker.unhealthy.size > 0)
      .map((check) => verdictOf(check));
  }

  threadLost(thread: number): void {
    for (const { concurrency } of this.pools.values()) concurrency?.releaseAll(thread);
  }

  [Symbol.dispose](): void {
    this.disposed = true;
    for (const { checker } of this.checks.values()) checker[Symbol.dispose]();
    this.checks.clear();
    this.pools.clear();
  }

  private set(name: string, content: UpstreamContent, namespace: string): void {
    const label = identityLabelOf({ kind: 'upstream', name, content });
    const pool: MonitoredPool = this.pools.get(name) ?? {
      name,
      label,
      namespace,
      content,
      check: null,
      resultOffsets: { passed: 0, failed: 0 },
      concurrency: null,
      ejected: new Map(),
      ejections: 0,
      formerRefusals: 0,
    };
    this.pools.set(name, pool);
    pool.content = content;
    pool.concurrency?.dispose();
    pool.concurrency = content.maxConcurrent === undefined ? null : new Concurrency(name, content, this.deps.arena);
    if (pool.label !== label) restartCounts(pool, label);
    if (content.outliers === undefined) pool.ejected.clear();
    if (content.health === undefined) this.stopChecks(pool);
  }

  private remove(name: string): void {
    const pool = this.pools.get(name);
    if (pool !== undefined) this.stopChecks(pool);
    pool?.concurrency?.dispose();
    this.pools.delete(name);
  }

  private stopChecks(pool: MonitoredPool): void {
    const { check } = pool;
    if (check === null) return;
    if (check.checker.unhealthy.size > 0) this.deps.post({ upstreams: [pool.name], unhealthy: [] });
    this.leaveCheck(pool, check);
  }

  private leaveCheck(pool: MonitoredPool, { key, checker, pools }: SharedCheck): void {
    for (const result of results) pool.resultOffsets[result] += checker.results[result];
    pool.check = null;
    pools.delete(pool);
    if (pools.size > 0) return;
    checker[Symbol.dispose]();
    this.checks.delete(key);
  }

  /** `edited` has the names of the pools whose own settings may have changed. */
  private updateChecks(affected: (pool: MonitoredPool) => boolean, edited?: ReadonlySet<string>): void {
    const { deps } = this;
    const endpointsByUnit = new Map<string | null, EndpointsContent | null>();
    const due = new Map<SharedCheck, () => void>();
    let resolved: ResolvedNames | undefined;
    for (const pool of this.pools.values()) {
      const { health, endpoints: unit } = pool.content;
      if (health === undefined || !affected(pool)) continue;
      const endpoints = endpointsByUnit.getOrInsertComputed(unit, () => this.readEndpoints(unit));
      const former = pool.check;
      const isSame =
        former !== null && edited?.has(pool.name) !== true && haveSameProtocol(former.endpoints ?? null, endpoints);
      const check = isSame ? former : this.joinCheck(pool, endpoints);
      due.set(check, () => {
        check.endpoints = endpoints;
        check.checker.update({ ...pool.content, health }, endpoints, (resolved ??= deps.resolved()));
      });
    }
    for (const [check, update] of due) {
      if (check.pools.size === 0) continue;
      const before = check.checker.unhealthy.size;
      update();
      if (check.checker.unhealthy.size !== before) deps.post(verdictOf(check));
    }
  }

  private readEndpoints(name: string | null): EndpointsContent | null {
    const wire = name === null ? undefined : this.deps.unit(name);
    const unit = wire === undefined ? null : readUnit(wire);
    return unit === null || isRejection(unit) || unit.kind !== 'endpoints' ? null : unit.content;
  }

  /** Moves a pool to the check for its current settings. A new check starts with the pool's verdicts so far. */
  private joinCheck(pool: MonitoredPool, endpoints: EndpointsContent | null): SharedCheck {
    const former = pool.check;
    const settings = checkDigestOf(pool, endpoints);
    const key = `${settings} ${canonicalJson(pool.content.servers)}`;
    if (former?.key === key) return former;
    // If only the list of servers has changed, the servers that remain keep their schedule.
    if (former?.settings === settings && former.pools.size === 1 && !this.checks.has(key)) {
      this.checks.delete(former.key);
      this.checks.set((former.key = key), former);
      return former;
    }
    const check: SharedCheck = this.checks.getOrInsertComputed(key, () => {
      const checker = new HealthChecker(this.deps.upstream, (endpoint, reason) =>
        this.onChecked(check, endpoint, reason),
      );
      for (const [endpoint, reason] of former?.checker.unhealthy ?? []) {
        checker.unhealthy.set(endpoint, reason);
        checker.adopted.add(endpoint);
      }
      return { settings, key, checker, pools: new Set() };
    });
    this.dropForeignVerdicts(check, former);
    if (former !== null) this.leaveCheck(pool, former);
    pool.check = check;
    check.pools.add(pool);
    for (const result of results) pool.resultOffsets[result] -= check.checker.results[result];
    if (check.checker.unhealthy.size + (former?.checker.unhealthy.size ?? 0) > 0)
      this.deps.post(verdictOf(check, [pool]));
    return check;
  }

  /**
   * A new check adopts the unhealthy endpoints of its first pool. Drops those that the joining pool did not consider
   * unhealthy, because another pool's earlier check must not take endpoints from this one.
   */
  private dropForeignVerdicts(check: SharedCheck, former: SharedCheck | null): void {
    const { adopted, unhealthy } = check.checker;
    const before = unhealthy.size;
    for (const endpoint of adopted) {
      if (former?.checker.unhealthy.has(endpoint) === true) continue;
      adopted.delete(endpoint);
      unhealthy.delete(endpoint);
    }
    if (unhealthy.size !== before) this.deps.post(verdictOf(check));
  }

  private onChecked(check: SharedCheck, endpoint: string, reason: string | null): void {
    const { log, post } = this.deps;
    post(verdictOf(check));
    const [first] = check.pools;
    const about = { upstream: first?.label, ...(check.pools.size > 1 && { pools: check.pools.size }), endpoint };
    if (reason === null) log.info(about, 'server is healthy again');
    else log.warn({ ...about, reason }, 'server is unhealthy');
  }

  private expire({ ejected }: MonitoredPool): void {
    for (const [endpoint, { until }] of ejected) if (until <= this.deps.upstream.now()) ejected.delete(endpoint);
  }
}

/** Another pool has moved to this name, and must not continue the counts of the previous one. */
function restartCounts(pool: MonitoredPool, label: string): void {
  pool.label = label;
  pool.ejections = 0;
  pool.formerRefusals = pool.concurrency?.refused ?? 0;
  for (const result of results) pool.resultOffsets[result] = 0 - (pool.check?.checker.results[result] ?? 0);
}

/** Looks at the raw content, so that other upstreams are not parsed. */
function isMonitored({ kind, content }: WireUnit): boolean {
  if (kind !== 'upstream' || typeof content !== 'object' || content === null) return false;
  return 'health' in content || 'outliers' in content || 'maxConcurrent' in content;
}

/** A digest of everything that decides what a check sends and where, except the list of servers. */
function checkDigestOf({ namespace, content }: MonitoredPool, endpoints: EndpointsContent | null): string {
  const { protocol, endpointScheme, tls, proxyProtocol } = effectiveSettings(content, endpoints);
  // A check with its own scheme uses TLS settings that the pool's requests do not need.
  const ownTls = content.health?.probes.some(({ scheme }) => scheme === 'https') === true ? content.tls : tls;
  const connection = { protocol, endpointScheme, tls: ownTls, proxyProtocol };
  return sha256Hex(canonicalJson([namespace, content.endpoints, connection, content.health]));
}

function verdictOf({ checker, pools }: SharedCheck, receivers: Iterable<MonitoredPool> = pools): ServerNews {
  return { upstreams: Array.from(receivers, ({ name }) => name), unhealthy: [...checker.unhealthy.keys()] };
}
