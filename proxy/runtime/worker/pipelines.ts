// The pipelines of a data thread and their slots. Instances are reference-counted: the slot holds the current one, and each
// running request holds its own. The last release disposes of the filters that no newer instance has taken over.
//
// An instance that is replaced while it has requests is retired. It keeps the versions of its upstreams that those requests
// began with, so that no request meets a mixture of two configurations.

import { resultWithin } from '#proxy/common/process/clock.ts';
import { ParallelNode } from '#proxy/pipeline/parallel.ts';
import type { UnitState } from '#proxy/common/contract/reports/live-state.ts';
import { allNodes } from '#proxy/common/contract/units/flow.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import type { KeptUpstream } from '#proxy/pipeline/instance.ts';
import { preparePipeline, type PipelineInstance, type PipelineDeps } from '#proxy/pipeline/pipeline.ts';
import { AbandonedWorkflows } from '#proxy/pipeline/workflow.ts';
import type { PipelineSlot } from '#proxy/router/pipeline-slot.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import { PrebuiltFilters } from './prebuilt-filters.ts';
import { References } from './references.ts';
import type { Staged } from './staged.ts';

type Slot = PipelineSlot<PipelineInstance>;

/** Filters get at least this long to clean up, because a single open stream can use up the whole deadline of a shutdown. */
const minCleanUpMs = 1000;

export class Pipelines {
  readonly slots = new References<Slot>((name) => ({ name, current: null }));
  private deps: Omit<PipelineDeps, 'previous'>;
  private readonly abandoned: AbandonedWorkflows;
  /** The replaced and removed instances that still have requests. */
  readonly retired = new Set<PipelineInstance>();
  private readonly prebuilt = new PrebuiltFilters();
  /** The work that filters have passed to `scope.waitUntil`. */
  private readonly cleanUps = new Set<Promise<void>>();
  private readonly onRetiredCount: (count: number) => void;

  constructor(deps: Omit<PipelineDeps, 'previous'>, onRetiredCount: (count: number) => void = () => {}) {
    this.onRetiredCount = onRetiredCount;
    this.abandoned = new AbandonedWorkflows(deps);
    const waitUntil = (work: Promise<void>): void => {
      const tracked = work.finally(() => this.cleanUps.delete(tracked));
      this.cleanUps.add(tracked);
    };
    this.deps = { ...deps, waitUntil };
  }

  /** The code of steps and their templates takes over a megabyte, so it is only loaded for the first step. */
  mustLoadSteps({ content }: Unit<'pipeline'>): boolean {
    return this.deps.createStep === undefined && allNodes(content.flow).some(({ request }) => request !== undefined);
  }

  async loadSteps(): Promise<void> {
    const { StepNode } = await import('#proxy/toolkit/steps/step.ts');
    const stepDeps = { now: this.deps.now, random: this.deps.random, abandoned: this.abandoned };
    this.deps = { ...this.deps, createStep: (parts) => new StepNode(parts, stepDeps) };
  }

  /** Throws or rejects if the build fails. */
  prepare(unit: Unit<'pipeline'>): Staged | Promise<Staged> {
    const built = preparePipeline(unit, this.depsOf(unit));
    return built instanceof Promise
      ? built.then((late) => this.staged(unit.name, late))
      : this.staged(unit.name, built);
  }

  /** Returns whether a change with this unit would now find its filters ready. */
  prebuild(unit: Unit<'pipeline'>): Promise<boolean> {
    return this.prebuilt.build(unit, this.depsOf(unit));
  }

  private depsOf({ name }: Unit<'pipeline'>): PipelineDeps {
    return { ...this.deps, previous: this.slots.find(name)?.current ?? null, prebuilt: this.prebuilt.of(name) };
  }

  staged(name: string, instance: PipelineInstance): Staged {
    return {
      commit: () => {
        const slot = this.slots.slot(name);
        const former = slot.current;
        slot.current = instance;
        for (const filter of instance.filters) filter.activate();
        if (former !== null) this.retire(former);
        this.prebuilt.drop(name);
      },
      discard: () => instance.release(),
    };
  }

  /** Must be called before the `changing` upstreams are replaced or removed. `keep` preserves the present version of one. */
  keepUpstreams<U extends Upstream>(changing: ReadonlySet<U>, keep: (upstream: U) => KeptUpstream | null): void {
    if (changing.size === 0) return;
    const isChanging = (upstream: Upstream): upstream is U => (changing as ReadonlySet<Upstream>).has(upstream);
    const changingOf = ({ filters }: PipelineInstance): U[] =>
      filters.flatMap(({ upstreams }) => Object.values(upstreams).filter(isChanging));
    for (const { name, current } of this.slots.values()) {
      // The pipeline's own unit may be unchanged. Its instance is retired all the same, and later requests get a copy.
      if (current?.hasRequests === true && changingOf(current).length > 0) this.staged(name, current.copy()).commit();
    }
    for (const pipeline of this.retired) {
      for (const upstream of changingOf(pipeline)) {
        const kept = pipeline.formerVersionOf(upstream) === undefined ? keep(upstream) : null;
        if (kept !== null) pipeline.retirement?.upstreams.set(upstream, kept);
      }
    }
  }

  *states(): Generator<UnitState> {
    for (const { name: unit, current } of this.slots.values()) {
      for (const filter of current?.filters ?? []) {
        for (const state of filter.states()) yield { ...state, unit };
      }
      for (const { filter, step } of current?.nodes ?? []) {
        for (const state of (filter instanceof ParallelNode ? filter : step)?.states?.() ?? [])
          yield { ...state, unit };
      }
    }
  }

  /**
   * Waits for the workflows whose clients have left, and then for work that filters have left, such as queued messages.
   * False if `ms` elapses before the filters are done.
   */
  async flush(ms: number): Promise<boolean> {
    const end = this.deps.now() + ms;
    await this.settlesWithin(ms, this.abandoned.endings());
    this.abandoned.cutAll();
    this.prebuilt.close();
    const pipelines = [...Array.from(this.slots.values(), ({ current }) => current), ...this.retired];
    const filters = new Set(pipelines.flatMap((pipeline) => pipeline?.filters ?? []));
    const flushes = [...filters].flatMap(({ instance }) => instance.flush?.() ?? []);
    const left = Math.max(0, end - this.deps.now());
    const outcomes = await Promise.all([
      this.settlesWithin(left, flushes),
      this.settlesWithin(Math.max(minCleanUpMs, left), [...this.cleanUps]),
    ]);
    return !outcomes.includes(false);
  }

  private async settlesWithin(ms: number, work: readonly Promise<void>[]): Promise<boolean> {
    return work.length === 0 || (await resultWithin(ms, Promise.allSettled(work), this.deps.timer)) !== null;
  }

  remove(name: string): void {
    this.prebuilt.drop(name);
    const slot = this.slots.find(name);
    if (slot === null || slot.current === null) return;
    this.retire(slot.current);
    slot.current = null;
  }

  private retire(pipeline: PipelineInstance): void {
    for (const filter of pipeline.filters) filter.retire();
    if (pipeline.hasRequests) {
      const upstreams = new Map<Upstream, KeptUpstream>();
      const end = (): void => {
        for (const kept of upstreams.values()) kept.release();
        upstreams.clear();
        this.retired.delete(pipeline);
        this.onRetiredCount(this.retired.size);
      };
      pipeline.retirement = { upstreams, end };
      this.onRetiredCount(this.retired.add(pipeline).size);
    }
    pipeline.release();
  }
}
