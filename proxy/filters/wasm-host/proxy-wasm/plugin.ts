// A proxy-wasm module in one data thread. All requests of the thread share its current instance. That is replaced after a
// failure, and before a leak can fill its memory; requests in progress finish in the old one.

import { threadCpuMs } from '#proxy/common/process/clock.ts';
import type { FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import type { ResultOrToken } from '#proxy/pipeline/later.ts';
import { DataTable } from '#proxy/toolkit/shared-data/table.ts';
import type { PoolHandle } from '#proxy/upstream/upstream.ts';
import { LostTime } from '../failures.ts';
import type { LoadedModule } from '../load-module.ts';
import { ModuleLog } from '../module-log.ts';
import { type ResolvedSpec, timeoutOf } from '../schema.ts';
import type { PluginHost } from './host.ts';
import { Instance } from './instance.ts';
import { PluginMetrics } from './metrics.ts';
import { Stream, type StreamResult } from './stream.ts';

export interface PluginDeps {
  readonly scope: FilterScope;
  readonly table: DataTable | null;
  /** Null = `parameters` as JSON. */
  readonly configuration: Buffer | null;
  /** Resolves when the filter goes live. */
  readonly activation: Promise<void>;
}

export class Plugin implements PluginHost {
  readonly loaded: LoadedModule;
  readonly spec: ResolvedSpec;
  readonly scope: FilterScope;
  readonly table: DataTable | null;
  readonly configuration: Buffer;
  readonly pools: ReadonlyMap<string, PoolHandle>;
  readonly log: ModuleLog;
  readonly metrics: PluginMetrics;
  readonly lost: LostTime;
  readonly trouble: (error: unknown) => void;
  activation: Promise<void> | null;
  private instance: Instance | null;

  /** Throws if the module fails to start. */
  constructor(loaded: LoadedModule, spec: ResolvedSpec, { scope, table, configuration, activation }: PluginDeps) {
    const { parameters, pools = [] } = spec;
    this.loaded = loaded;
    this.spec = spec;
    this.scope = scope;
    this.table = table;
    this.configuration =
      configuration ?? Buffer.from(Object.keys(parameters).length === 0 ? '' : JSON.stringify(parameters));
    this.pools = new Map(pools.map(({ name }, index) => [name, scope.upstream(`pools[${index}]`)]));
    this.activation = activation.then(() => void (this.activation = null));
    this.log = new ModuleLog(scope);
    this.metrics = new PluginMetrics(scope, this.log);
    this.lost = new LostTime(() => scope.now(), timeoutOf(spec));
    this.trouble = scope.trouble('module', 'a WebAssembly module failed');
    this.instance = new Instance(this);
  }

  get pauseMs(): number {
    return this.lost.pauseMs;
  }

  /** Starts an instance if there is none. Throws if that fails. */
  prepare(): void {
    if (this.instance?.isRetired === false) return;
    const began = threadCpuMs();
    try {
      this.instance = new Instance(this);
    } finally {
      this.lost.add(threadCpuMs() - began);
    }
  }

  /** Call prepare() first. */
  handle(ctx: RequestContext): ResultOrToken<StreamResult> {
    if (ctx.request === null) throw new Error(`there is no request in namespace ${ctx.namespace}`);
    this.scope.count('runs');
    return new Stream(this.instance as Instance, ctx, ctx.request).start();
  }

  stop(): void {
    this.instance?.retire();
    this.instance = null;
  }
}
