// The main thread's view of pools with health checks, outlier detection or a concurrency limit. It runs the checks,
// forwards verdicts and ejections to all data threads, and produces their log lines, metrics and live states.

import type { LiveChange, WireUnit } from '#proxy/common/contract/messages.ts';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { isRejection, readUnit } from '#proxy/runtime/worker/read-unit.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import type { SharedArena } from '#proxy/runtime/threads/shared-arena.ts';
import type { ResolvedNames, ServerNews } from '#proxy/runtime/threads/thread-messages.ts';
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
  readonly label: string;
  content: UpstreamContent;
  checker: HealthChecker | null;
  concurrency: Concurrency | null;
  /** By endpoint. */
  readonly ejected: Map<string, { readonly until: number; readonly reason: string }>;
  ejections: number;
}

export class PoolMonitor implements Disposable {
  private readonly deps: MonitorDeps;
  private readonly pools = new Map<string, MonitoredPool>();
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
      else this.set(unit.name, unit.content);
    }
    if (this.pools.size === 0) return;
    const changed = new Set([...removes, ...upserts.map(({ name }) => name)]);
    this.updateChecks(({ name, content }) => changed.has(name) || changed.has(content.endpoints ?? ''));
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
    return this.all().filter(hasUnhealthy).map(verdictOf);
  }

  threadLost(thread: number): void {
    for (const { concurrency } of this.pools.values()) concurrency?.releaseAll(thread);
  }

  [Symbol.dispose](): void {
    this.disposed = true;
    for (const { checker } of this.pools.values()) checker?.[Symbol.dispose]();
    this.pools.clear();
  }

  private set(name: string, content: UpstreamContent): void {
    const label = labelOf({ kind: 'upstream', name });
    const pool: MonitoredPool = this.pools.get(name) ?? {
      name,
      label,
      content,
      checker: null,
      concurrency: null,
      ejected: new Map(),
      ejections: 0,
    };
    this.pools.set(name, pool);
    pool.content = content;
    pool.concurrency = content.maxConcurrent === undefined ? null : new Concurrency(name, this.deps.arena);
    if (content.outliers === undefined) pool.ejected.clear();
    if (content.health === undefined) this.stopChecks(pool);
  }

  private remove(name: string): void {
    const pool = this.pools.get(name);
    if (pool !== undefined) this.stopChecks(pool);
    this.pools.delete(name);
  }

  private stopChecks(pool: MonitoredPool): void {
    if (hasUnhealthy(pool)) this.deps.post({ upstream: pool.name, unhealthy: [] });
    pool.checker?.[Symbol.dispose]();
    pool.checker = null;
  }

  private updateChecks(affected: (pool: MonitoredPool) => boolean): void {
    const { deps } = this;
    let resolved: ResolvedNames | undefined;
    for (const pool of this.pools.values()) {
      const { health, endpoints } = pool.content;
      if (health === undefined || !affected(pool)) continue;
      const wire = endpoints === null ? undefined : deps.unit(endpoints);
      const unit = wire === undefined ? null : readUnit(wire);
      const addresses = unit === null || isRejection(unit) || unit.kind !== 'endpoints' ? null : unit.content;
      pool.checker ??= new HealthChecker(deps.upstream, (endpoint, reason) =>
        this.onHealthChecked(pool, endpoint, reason),
      );
      const before = pool.checker.unhealthy.size;
      pool.checker.update({ ...pool.content, health }, addresses, (resolved ??= deps.resolved()));
      if (pool.checker.unhealthy.size !== before) deps.post(verdictOf(pool));
    }
  }

  private onHealthChecked(pool: MonitoredPool, endpoint: string, reason: string | null): void {
    const { log, post } = this.deps;
    post(verdictOf(pool));
    if (reason === null) log.info({ upstream: pool.label, endpoint }, 'server is healthy again');
    else log.warn({ upstream: pool.label, endpoint, reason }, 'server is unhealthy');
  }

  private expire({ ejected }: MonitoredPool): void {
    for (const [endpoint, { until }] of ejected) if (until <= this.deps.upstream.now()) ejected.delete(endpoint);
  }
}

/** Looks at the raw content, so that other upstreams are not parsed. */
function isMonitored({ kind, content }: WireUnit): boolean {
  if (kind !== 'upstream' || typeof content !== 'object' || content === null) return false;
  return 'health' in content || 'outliers' in content || 'maxConcurrent' in content;
}

function hasUnhealthy({ checker }: MonitoredPool): boolean {
  return checker !== null && checker.unhealthy.size > 0;
}

function verdictOf({ name, checker }: MonitoredPool): ServerNews {
  return { upstream: name, unhealthy: [...(checker?.unhealthy.keys() ?? [])] };
}
