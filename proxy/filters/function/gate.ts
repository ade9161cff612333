// One filter's version of a function's settings, and the selection of a revision.

import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { FilterScope, FilterMetricsRecorder } from '#proxy/pipeline/filter.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import type { FunctionState } from './function-state.ts';
import { cellOf, type FunctionCounter } from './metrics.ts';
import { Revision } from './revision.ts';
import type { ExpandedFunction } from './schema.ts';

export interface GateOwner {
  readonly state: FunctionState;
  /** The gates of all filters that call the function, all with the same settings. Empty once it is removed. */
  readonly liveGates: Set<Gate>;
}

/** The gate that currently serves a function. Null if the function was removed. */
export function liveGateOf({ liveGates: [gate] }: GateOwner): Gate | null {
  return gate ?? null;
}

export class Gate {
  readonly spec: ExpandedFunction;
  readonly scope: FilterScope;
  readonly state: FunctionState;
  readonly meter: FilterMetricsRecorder;
  readonly timeout: number;
  readonly revisions: readonly Revision[];
  /** Null if there are none. */
  readonly tags: ReadonlyMap<string, Revision> | null;
  private readonly owner: GateOwner;
  private readonly fallback: Revision;
  /** One entry per percent of traffic; empty if one revision gets all traffic. */
  private readonly shares: readonly Revision[];
  private isRetired = false;
  private unwatch: readonly (() => void)[] = [];
  private errors: Map<string, ProxyError> | null = null;

  constructor(spec: ExpandedFunction, scope: FilterScope, owner: GateOwner) {
    const { state } = owner;
    const made = spec.revisions.flatMap(targetsOf).map(({ path, ...fields }) => ({
      ...fields,
      revision: new Revision(state, { ...fields, isRunner: spec.runner, upstream: scope.upstream(path) }),
    }));
    const shares = made.flatMap(({ percent, revision }) => Array.from({ length: percent }, () => revision));
    const tags = made.flatMap(({ tags: names, revision }) => names.map((tag) => [tag, revision] as const));
    this.owner = owner;
    this.state = state;
    this.spec = spec;
    this.scope = scope;
    this.meter = scope.meter(spec.function);
    this.timeout = durationMs(spec.timeout);
    this.fallback = shares[0] ?? new Revision(state, { name: spec.function, upstream: null, concurrency: 0 });
    this.shares = shares.every((revision) => revision === this.fallback) ? [] : shares;
    this.tags = tags.length === 0 ? null : new Map(tags);
    this.revisions = [...new Set([this.fallback, ...made.map(({ revision }) => revision)])];
  }

  /** The settings that apply now; null if the function was removed. */
  get current(): Gate | null {
    return this.isRetired ? liveGateOf(this.owner) : this;
  }

  /** As in Knative, an unknown tag is ignored. */
  choose(tag: string | undefined): Revision {
    const tagged = tag === undefined ? undefined : this.tags?.get(tag);
    const { shares, fallback } = this;
    if (tagged !== undefined || shares.length === 0) return tagged ?? fallback;
    return shares[Math.floor(this.scope.random() * shares.length)] ?? fallback;
  }

  count(counted: FunctionCounter, amount = 1): void {
    this.meter.add(cellOf(counted), amount);
  }

  /** Cached, because creating an error costs more than its response. `detail` must be one of a few strings. */
  error(code: 'NoEndpoint' | 'PoolFull', detail: string): ProxyError {
    const error = this.errors?.get(detail) ?? new ProxyError(code, detail);
    (this.errors ??= new Map()).set(detail, error);
    return error;
  }

  activate(): void {
    this.owner.liveGates.add(this);
    this.state.thread.demand.addFilters(1);
    this.unwatch = this.revisions.flatMap(
      (revision) => revision.upstream?.watch?.(() => revision.serversChanged()) ?? [],
    );
  }

  retire(): void {
    this.isRetired = true;
    this.owner.liveGates.delete(this);
    this.state.thread.demand.addFilters(-1);
    for (const unwatch of this.unwatch) unwatch();
    // Deferred until the whole change is applied, when all pipelines of the function have been replaced.
    queueMicrotask(() => {
      const waiters = this.revisions.flatMap((revision) => [...revision.waiters]);
      for (const waiter of waiters.toSorted((a, b) => a.waitsSince - b.waitsSince)) waiter.reconsider();
    });
  }
}

/** Knative splits are counted under the name of the revision that they replace. A tag has only one split. */
function targetsOf({ knative, ...fields }: ExpandedFunction['revisions'][number], index: number) {
  const at = `revisions[${index}]`;
  if (knative === undefined) return [{ ...fields, path: `${at}.pool` }];
  const { host, splits } = knative;
  if (splits.length === 0) return [{ ...fields, path: `${at}.pool`, knative: { host, headers: [] } }];
  return splits.map(({ percent, headers }, place) => ({
    ...fields,
    percent: fields.percent === 0 ? 0 : percent,
    path: `${at}.knative.splits[${place}].pool`,
    knative: { host, headers: Object.entries(headers) },
  }));
}
