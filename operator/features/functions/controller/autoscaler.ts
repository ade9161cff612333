// Decides how many replicas one revision needs. It scales up as soon as the load requires it, and scales down only to
// the peak demand of a full window in which all proxies reported. Time is passed in.

import type { Demand } from '#proxy/common/contract/reports/function-demand.ts';

export interface ScalePolicy {
  readonly min: number;
  readonly max: number;
  readonly metric: 'concurrency' | 'rps';
  /** The target load per replica. */
  readonly target: number;
  /** Requests that a replica accepts at a time; 0 = no limit. */
  readonly concurrency: number;
  readonly windowMs: number;
  readonly idleMs: number;
}

/** The load is averaged over this time, so that a single busy second does not start Pods. */
const smoothMs = 3_000;
/** The averages that proxies measure are slightly inaccurate, which must not add a replica. */
const tolerance = 0.02;

export class Autoscaler {
  private recent: { readonly at: number; readonly load: number }[] = [];
  /** Replica requirements within the window, each higher than all later entries. */
  private peaks: { readonly at: number; readonly replicas: number }[] = [];
  private active = false;
  private activeAt: number;
  private readonly since: number;

  constructor(now: number) {
    this.since = now;
    this.activeAt = now;
  }

  /** `demand` is absent if no proxy has had a request lately. */
  record(now: number, demand: Demand | undefined, { metric, target, concurrency }: ScalePolicy): void {
    const { load: concurrent = 0, rps = 0, waiting = 0 } = demand ?? {};
    const load = metric === 'rps' ? rps : concurrent;
    this.recent = [...this.recent.filter(({ at }) => now - at < smoothMs), { at: now, load }];
    const mean = this.recent.reduce((sum, each) => sum + each.load, 0) / this.recent.length;
    const forQueue = waiting === 0 ? 0 : Math.max(load / target, concurrency === 0 ? 0 : concurrent / concurrency);
    const replicas = Math.max(0, Math.ceil(Math.max(mean / target, forQueue) - tolerance));
    this.peaks = [...this.peaks.filter((peak) => peak.replicas > replicas), { at: now, replicas }];
    this.active = waiting > 0 || demand?.idleMs === 0;
    if (demand !== undefined) this.activeAt = Math.max(this.activeAt, now - demand.idleMs);
  }

  /**
   * `observedMs` says for how long all proxies have been reporting. It is 0 while the reports of any proxy are missing.
   */
  replicas(now: number, { current, observedMs }: { current: number; observedMs: number }, policy: ScalePolicy): number {
    const { min, max, windowMs, idleMs } = policy;
    const within = (replicas: number): number => Math.max(min, Math.min(max, replicas));
    const knownMs = Math.min(observedMs, now - this.since);
    this.peaks = this.peaks.filter(({ at }, index, all) => now - at < windowMs || index === all.length - 1);
    if (!this.active && knownMs > 0 && Math.min(knownMs, now - this.activeAt) >= idleMs) {
      this.peaks = [];
      this.recent = [];
      return within(0);
    }
    const needed = Math.max(this.peaks[0]?.replicas ?? 0, this.active || current > 0 ? 1 : 0);
    return within(knownMs > 0 && knownMs >= windowMs ? needed : Math.max(needed, current));
  }
}
