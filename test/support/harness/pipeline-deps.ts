// Pipelines for tests without an operator: a kind `Script` whose filters do what a test says, and filter dependencies
// with a fake clock. Counters that threads would share live in a map, so that two pipelines built from the same
// dependencies share them.

import { z } from 'zod';
import type { PipelineContent, Unit } from '#proxy/common/contract/units/units.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import type { Counters } from '#proxy/common/process/counter-lease.ts';
import { fixedConfiguration, SharedState } from '#proxy/pipeline/shared-state.ts';
import { Context, type FlowEnd } from '#proxy/pipeline/context.ts';
import {
  type FilterDefinition,
  type FilterInstance,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
  defineFilter,
} from '#proxy/pipeline/filter.ts';
import { type PipelineDeps, type PipelineInstance, preparePipeline } from '#proxy/pipeline/pipeline.ts';
import { DataThread } from '#proxy/pipeline/data-thread.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { TableRequest } from '#proxy/common/contract/reports/shared-data.ts';
import { DataStores } from '#proxy/toolkit/shared-data/stores.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import { FakeClock } from './fake-clock.ts';

export type Script = (ctx: RequestContext) => HandleResult;

/** What happened to filter instances, in order: `create a`, `inherit a`, `dispose a`. */
export type Life = string[];

export function scriptedFilter(scripts: Readonly<Record<string, Script>>, life: Life = []): FilterDefinition {
  return defineFilter({
    schema: defineFilterSchema({
      kind: 'Script',
      description: 'Does what a test says.',
      spec: z.strictObject({ version: z.number().optional() }),
      results: ['failed', 'other'] as string[],
      status: 'stable',
      untrusted: 'yes',
    }),
    create(spec, { name }): FilterInstance {
      const label = spec.version === undefined ? name : `${name}@${spec.version}`;
      life.push(`create ${label}`);
      return {
        handle: (ctx) => (scripts[name] ?? (() => ''))(ctx),
        inherit: () => life.push(`inherit ${label}`),
        dispose: () => life.push(`dispose ${label}`),
      };
    },
  });
}

export class TestDeps implements PipelineDeps {
  readonly clock = new FakeClock();
  readonly filters: Map<string, FilterDefinition>;
  readonly upstreams = new Map<string, Upstream>();
  readonly blocks = new Map<string, Int32Array>();
  previous: PipelineDeps['previous'] = null;
  outbound = new Outbound(allowAll);
  warn: NonNullable<PipelineDeps['warn']> = () => {};

  constructor(...definitions: FilterDefinition[]) {
    this.filters = new Map(definitions.map((definition) => [definition.schema.kind, definition]));
  }

  readonly now = (): number => this.clock.now();
  readonly timer = (ms: number, fn: () => void): (() => void) => this.clock.timer(ms, fn);
  readonly random = (): number => 0.5;
  /** Name of the pipeline of a FilterBench. */
  title = 'line';
  /** External values for the filters of a FilterBench: text or bytes by `sourceId`, such as `Secret//keys/jwt`. */
  readonly values: Record<string, string | Uint8Array> = {};
  /** Index of each event that a filter counted, in order. */
  readonly counted: number[] = [];
  readonly counter = () => (event: number) => void this.counted.push(event);

  readonly shared = (key: string, slots: number): Counters => {
    let block = this.blocks.get(key);
    if (block === undefined) {
      block = new Int32Array(new SharedArrayBuffer(slots * 4));
      this.blocks.set(key, block);
    }
    return { words: block };
  };

  readonly thread = new DataThread({
    index: 0,
    count: 1,
    now: this.now,
    timer: this.timer,
    shared: this.shared,
    warn: (fields, message) => this.warn(fields, message),
    report() {},
  });

  readonly stores = new DataStores({
    proxy: 'test',
    isShared: true,
    now: () => this.now(),
    wallClock: () => this.now(),
  });
  readonly openTable = (request: TableRequest): Promise<SharedArrayBuffer> => {
    const table = this.stores.open(request);
    return typeof table === 'string' ? Promise.reject(new Error(table)) : Promise.resolve(table);
  };
  /** What user code has logged, as `level text`. */
  readonly logged: string[] = [];
  readonly log: NonNullable<PipelineDeps['log']> = (level, { text }) => void this.logged.push(`${level} ${text}`);

  upstream(name: string): Upstream {
    const upstream = this.upstreams.get(name);
    if (upstream === undefined) throw new Error(`no upstream ${name}`);
    return upstream;
  }
}

/** For filters whose servers or libraries have their own clock. */
export class RealTimeDeps extends TestDeps {
  override readonly now = (): number => performance.now();
  override readonly timer = (ms: number, fn: () => void): (() => void) => {
    const timer = setTimeout(fn, ms).unref();
    return () => clearTimeout(timer);
  };
}

type FlowNode = PipelineContent['flow'][number];

export interface PipelineText {
  readonly title?: string;
  /** Default: all filters in order. */
  readonly flow?: readonly Partial<FlowNode>[];
  readonly filters?: readonly Partial<PipelineContent['filters'][number]>[];
  readonly data?: Readonly<Record<string, unknown>>;
}

/** A pipeline unit; a filter without a kind is a `Script`. */
export function pipelineText(text: PipelineText): Unit<'pipeline'> {
  const flow = (text.flow ?? []).map((node) => ({ filter: '', alias: '', namespace: '', jumpIf: {}, ...node }));
  const filters = (text.filters ?? []).map((filter) => ({
    name: '',
    kind: 'Script',
    spec: {},
    upstreams: {},
    ...filter,
  }));
  const title = text.title ?? 'line';
  return {
    kind: 'pipeline',
    name: `pipeline/default/${title}`,
    hash: '',
    origins: [],
    content: { title, flow, filters, data: { ...text.data } },
  };
}

export function testRequest(target = '/', overrides: Partial<PipelineRequest> = {}): PipelineRequest {
  return {
    method: 'GET',
    target,
    authority: 'a.test',
    scheme: 'http',
    headers: HeaderList.of(['Host', 'a.test']),
    body: null,
    tunnel: null,
    ...overrides,
  };
}

export const testPeer = { address: '192.0.2.1', port: 4711, localAddress: '192.0.2.9', localPort: 80 };

export function testContext(request: PipelineRequest | null = testRequest()): Context {
  return new Context(
    request,
    new SharedState(fixedConfiguration, { peer: testPeer, startedAt: 0, inform() {} }, '192.0.2.1', request),
  );
}

export interface FlowRun {
  readonly ctx: Context;
  /** One entry per call of `done`. */
  readonly ends: FlowEnd[];
}

/** Builds a pipeline of scripts and starts it with a fresh context. */
export function startFlow(
  text: PipelineText,
  scripts: Readonly<Record<string, Script>>,
  ctx: Context = testContext(),
): FlowRun {
  const ends: FlowEnd[] = [];
  buildPipeline(pipelineText(text), new TestDeps(scriptedFilter(scripts))).run(ctx, (end) => ends.push(end));
  return { ctx, ends };
}

/** `a(result)` per node that ran. */
export function nodesOf(ctx: Context): string[] {
  return ctx.traces.flatMap(({ steps }) => steps.map(({ node, result }) => `${node}(${result})`));
}

/** Like `preparePipeline`, for filters that are created synchronously. */
export function buildPipeline(unit: Unit<'pipeline'>, deps: PipelineDeps): PipelineInstance {
  const built = preparePipeline(unit, deps);
  if (built instanceof Promise) throw new Error(`${unit.name} has a filter that must be prepared asynchronously`);
  return built;
}
