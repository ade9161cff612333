// Runs requests through a real pipeline with one filter, and returns the results.

import type { z } from 'zod';
import { type FilterDefinition } from '#proxy/pipeline/filter.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { type PipelineInstance, preparePipeline } from '#proxy/pipeline/pipeline.ts';
import type { Context, FlowEnd } from '#proxy/pipeline/context.ts';
import { buildPipeline, pipelineText, testContext, TestDeps, testRequest } from './pipeline-deps.ts';

export interface FilterRun {
  readonly ctx: Context;
  /** The filter's result, or null while it is still running. */
  readonly result: string | null;
  readonly end: FlowEnd | null;
  readonly response: PipelineResponse | null;
  /** Body of the response as text. */
  readonly text: string;
}

export class FilterBench {
  readonly deps: TestDeps;
  private readonly kind: string;
  private pipeline: PipelineInstance | null = null;

  /**
   * `spec` is what a user would write; defaults are applied as in compile. If it is null, `prepared` builds the
   * pipeline.
   */
  constructor(
    definition: FilterDefinition,
    spec: z.input<z.ZodObject> | null,
    deps: TestDeps = new TestDeps(definition),
  ) {
    this.deps = deps;
    this.kind = definition.schema.kind;
    if (spec !== null) this.update(definition, spec);
  }

  /** For a filter that takes a while to prepare. */
  static async prepared(
    definition: FilterDefinition,
    spec: z.input<z.ZodObject>,
    deps: TestDeps = new TestDeps(definition),
  ): Promise<FilterBench> {
    const bench = new FilterBench(definition, null, deps);
    await bench.prepare(definition, spec);
    return bench;
  }

  /** Builds a new version of the pipeline, as after an edit. */
  update(definition: FilterDefinition, spec: z.input<z.ZodObject>): void {
    this.replace(buildPipeline(this.unit(definition, spec), this.deps));
  }

  /** Like `update`, for a filter that takes a while to prepare. */
  async prepare(definition: FilterDefinition, spec: z.input<z.ZodObject>): Promise<void> {
    this.replace(await preparePipeline(this.unit(definition, spec), this.deps));
  }

  private unit(definition: FilterDefinition, spec: z.input<z.ZodObject>): ReturnType<typeof pipelineText> {
    const parsed = definition.schema.spec.parse(spec);
    this.deps.previous = this.pipeline;
    const values = Object.fromEntries(
      Object.entries(this.deps.values).map(([id, value]) => [id, Buffer.from(value).toString('base64')]),
    );
    return pipelineText({ title: this.deps.title, filters: [{ name: 'it', kind: this.kind, spec: parsed, values }] });
  }

  private replace(pipeline: PipelineInstance): void {
    this.pipeline?.release();
    this.pipeline = pipeline;
  }

  send(target = '/', request: Partial<PipelineRequest> = {}, before?: (ctx: Context) => void): FilterRun {
    const ctx = testContext(testRequest(target, request));
    before?.(ctx);
    let end: FlowEnd | null = null;
    this.pipeline?.run(ctx, (reached) => (end = reached));
    return {
      ctx,
      get result() {
        return ctx.traces[0]?.steps[0]?.result ?? null;
      },
      get end() {
        return end;
      },
      get response() {
        return ctx.answer;
      },
      get text() {
        let text = '';
        ctx.answer?.body?.start({ chunk: (data) => (text += data.toString()), end() {}, error() {} });
        return text;
      },
    };
  }
}
