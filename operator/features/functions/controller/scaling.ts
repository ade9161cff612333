// Passes the demand that proxies report to each revision's autoscaler, and tracks how long the reports have been
// complete. Only the leader has autoscalers. A new leader starts with the existing replicas and no reports.

import { demandOf, type FleetValues } from '#proxy/common/contract/reports/fleet-topics.ts';
import { demandKey, joinDemand, silentAfterMs, type Demand } from '#proxy/common/contract/reports/function-demand.ts';
import { isRunner } from '#proxy/common/contract/units/function-unit.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { Autoscaler, type ScalePolicy } from './autoscaler.ts';

export interface DemandReport {
  /** Audiences of the senders, one on each line. */
  readonly fleet: string;
  readonly values: FleetValues;
  readonly proxies: number;
}

export interface ScaledRevision {
  readonly labels: { readonly namespace: string; readonly function: string; readonly revision: string };
  readonly policy: ScalePolicy;
  readonly start: number;
}

interface Scaled extends ScaledRevision {
  readonly autoscaler: Autoscaler;
  wanted: number;
  /** The last period in which reports were complete, apart from short gaps. */
  observed: { readonly from: number; readonly until: number } | null;
}

export interface ScalingDeps {
  readonly clock: Pick<Clock, 'now'>;
  /** How many proxies must report on the function. */
  readonly expected: (key: string) => number;
  /** Called when a revision of the function needs a different number of replicas. */
  readonly changed: (key: string) => void;
}

export class Scaling {
  readonly decisions = { up: 0, down: 0 };
  private readonly deps: ScalingDeps;
  /** By function, then by revision. */
  private readonly functions = new Map<string, ReadonlyMap<string, Scaled>>();
  private readonly fleets = new Map<string, ReturnType<typeof demandOf> & { proxies: number; at: number }>();

  constructor(deps: ScalingDeps) {
    this.deps = deps;
  }

  /** Sets the revisions of a function that are scaled, and returns their replicas. A new policy begins a new window. */
  plan(key: string, revisions: readonly ScaledRevision[]): ReadonlyMap<string, number> {
    const now = this.deps.clock.now();
    const planned = revisions.map((revision): [string, Scaled] => {
      const { labels, policy, start } = revision;
      const former = this.functions.get(key)?.get(labels.revision);
      if (former !== undefined && sameValue(former.policy, policy)) return [labels.revision, former];
      const wanted = Math.max(policy.min, Math.min(policy.max, former?.wanted ?? start));
      return [labels.revision, { ...revision, autoscaler: new Autoscaler(now), wanted, observed: null }];
    });
    if (planned.length === 0) this.functions.delete(key);
    else this.functions.set(key, new Map(planned));
    return new Map(planned.map(([name, { wanted }]) => [name, wanted]));
  }

  clear(): void {
    this.functions.clear();
    this.fleets.clear();
  }

  onReport({ fleet, values, proxies }: DemandReport): void {
    const { deps } = this;
    // Runners execute the code of tenants, who must not scale the functions of others.
    if (isRunner(fleet.split('\n'))) return;
    const now = deps.clock.now();
    this.fleets.set(fleet, { ...demandOf(values), proxies, at: now });
    for (const [name, { at }] of this.fleets) if (now - at >= silentAfterMs) this.fleets.delete(name);
    const fleets = [...this.fleets.values()];
    const reporting = fleets.every(({ isComplete }) => isComplete)
      ? fleets.reduce((sum, each) => sum + each.proxies, 0)
      : 0;
    for (const [key, revisions] of this.functions) {
      const isComplete = reporting >= Math.max(1, deps.expected(key));
      for (const scaled of revisions.values()) if (this.decide(scaled, now, isComplete)) deps.changed(key);
    }
  }

  *all(): Generator<Pick<Scaled, 'labels' | 'wanted' | 'observed'>> {
    for (const revisions of this.functions.values()) yield* revisions.values();
  }

  blocked(): number {
    const now = this.deps.clock.now();
    const silent = ({ observed }: Pick<Scaled, 'observed'>): boolean =>
      observed === null || now - observed.until >= silentAfterMs;
    return [...this.all()].filter((scaled) => scaled.wanted > 0 && silent(scaled)).length;
  }

  /** Returns whether the number of replicas has changed. */
  private decide(scaled: Scaled, now: number, isComplete: boolean): boolean {
    const { autoscaler, policy, labels, observed, wanted: current } = scaled;
    const from = observed === null || now - observed.until >= silentAfterMs ? now : observed.from;
    if (isComplete) scaled.observed = { from, until: now };
    autoscaler.record(now, this.demandFor(demandKey(labels.namespace, labels.revision)), policy);
    scaled.wanted = autoscaler.replicas(now, { current, observedMs: isComplete ? now - from : 0 }, policy);
    if (scaled.wanted !== current) this.decisions[scaled.wanted > current ? 'up' : 'down']++;
    return scaled.wanted !== current;
  }

  private demandFor(key: string): Demand | undefined {
    const [first, ...more] = [...this.fleets.values()].flatMap(({ revisions }) => revisions.get(key) ?? []);
    return first === undefined ? undefined : more.reduce((sum, each) => joinDemand(sum, each, key), first);
  }
}
