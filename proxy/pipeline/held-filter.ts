// A reference-counted filter instance. An update that leaves a filter's spec and upstreams unchanged reuses the
// instance in the next pipeline. It is disposed when the last pipeline releases it.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import type { CounterLease } from '#proxy/common/process/counter-lease.ts';
import type { Backgrounds } from './background.ts';
import type { FailingCalls } from './failing-calls.ts';
import type { FilterInstance } from './filter.ts';

/** Path of a pool in the spec → its upstream. Filters have few pools, and there are as many filters as routes. */
export type UpstreamsByPath = Readonly<Record<string, Upstream>>;

export interface HeldFilterParts {
  readonly name: string;
  readonly kind: string;
  readonly instance: FilterInstance;
  /** Canonical text of the spec. */
  readonly spec: string;
  readonly upstreams: UpstreamsByPath;
  readonly backgrounds: Backgrounds | null;
  readonly failingCalls?: FailingCalls | null;
  /** Holds the shared counters that all builds of the filter use. */
  readonly lease: CounterLease;
  /** Holds the shared counters that only this build uses. */
  readonly buildLease: CounterLease | null;
}

export class HeldFilter {
  readonly name: string;
  readonly kind: string;
  readonly instance: FilterInstance;
  readonly backgrounds: Backgrounds | null;
  private readonly failingCalls: FailingCalls | null;
  readonly lease: CounterLease;
  readonly buildLease: CounterLease | null;
  private readonly spec: string;
  readonly upstreams: UpstreamsByPath;
  private holders = 1;
  /** The number of live pipelines that use it: two while an update carries it over. */
  private live = 0;

  constructor(parts: HeldFilterParts) {
    this.name = parts.name;
    this.kind = parts.kind;
    this.instance = parts.instance;
    this.spec = parts.spec;
    this.upstreams = parts.upstreams;
    this.backgrounds = parts.backgrounds;
    this.failingCalls = parts.failingCalls ?? null;
    this.lease = parts.lease;
    this.buildLease = parts.buildLease;
  }

  /** True if these parts would build an identical instance. Upstreams are compared by identity, not by name. */
  matches(kind: string, spec: string, upstreams: UpstreamsByPath): boolean {
    if (this.kind !== kind || this.spec !== spec) return false;
    const entries = Object.entries(upstreams);
    if (Object.keys(this.upstreams).length !== entries.length) return false;
    return entries.every(
      ([path, upstream]) => Object.hasOwn(this.upstreams, path) && this.upstreams[path] === upstream,
    );
  }

  *states(): Generator<LiveState> {
    yield* this.instance.states?.() ?? [];
    yield* this.failingCalls?.states() ?? [];
  }

  get isLive(): boolean {
    return this.live > 0;
  }

  activate(): void {
    if (this.live++ === 0) this.instance.activate?.();
  }

  retire(): void {
    if (--this.live === 0) this.instance.retire?.();
  }

  retain(): this {
    this.holders++;
    return this;
  }

  release(): void {
    if (--this.holders !== 0) return;
    this.instance.dispose?.();
    for (const background of this.backgrounds?.values() ?? []) background[Symbol.dispose]();
    this.buildLease?.release();
    this.lease.release();
  }
}
