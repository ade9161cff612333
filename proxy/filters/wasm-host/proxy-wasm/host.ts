// The interfaces between the parts of the proxy-wasm host. A plug-in has instances, and an instance has a stream for
// each request.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { FilterScope, PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { DataTable } from '#proxy/toolkit/shared-data/table.ts';
import type { PoolHandle } from '#proxy/upstream/upstream.ts';
import { LostTime } from '../failures.ts';
import type { LoadedModule } from '../load-module.ts';
import { ModuleLog } from '../module-log.ts';
import type { WasmHostSpec } from '../schema.ts';
import type { Callbacks } from './abi.ts';
import { HttpCalls } from './http-calls.ts';
import { PluginMemory } from './memory.ts';
import { PluginMetrics } from './metrics.ts';
import { FilteredMessage } from './filtered-message.ts';

export interface PluginHost {
  readonly loaded: LoadedModule;
  readonly spec: WasmHostSpec;
  readonly scope: FilterScope;
  readonly table: DataTable | null;
  readonly configuration: Buffer;
  readonly pools: ReadonlyMap<string, PoolHandle>;
  /** Resolves when the filter goes live; null afterwards. */
  readonly activation: Promise<void> | null;
  readonly log: ModuleLog;
  readonly metrics: PluginMetrics;
  readonly lost: LostTime;
  readonly trouble: (error: unknown) => void;
}

export interface InstanceHost {
  readonly plugin: PluginHost;
  readonly exports: Callbacks;
  readonly memory: PluginMemory;
  readonly calls: HttpCalls;
  readonly streams: Map<number, StreamHost>;
  readonly rootProperties: Map<string, string>;
  /** The request that host functions refer to; null for the root context. */
  stream: StreamHost | null;
  add(stream: StreamHost): number;
  remove(stream: StreamHost): void;
  call(stream: StreamHost | null, callbacks: () => void): void;
  later(step: () => void): void;
  tickEvery(ms: number): void;
}

export interface StreamHost {
  readonly id: number;
  readonly ctx: RequestContext;
  readonly request: FilteredMessage<PipelineRequest>;
  readonly response: FilteredMessage<PipelineResponse> | null;
  /** The head of the upstream's response or of a local one. A module reads it when it logs the request. */
  readonly responseHead: PipelineResponse | undefined;
  properties: Map<string, string> | null;
  headerBytes: number;
  respond(response: PipelineResponse, details: string): void;
  /** Refuses the request, because the gateway has shed a call that the module made for it. */
  refuse(error: ProxyError): void;
  fail(error: Error, status?: number): void;
}
