// Measures how much each revision is used in this data thread, and reports it (common/contract/reports/function-demand.ts). A request
// costs a few additions.

import {
  demandIntervalMs,
  heartbeatKey,
  idleReportMs,
  joinDemand,
  noDemand,
  type Demand,
} from '#proxy/common/contract/reports/function-demand.ts';
import type { ThreadDeps } from '#proxy/pipeline/data-thread.ts';

/** Minimum interval between reports that are triggered by waiting requests. */
const urgentGapMs = 50;

export class DemandReports {
  readonly busy = new Set<RevisionUsage>();
  private readonly deps: ThreadDeps;
  private filters = 0;
  private rolledAt = 0;
  private urgentAt = Number.NEGATIVE_INFINITY;
  private isUrgent = false;
  private isRunning = false;

  constructor(deps: ThreadDeps) {
    this.deps = deps;
  }

  /** Reports are sent while there is a live filter. */
  addFilters(change: number): void {
    this.filters += change;
    if (this.isRunning) return;
    this.isRunning = true;
    this.rolledAt = this.deps.now();
    this.deps.timer(demandIntervalMs, () => this.tick());
  }

  reportSoon(): void {
    if (this.isUrgent) return;
    this.isUrgent = true;
    const { deps } = this;
    deps.timer(Math.max(0, this.urgentAt + urgentGapMs - deps.now()), () => {
      this.isUrgent = false;
      this.urgentAt = deps.now();
      if (this.isRunning) this.report(this.urgentAt);
    });
  }

  private tick(): void {
    const now = this.deps.now();
    for (const usage of this.busy) usage.roll(now, Math.max(1, now - this.rolledAt));
    this.rolledAt = now;
    this.isRunning = this.filters > 0 || this.busy.size > 0;
    if (!this.isRunning) return this.deps.report('functions', {});
    this.report(now);
    this.deps.timer(demandIntervalMs, () => this.tick());
  }

  private report(now: number): void {
    const values = new Map<string, Demand>([[heartbeatKey, noDemand]]);
    for (const usage of this.busy) {
      const { key } = usage;
      const [known, demand] = [values.get(key), usage.read(now)];
      values.set(key, known === undefined ? demand : joinDemand(known, demand, key));
    }
    this.deps.report('functions', Object.fromEntries(values));
  }
}

/** The requests of one filter for one revision. */
export class RevisionUsage {
  readonly key: string;
  private readonly reports: DemandReports;
  private isListed = false;
  /** Requests that are running or waiting. */
  private active = 0;
  private changedAt = 0;
  /** Since the last roll: the integral of `active` over milliseconds, and the new requests. */
  private area = 0;
  private arrivals = 0;
  private load = 0;
  private rps = 0;
  private waiting = 0;
  private reportedWaiting = 0;
  /** A request has found no instance since the last report. It may be gone by the next report. */
  private hasMissed = false;

  constructor(key: string, reports: DemandReports) {
    this.key = key;
    this.reports = reports;
  }

  enter(now: number): void {
    this.area += this.active++ * (now - this.changedAt);
    this.changedAt = now;
    this.arrivals++;
    if (this.isListed) return;
    this.isListed = true;
    this.reports.busy.add(this);
  }

  leave(now: number): void {
    this.area += this.active-- * (now - this.changedAt);
    this.changedAt = now;
  }

  /** A request has found no free instance, whether or not it may wait. */
  missed(): void {
    this.hasMissed = true;
    if (Math.max(1, this.waiting) > this.reportedWaiting) this.reports.reportSoon();
  }

  addWaiting(change: number): void {
    this.waiting += change;
  }

  roll(now: number, ms: number): void {
    if (this.active > 0) {
      this.area += this.active * (now - this.changedAt);
      this.changedAt = now;
    }
    this.load = this.area / ms;
    this.rps = (this.arrivals * 1000) / ms;
    this.area = this.arrivals = 0;
    if (now - this.changedAt < idleReportMs) return;
    this.isListed = false;
    this.reports.busy.delete(this);
  }

  read(now: number): Demand {
    const waiting = Math.max(this.waiting, Number(this.hasMissed));
    this.hasMissed = false;
    this.reportedWaiting = waiting;
    // An average lags behind a burst.
    const load = waiting === 0 ? this.load : Math.max(this.load, this.active, waiting);
    const idleMs = this.active > 0 ? 0 : Math.round(now - this.changedAt);
    return { load: rounded(load), waiting, rps: rounded(this.rps), idleMs };
  }
}

/** Rounds up, so that light use is not reported as zero. */
function rounded(value: number): number {
  return Math.ceil(Math.max(0, value) * 100) / 100;
}
