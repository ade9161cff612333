// Assigns slots to the series of backends when data threads ask for them (proxy/telemetry/metrics/backend-series.ts),
// and frees the slots again. The counters of one backend of a route never decrease while any of its series is in use.

import { countOf } from '#proxy/common/process/metrics/cell-histogram.ts';
import { labelText } from '#proxy/common/process/metrics/exposition.ts';
import type { CustomFamily, SeriesTable } from '#proxy/common/process/metrics/series-table.ts';
import type { Row } from '#proxy/common/process/metrics/series-text.ts';
import type { ThreadGroup } from '#proxy/runtime/threads/threads.ts';
import { nginxHostOf } from '#proxy/telemetry/metrics/backend-labels.ts';
import {
  backendHistograms,
  labelsOfSeries,
  noRoute,
  type RouteLabels,
  type SeriesLabels,
  seriesName,
} from '#proxy/telemetry/metrics/backend-series.ts';
import { routeOfRule } from '#proxy/common/contract/units/names.ts';

interface BackendSlotDeps {
  readonly table: SeriesTable;
  /** How long the series of a removed route are still shown. */
  readonly keepMs: number;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

type Threads = Pick<ThreadGroup, 'post'>;

export interface Series {
  readonly labels: SeriesLabels;
  readonly row: Pick<Row, 'value'>;
}

/** One backend of one route. */
export interface CountedBackend {
  /** The labels of the route and the backend, formatted for Prometheus. */
  readonly labels: string;
  /** The series that have a slot, and the final counts of the hosts and paths that have ended. */
  readonly series: readonly Series[];
}

interface Backend {
  readonly labels: string;
  readonly groups: Map<string, SeriesGroup>;
  /**
   * The final call counts of the groups that have ended, by status. They are kept so that the backend's counters never
   * decrease.
   */
  readonly ended: Map<string, Series>;
}

/**
 * Series that are removed together: all series of a backend, or with --nginx-metrics the series of one host and path of
 * an Ingress.
 */
interface SeriesGroup {
  /** The route, or the host of the Ingress, as keysOfRule() names it. */
  readonly routeKey: string;
  readonly series: Series[];
  /** All series that threads have asked for, including those that found no room. */
  readonly names: Set<string>;
  /** The names that found no room, and count in the series of their status class until the group ends. */
  readonly countedByClass: Set<string>;
  routeSeenAt: number;
  /** The sum of all counts in the group, and the time when that sum last grew. */
  count: number;
  countedAt: number;
}

/** Redirects and refusals of many routes must not take the slots that the analysis of a new canary needs. */
function familyOf({ response }: SeriesLabels): CustomFamily {
  return { custom: 'route backend', quota: response === undefined ? 'backends' : 'responses' };
}

/**
 * A long-lived route can get other Services and paths with every release. The series of the old ones are removed after
 * this idle time.
 */
const maxIdleMs = 24 * 3_600_000;

export class BackendSlots {
  private readonly deps: BackendSlotDeps;
  private readonly backends = new Map<string, Backend>();

  constructor(deps: BackendSlotDeps) {
    this.deps = deps;
  }

  *all(): Iterable<CountedBackend> {
    for (const { labels, groups, ended } of this.backends.values()) {
      yield { labels, series: [...ended.values(), ...[...groups.values()].flatMap(({ series }) => series)] };
    }
  }

  assign(name: string, threads: Threads): void {
    const labels = labelsOfSeries(name);
    const group = this.groupOf(labels);
    group.names.add(name);
    const ownSlot = group.countedByClass.has(name) ? null : this.slotOf(group, labels, familyOf(labels));
    const slot = ownSlot ?? this.classSlotOf(group, name, labels);
    if (slot !== null) threads.post({ type: 'assignSeries', name, slot, pages: this.deps.table.pagesOfSlot(slot) });
  }

  private slotOf(group: SeriesGroup, labels: SeriesLabels, ofFamily: CustomFamily): number | null {
    const { table } = this.deps;
    const name = seriesName(labels);
    const isNew = table.row(name) === undefined;
    const slot = table.assign(name, ofFamily, '');
    const row = table.row(name);
    if (isNew && row !== undefined) group.series.push({ labels, row });
    return slot;
  }

