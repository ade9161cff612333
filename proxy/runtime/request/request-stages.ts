// The pipelines of a request, and their order. The request holds them until its exchange ends, even if they are replaced
// meanwhile.
//
//   listener ─▶ before ─▶ through ─▶ main ─▶ attachedAfter ─▶ after
//
// The stage `listener` runs the filters of a Gateway's listener. `before` and `after` run the GlobalFilter of the route's
// owner. `through` and `attachedAfter` run the pipelines that are attached to the path (attached-pipelines.ts).

import type { Context, FlowEnd } from '#proxy/pipeline/context.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import type { CompiledPath } from '#proxy/router/rule.ts';
import type { PoolHandle, Upstream } from '#proxy/upstream/upstream.ts';
import { AttachedPipelines, type ListenerFilters } from './attached-pipelines.ts';

type Stage = 'listener' | 'before' | 'through' | 'main' | 'attachedAfter' | 'after';

interface Fallthrough {
  readonly beforePipeline: boolean;
  readonly pipeline: boolean;
}

export class RequestStages {
  listenerFilters: ListenerFilters | null = null;
  before: PipelineInstance | null = null;
  attached: AttachedPipelines | null = null;
  main: PipelineInstance | null = null;
  after: PipelineInstance | null = null;
  /** The name and the title of `main`, which the record still needs after release(). */
  mainName = '';
  mainTitle = '';
  /** The stage that runs, or that has run last. */
  current: Stage = 'before';
  private fallthrough: Fallthrough | null = null;

  holdListenerFilters(filters: ListenerFilters): void {
    this.listenerFilters = filters;
  }

  /** Returns false if one of the attached pipelines is not built, so that the request must be refused. */
  holdAttached(path: CompiledPath<PipelineInstance> | null): boolean {
    if (path !== null && (path.through !== null || path.after !== null)) this.attached = new AttachedPipelines(path);
    return this.attached?.isComplete !== false;
  }

  /** Returns false if one of the owner's pipelines is not built, so that the request must be refused. */
  hold(
    main: PipelineInstance,
    before: PipelineInstance | null | undefined,
    after: PipelineInstance | null | undefined,
    fallthrough: Fallthrough,
  ): boolean {
    this.main = main;
    this.mainName = main.name;
    this.mainTitle = main.title;
    main.retain();
    if (before === undefined || after === undefined) return false;
    this.before = before;
    this.after = after;
    this.fallthrough = fallthrough;
    before?.retain();
    after?.retain();
    return true;
  }

  /** All pipelines that the request passes on its way to the response, if one of them has a cache. Otherwise null. */
  aroundCache(): (PipelineInstance | null)[] | null {
    const { listenerFilters: filters, before, main, after } = this;
    const own = this.attached?.through ?? noPipelines;
    const through = filters === null ? own : [...filters.pipelines.through, ...own];
    const cachesEarlier = through !== noPipelines && through.some(({ caches }) => caches);
    const hasCache = main?.caches === true || cachesEarlier || before?.caches === true || after?.caches === true;
    return hasCache ? [before, ...through, main, after] : null;
  }

  /** Enters the next pipeline of the listener's filters. Null if all have run. */
  nextOfListener(): PipelineInstance | null {
    const next = this.listenerFilters?.pipelines.nextThrough() ?? null;
    return next === null ? null : this.enter('listener', next);
  }

  /** Enters the first pipeline of the route. */
  first(): PipelineInstance | null {
    return this.before === null ? this.towardsMain() : this.enter('before', this.before);
  }

  /**
   * Enters the pipeline of the route that follows the flow which has just ended. Null if none follows. If a flow has ended
   * early, the following pipelines are skipped unless the owner has `fallthrough`.
   */
  next(end: FlowEnd, ctx: Context): PipelineInstance | null {
    const { current, attached, after } = this;
    const passed = end === 'passed';
    if (current === 'before') return passed || this.fallthrough?.beforePipeline === true ? this.towardsMain() : null;
    if (attached !== null) {
      if (current === 'through' && passed && attached.advance(ctx.answer)) return this.towardsMain();
      // Flows that are generated from annotations jump to END after a backend has responded.
      const outer = attached.nextAfter(passed || (current !== 'through' && end === 'ended' && !ctx.unmapped));
      if (outer !== null) return this.enter('attachedAfter', outer);
    }
    return after !== null && (passed || this.fallthrough?.pipeline === true) ? this.enter('after', after) : null;
  }

  /** Tells the current pipeline which nodes of later pipelines may read its response. */
  announceReaders(ctx: Context): void {
    if (this.after !== null) ctx.laterReaders = this.current === 'after' ? [] : this.after.nodes;
    else if (this.attached !== null) ctx.laterReaders = this.attached.laterNodes();
  }

  /** The pipeline `after`, if it has not run and has `fallthrough`. It also adds its headers to the gateway's own responses. */
  get pendingAfter(): PipelineInstance | null {
    return this.fallthrough?.pipeline === true && this.current !== 'after' ? this.after : null;
  }

  /** No further pipeline runs, because the response is decided. */
  skipRest(): void {
    this.current = 'after';
  }

  formerVersionOf(pool: PoolHandle): Upstream | undefined {
    return (
      this.main?.formerVersionOf(pool) ??
      this.attached?.formerVersionOf(pool) ??
      this.before?.formerVersionOf(pool) ??
      this.after?.formerVersionOf(pool) ??
      this.listenerFilters?.pipelines.formerVersionOf(pool)
    );
  }

  /** The query parameters from which the filters of these pipelines read credentials. Null if there are none. */
  credentialParameters(): string[] | null {
    let names: string[] | null = null;
    const through = [this.listenerFilters?.pipelines.through, this.attached?.through];
    for (const pipelines of [...through, [this.before, this.main]])
      for (const pipeline of pipelines ?? noPipelines)
        for (const { instance } of pipeline?.filters ?? [])
          if (instance.credentialParameters !== undefined) (names ??= []).push(...instance.credentialParameters);
    return names;
  }

  release(): void {
    this.before?.release();
    this.main?.release();
    this.after?.release();
    this.attached?.release();
    this.listenerFilters?.pipelines.release();
    this.listenerFilters = null;
    this.attached = null;
    this.before = this.main = this.after = null;
  }

  private towardsMain(): PipelineInstance | null {
    const next = this.attached?.nextThrough() ?? null;
    return next === null ? this.enter('main', this.main) : this.enter('through', next);
  }

  private enter(stage: Stage, pipeline: PipelineInstance | null): PipelineInstance | null {
    this.current = stage;
    return pipeline;
  }
}

const noPipelines: readonly PipelineInstance[] = [];
