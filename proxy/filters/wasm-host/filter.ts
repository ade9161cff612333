// WasmHost: runs a WebAssembly module for each request, in the data thread.
//
//   buffer the bodies that it can ask for ─▶ take a slot ─▶ wasm_run ─▶ result
//
// That is the ABI of Easegress; proxy-wasm/ has the other one. A module from a URL is fetched in the background. Until
// it has arrived, the filter's previous module runs.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { hasRefused, isBlank, reject, rejection } from '#proxy/pipeline/answers.ts';
import type { Background } from '#proxy/pipeline/background.ts';
import {
  defineFilter,
  type FilterInstance,
  type FilterScope,
  type PipelineRequest,
  type PipelineResponse,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { type ResultOrToken, withRequestBody, withResponseBody } from '#proxy/pipeline/later.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { withoutSecrets } from '#proxy/common/primitives/schema/redact.ts';
import { credentialTexts } from '#proxy/toolkit/credentials/credential-text.ts';
import { DataTable } from '#proxy/toolkit/shared-data/table.ts';
import { TimeLimitError } from '#proxy/toolkit/wasm/time-limit.ts';
import { Fault } from '#proxy/toolkit/template/errors.ts';
import { decodedBody } from '#proxy/toolkit/template/http/decoded-body.ts';
import { maxModuleBytes } from './abi.ts';
import { pauseReason } from './failures.ts';
import type { Run } from './host-functions.ts';
import { type LoadedModule, loadedModule, loadModule, type ModuleUse } from './load-module.ts';
import { Program } from './program.ts';
import { Plugin } from './proxy-wasm/plugin.ts';
import { RunSlots } from './run-slots.ts';
import { isUrl, moduleResults, sourceOf, wasmHostSchema, type WasmHostSpec } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { isLiveStream } from '#proxy/protocols/exchange/stream-types.ts';

type Result = ResultOf<typeof wasmHostSchema>;

export const wasmHost = defineFilter({
  schema: wasmHostSchema,
  async create(spec, scope) {
    const { code, digest, maxMemoryMiB } = spec;
    const use = { tenant: scope.tenant, maxMemoryMiB, digest };
    const activation = Promise.withResolvers<void>();
    const start = runnableFactory(spec, scope, activation.promise);
    const loaded = isUrl(code) ? loadedModule(use) : await loadModule(storedModule(spec, scope), use);
    const source = loaded === undefined ? download(spec, scope, use, start) : { program: await start(loaded) };
    return new WasmHost(source, spec, scope, activation.resolve);
  },
});

type Runnable = Program | Plugin;
type Start = (loaded: LoadedModule) => Promise<Runnable>;

interface ProgramSource {
  readonly program: Runnable | null;
  /** Why the last download failed. */
  readonly fault?: string;
}

function storedModule({ code }: WasmHostSpec, scope: FilterScope): Buffer {
  const valueFrom = sourceOf(code);
  return valueFrom === null ? Buffer.from(scope.value(code), 'base64') : scope.bytes({ valueFrom });
}

function runnableFactory(spec: WasmHostSpec, scope: FilterScope, activation: Promise<void>): Start {
  const { version = '', values = {} } = spec.sharedData ?? {};
  const configuration = spec.configuration === undefined ? null : scope.bytes(spec.configuration);
  const resolved = { ...spec, parameters: credentialTexts(scope, spec.parameters) };
  return async (loaded) => {
    const sharesData = loaded.imports.some((name) =>
      /^(?:easegress\.host_cluster_|env\.proxy_.et_shared_data)/.test(name),
    );
    const table = sharesData ? new DataTable(await scope.sharedData(version, values)) : null;
    return loaded.isPlugin
      ? new Plugin(loaded, resolved, { scope, table, configuration, activation })
      : new Program(loaded, resolved, scope, table);
  };
}

function download(spec: WasmHostSpec, scope: FilterScope, use: ModuleUse, start: Start): ProgramSource {
  const url = scope.value(spec.code);
  let fault = '';
  const fetch = async (signal: AbortSignal): Promise<Runnable> => {
    try {
      const stored = await scope.outbound.download(url, { maxBytes: maxModuleBytes, signal });
      const program = await start(await loadModule(stored, use));
      if (signal.aborted) program.stop();
      return program;
    } catch (error) {
      fault = withoutSecrets(messageOf(error).slice(0, 1000));
      throw error;
    }
  };
  // The key is logged, and the query may have a token.
  const key = `${url.split('?')[0]}#${shortDigest(canonicalJson(spec))}`;
  const background: Background<Runnable> = scope.background(key, fetch);
  return {
    get program() {
      return background.value;
    },
    get fault() {
      return fault;
    },
  };
}

const results: readonly Result[] = ['', ...moduleResults];
const slotTimeoutMs = 5000;

class WasmHost implements FilterInstance<Result> {
  readonly activate: () => void;
  private readonly source: ProgramSource;
  private readonly scope: FilterScope;
  private readonly slots: RunSlots;
  private readonly trouble: (error: unknown) => void;
  private last: Runnable | null = null;

  constructor(source: ProgramSource, spec: WasmHostSpec, scope: FilterScope, activate: () => void) {
    this.activate = activate;
    this.source = source;
    this.scope = scope;
    this.slots = new RunSlots(spec.maxConcurrency, scope);
    this.trouble = scope.trouble('module', 'a WebAssembly module failed');
  }

  inherit(previous: FilterInstance): void {
    if (this.source.program === null && previous instanceof WasmHost) this.last = previous.program();
  }

  readsResponse(namespace: string, own: string): boolean {
    const program = this.program();
    return namespace === own && program instanceof Program && program.needsWholeResponse;
  }

  handle(ctx: RequestContext): ResultOrToken<Result> {
    const program = this.program();
    if (program === null) return this.unavailable(ctx, 'the module has not been fetched yet');
    if (program instanceof Plugin) return this.refusal(program, ctx) ?? program.handle(ctx);
    const run: Run = { ctx, requestBody: null, responseBody: null, headerBytes: 0, tags: 0 };
    if (!program.readsRequestBody || !isBuffered(ctx.request)) return this.withResponse(program, run);
    return withRequestBody(ctx, (error, data) => {
      run.requestBody = data;
      return error === null ? this.withResponse(program, run) : this.fail(ctx, error.status, error.message);
    });
  }

  dispose(): void {
    this.program()?.stop();
  }

  *states(): Iterable<LiveState> {
    const common = { kind: 'module', subject: `the module of filter ${this.scope.name}`, degraded: true };
    const program = this.program();
    if (this.source.program === null) {
      const reason = this.source.fault || 'it is being fetched';
      yield { ...common, state: program === null ? 'missing' : 'outdated', reason };
    }
    const forMs = program?.pauseMs ?? 0;
    if (forMs > 0) yield { ...common, state: 'paused', reason: pauseReason, forMs };
  }

  private program(): Runnable | null {
    const { program } = this.source;
    if (program !== null && program !== this.last) {
      this.last?.stop();
      this.last = program;
    }
    return this.last;
  }

  /** Null if the module has an instance that can run. */
  private refusal(program: Runnable, ctx: RequestContext): Result | null {
    if (program.pauseMs > 0) return this.unavailable(ctx, `the module is paused: ${pauseReason}`);
    try {
      program.prepare();
      return null;
    } catch (error) {
      this.trouble(error);
      return this.unavailable(ctx, messageOf(error).slice(0, 1000));
    }
  }

  private withResponse(program: Program, run: Run): ResultOrToken<Result> {
    const { ctx } = run;
    if (!program.readsResponseBody || !isBuffered(ctx.response)) return this.inSlot(program, run);
    return withResponseBody(ctx, (error, data) => {
      run.responseBody = data;
      return error === null ? this.inSlot(program, run) : this.fail(ctx, error.status, error.message);
    });
  }

  private inSlot(program: Program, run: Run): ResultOrToken<Result> {
    if (this.slots.take(true)) return this.runAndRelease(program, run);
    const { scope } = this;
    const deadline = scope.now() + slotTimeoutMs;
    const token = run.ctx.defer<Result>();
    const retry = (): void => {
      if (run.ctx.aborted !== null) return;
      if (this.slots.take(false)) token.complete(this.runAndRelease(program, run));
      else if (scope.now() < deadline) scope.timer(1, retry);
      else token.complete(this.unavailable(run.ctx, 'too many requests wait for `maxConcurrency`'));
    };
    scope.timer(1, retry);
    return token;
  }

  private runAndRelease(program: Program, run: Run): Result {
    try {
      return this.run(program, run);
    } finally {
      this.slots.release();
    }
  }

  private run(program: Program, run: Run): Result {
    const { ctx } = run;
    const refusal = this.refusal(program, ctx);
    if (refusal !== null) return refusal;
    ctx.response ??= { status: 200, reason: '', headers: new HeaderList(), body: null, isPlaceholder: true };
    const wasBlank = isBlank(ctx.response);
    this.scope.count('runs');
    try {
      const code = withDecodedResponse(run, () => program.execute(run));
      const result = results[code];
      if (result === undefined) throw new Error(`\`wasm_run\` returned ${code}, which is not from 0 to 9`);
      return result === '' && wasBlank && hasRefused(ctx) ? 'responded' : result;
    } catch (error) {
      if (error instanceof TimeLimitError) this.scope.count('timeouts');
      this.trouble(error);
      return this.fail(ctx, 500, `the module failed: ${messageOf(error).slice(0, 1000)}`);
    }
  }

  private fail(ctx: RequestContext, status: number, reason: string): Result {
    this.scope.count('errors');
    reject(ctx, rejection(this.scope, status, reason));
    return 'wasmError';
  }

  private unavailable(ctx: RequestContext, reason: string): Result {
    this.scope.count('unavailable');
    reject(ctx, rejection(this.scope, 503, reason));
    return 'outOfVM';
  }
}

/** The module sees a compressed response decompressed. Unless it sets a body, the client gets the compressed body. */
function withDecodedResponse(run: Run, execute: () => number): number {
  const { response } = run.ctx;
  const coding = response?.headers.get('content-encoding');
  if (response === null || coding === undefined || run.responseBody === null) return execute();
  const { body } = response;
  const coded = run.responseBody;
  try {
    run.responseBody = decodedBody(response.headers, coded);
  } catch (error) {
    // The body is invalid or too large, so the module sees it unchanged.
    if (!(error instanceof Fault)) throw error;
  }
  if (run.responseBody === coded) return execute();
  response.headers.delete('content-encoding');
  const code = execute();
  if (response.body === body) response.headers.set('Content-Encoding', coding);
  return code;
}

/** Modules of some SDKs import every function, so bodies that could never be buffered are left to stream. */
function isBuffered(message: PipelineRequest | PipelineResponse | null): boolean {
  if (message === null || message.body === null || message.body.length > maxWholeBody) return false;
  if ('status' in message && message.status === 101) return false;
  return !isLiveStream(message.headers);
}