  /**
   * A backend that showed only some of its statuses would have a wrong error rate, and a canary could pass with it. So at
   * the cap, further statuses of a group that is already shown are counted by their class, such as `5xx`.
   */
  private classSlotOf(
    group: SeriesGroup,
    name: string,
    { route, backend, status, nginx, response }: SeriesLabels,
  ): number | null {
    if (group.series.length === 0 || !/^[2-5]/.test(status)) return null;
    const labels = {
      route,
      backend,
      status: `${status.charAt(0)}xx`,
      nginx: nginx && { ...nginx, method: 'OTHER' },
      response,
    };
    group.countedByClass.add(name);
    group.names.add(seriesName(labels));
    // The classes `2xx` to `5xx` exceed the cap by at most four series for each shown group.
    return this.slotOf(group, labels, { ...familyOf(labels), mayExceedCap: true });
  }

  /**
   * Removes idle series and the series of removed routes and hosts. Their slots go to series that were refused a slot
   * before.
   */
  sweep(unitNames: Iterable<string>, threads: Threads): void {
    if (this.backends.size === 0) return;
    const { table } = this.deps;
    const routeKeys = new Set([keyOf(noRoute), ...[...unitNames].flatMap(keysOfRule)]);
    const ended: string[] = [];
    for (const backend of this.backends.values()) {
      for (const [key, group] of backend.groups) {
        if (this.isInUse(group, routeKeys)) continue;
        backend.groups.delete(key);
        keepCalls(backend, group);
        ended.push(...group.names);
      }
      if (backend.groups.size === 0) this.backends.delete(backend.labels);
    }
    if (ended.length === 0) return;
    for (const name of ended) table.release(name);
    threads.post({ type: 'releaseSeries', names: ended });
    for (const { names } of [...this.backends.values()].flatMap(({ groups }) => [...groups.values()])) {
      for (const name of names) if (table.row(name) === undefined) this.assign(name, threads);
    }
  }

  private groupOf({ route, backend, nginx }: SeriesLabels): SeriesGroup {
    const labels = labelText({
      route_namespace: route.namespace,
      route_kind: route.kind,
      route_name: route.name,
      backend: backend.name,
      backend_port: backend.port,
      canary: String(backend.isCanary),
    });
    const { groups } = this.backends.getOrInsertComputed(labels, (): Backend => ({
      labels,
      groups: new Map(),
      ended: new Map(),
    }));
    const routeKey = keyOf(route, nginx?.host);
    const now = this.deps.now();
    return groups.getOrInsertComputed(`${routeKey} ${nginx?.path ?? ''}`, () => ({
      routeKey,
      series: [],
      names: new Set<string>(),
      countedByClass: new Set<string>(),
      routeSeenAt: now,
      count: 0,
      countedAt: now,
    }));
  }

  /**
   * Whether the group's series must be kept. Also records when the group's route was last seen, and when its counts
   * last grew.
   */
  private isInUse(group: SeriesGroup, routeKeys: ReadonlySet<string>): boolean {
    const now = this.deps.now();
    if (routeKeys.has(group.routeKey)) group.routeSeenAt = now;
    const sum = summed(group.series);
    const count = countOf(backendHistograms.callSeconds, sum) + countOf(backendHistograms.requestSeconds, sum);
    if (count > group.count) Object.assign(group, { count, countedAt: now });
    return now - group.routeSeenAt < this.deps.keepMs && now - group.countedAt < maxIdleMs;
  }
}

/** The keys of the route and of the host that a rule unit belongs to. Other kinds of units have no keys. */
function keysOfRule(rule: string): string[] {
  const route = routeOfRule(rule);
  return route === null ? [] : [keyOf(route), keyOf(route, nginxHostOf(rule))];
}

function keyOf({ kind, namespace, name }: RouteLabels, host = ''): string {
  return `${kind}/${namespace}/${name}/${host}`;
}

/** Copies the calls of a group that ends, because its slots are given to other series. */
function keepCalls({ ended }: Backend, group: SeriesGroup): void {
  const { first, bounds } = backendHistograms.callSeconds;
  // After the cells of the bounds come those of the last bucket and of the sum.
  const length = first + bounds.length + 2;
  for (const each of group.series) {
    const { route, backend, status } = each.labels;
    const earlier = ended.get(status)?.row;
    const cells = Array.from({ length }, (_, cell) => each.row.value(cell) + (earlier?.value(cell) ?? 0));
    ended.set(status, { labels: { route, backend, status }, row: { value: (cell) => cells[cell] ?? 0 } });
  }
}

/** Reads one cell, summed over several series. */
export function summed(series: readonly Series[]): (cell: number) => number {
  return (cell) => series.reduce((sum, { row }) => sum + row.value(cell), 0);
}
