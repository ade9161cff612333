// Data threads with a Function filter, which share one fake clock and one shared memory. The test stands in for the
// instances.

import type { z } from 'zod';
import type { FleetValues, TopicName } from '#proxy/common/contract/reports/fleet-topics.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { Pipelines } from '#proxy/runtime/worker/pipelines.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError, type ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { functionFilter } from '#proxy/filters/function/filter.ts';
import { cellOf, type FunctionCounter } from '#proxy/filters/function/metrics.ts';
import type { Context } from '#proxy/pipeline/context.ts';
import { DataThread } from '#proxy/pipeline/data-thread.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import type { Upstream, UpstreamCall, UpstreamCallbacks, UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { pipelineText, testContext, TestDeps, testRequest } from './pipeline-deps.ts';

type Configured = z.input<typeof functionFilter.schema.spec>;
export type BenchSpec = Omit<Configured, 'function' | 'revisions'> & {
  readonly revisions?: readonly Omit<NonNullable<Configured['revisions']>[number], 'pool'>[];
};

/** A request that an instance is handling. */
export class InstanceCall implements UpstreamCall {
  readonly revision: string;
  readonly request: UpstreamRequest;
  readonly headers: HeaderList;
  readonly endpoint: string;
  isOver = false;
  cancelled: ProxyError | null = null;
  readonly callbacks: UpstreamCallbacks;

  constructor(revision: string, request: UpstreamRequest, callbacks: UpstreamCallbacks) {
    this.revision = revision;
    this.request = request;
    this.headers = request.headers.clone();
    this.callbacks = callbacks;
    this.endpoint = callbacks.server ?? 'any';
  }

  /** The response stays open until end() is called. */
  start(status: number, body: Body | null, headers: Readonly<Record<string, string>> = {}): void {
    this.callbacks.sent?.();
    this.callbacks.head({ status, reason: '', headers: HeaderList.of(...Object.entries(headers)) }, body);
  }

  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.callbacks.released?.();
  }

  answer(status = 200, text = '', headers: Readonly<Record<string, string>> = {}): void {
    this.start(status, text === '' ? null : new BufferBody(Buffer.from(text)), headers);
    this.end();
  }

  fail(code: ProxyErrorCode): void {
    this.end();
    this.callbacks.error(new ProxyError(code, code));
  }

  cancel(cause: ProxyError): void {
    this.cancelled = cause;
    this.end();
  }
}

export class FunctionBench {
  readonly deps = new TestDeps(functionFilter);
  readonly calls: InstanceCall[] = [];
  readonly reports: { readonly thread: number; readonly topic: TopicName; readonly values: FleetValues }[] = [];
  readonly warnings: string[] = [];
  /** The statuses of finished calls. */
  readonly statuses: number[] = [];
  readonly threads: readonly Pipelines[];
  private readonly cells = new Map<number, number>();
  private readonly servers = new Map<string, readonly string[]>();
  private readonly watchers = new Set<() => void>();

  /** Without `revisions` there is one, `hello-1`. No revision has an instance yet. */
  constructor(spec: BenchSpec, count = 1, policy = allowAll) {
    const { now, timer, shared } = this.deps;
    const threads = Array.from({ length: count }, (_, index): DataThread => {
      const report = (topic: TopicName, values: FleetValues): void => {
        this.reports.push({ thread: index, topic, values });
        if (topic === 'cancels') for (const thread of threads) thread.receive(topic, values);
      };
      const warn = ({ reason }: Readonly<Record<string, unknown>>, message: string): void =>
        void this.warnings.push(`${message}: ${String(reason)}`);
      return new DataThread({ index, count, now, timer, shared, warn, report });
    });
    const meter = () => ({
      request: (status: number) => void this.statuses.push(status),
      add: (cell: number, amount: number) => void this.cells.set(cell, (this.cells.get(cell) ?? 0) + amount),
    });
    const [{ filters }, outbound] = [this.deps, new Outbound(policy)];
    const common = { filters, outbound, now, timer, shared, meter, random: Math.random };
    this.threads = threads.map((thread) => new Pipelines({ ...common, thread, upstream: (name) => this.pool(name) }));
    this.update(spec);
  }

  /** The calls that instances have not finished yet. */
  get open(): InstanceCall[] {
    return this.calls.filter(({ isOver }) => !isOver);
  }

  counted(what: FunctionCounter): number {
    return this.cells.get(cellOf(what)) ?? 0;
  }

  update({ revisions = [{ name: 'hello-1', percent: 100 }], ...rest }: BenchSpec): void {
    const configured = {
      ...rest,
      function: 'hello',
      revisions: revisions.map((revision) => ({ ...revision, pool: {} })),
    };
    const spec = functionFilter.schema.spec.parse(configured);
    const upstreams = Object.fromEntries(revisions.map(({ name }, index) => [`revisions[${index}].pool`, name]));
    const origins = [{ kind: 'FunctionSpec', namespace: 'shop', name: 'hello' }];
    const unit = { ...pipelineText({ filters: [{ name: 'call', kind: 'Function', spec, upstreams }] }), origins };
    for (const pipelines of this.threads) {
      const staged = pipelines.prepare(unit);
      if (!(staged instanceof Promise)) staged.commit();
    }
  }

  remove(): void {
    for (const pipelines of this.threads) pipelines.remove(pipelineText({}).name);
  }

  async scale(revision: string, ...servers: string[]): Promise<void> {
    this.servers.set(revision, servers);
    for (const watcher of this.watchers) watcher();
    await this.wait(0);
  }

  send(request: Partial<PipelineRequest> = {}, thread = 0): Context {
    const ctx = testContext(testRequest('/', request));
    this.threads[thread]?.slots.find(pipelineText({}).name)?.current?.run(ctx, () => {});
    return ctx;
  }

  /** Lets threads react, moves the clock, and lets them react again. */
  async wait(ms: number): Promise<void> {
    await turns();
    this.deps.clock.advance(ms);
    await turns();
  }

  private pool(name: string): Upstream {
    const { servers, watchers, calls } = this;
    return {
      name,
      title: name,
      get readyServers() {
        return servers.get(name) ?? [];
      },
      watch(fn) {
        watchers.add(fn);
        return () => void watchers.delete(fn);
      },
      send(request, callbacks) {
        const call = new InstanceCall(name, request, callbacks);
        calls.push(call);
        return call;
      },
    };
  }
}

/** A notified thread needs a turn of the event loop to wake up, and may wake another thread. */
async function turns(): Promise<void> {
  for (let turn = 0; turn < 4; turn++) await new Promise(setImmediate);
}

/** Null while there is no response. */
export function statusOf(ctx: Context): number | null {
  return ctx.answer?.status ?? null;
}

export function withHeaders(headers: Readonly<Record<string, string>>): { headers: HeaderList } {
  return { headers: HeaderList.of(...Object.entries(headers)) };
}
