// Collects the parts of fleet topics that data threads report. They are merged into this proxy's part, which is
// forwarded when it has changed, or immediately if it is urgent.

import {
  demandOf,
  fleetTopics,
  mergeValues,
  type FleetTopic,
  type FleetValues,
  type TopicName,
} from '#proxy/common/contract/reports/fleet-topics.ts';
import type { Demand } from '#proxy/common/contract/reports/function-demand.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { Fleet } from './fleet.ts';

interface Part {
  readonly values: FleetValues;
  readonly at: number;
}

export interface ThreadPartsDeps {
  readonly fleet: Fleet;
  readonly now: () => number;
  readonly toThreads: (topic: TopicName, values: FleetValues) => void;
}

export class ThreadParts {
  private readonly deps: ThreadPartsDeps;
  /** By topic and thread. */
  private readonly parts = new Map<TopicName, Map<number, Part>>();
  private readonly changed = new Set<TopicName>();

  constructor(deps: ThreadPartsDeps) {
    this.deps = deps;
    for (const [name, topic] of Object.entries(fleetTopics) as [TopicName, FleetTopic][]) {
      if (topic.forThreads === true) deps.fleet.listens(name, ({ values }) => deps.toThreads(name, values));
    }
  }

  take(thread: number, name: TopicName, values: FleetValues): void {
    const { fleet, now, toThreads } = this.deps;
    const topic: FleetTopic = fleetTopics[name];
    const parts = this.parts.get(name) ?? new Map<number, Part>();
    if (!this.parts.has(name)) fleet.reports(name, () => (this.changed.delete(name) ? this.merged(name) : null));
    this.parts.set(name, parts.set(thread, { values, at: now() }));
    this.changed.add(name);
    // The other threads of this proxy do not depend on an operator.
    if (topic.forThreads === true) toThreads(name, values);
    if (topic.isUrgent?.(values) === true) fleet.sendNow(name);
  }

  /** This proxy's part of the topic. */
  merged(name: TopicName): FleetValues {
    const now = this.deps.now();
    const parts = Array.from(this.parts.get(name)?.values() ?? [], ({ values, at }) => ({ values, ageMs: now - at }));
    return mergeValues(fleetTopics[name], parts).values;
  }

  forgetThread(thread: number): void {
    for (const [name, parts] of this.parts) if (parts.delete(thread)) this.changed.add(name);
  }
}

export function registerDemandMetrics(metrics: Metrics, parts: ThreadParts): void {
  const gauge = (name: string, help: string, field: keyof Demand): void =>
    metrics.gauge({ name, help }, () =>
      Array.from(demandOf(parts.merged('functions')).revisions, ([revision, of]): Sample => [{ revision }, of[field]]),
    );
  gauge('easegress_function_load', 'Requests of a revision that run or wait, on average over a second.', 'load');
  gauge('easegress_function_waiting_requests', 'Requests that wait for an instance of a revision.', 'waiting');
}
