// One request in a proxy-wasm module. The filter's node ends when the module lets the request go on. The response reaches the
// module later, through a hook, whichever filter made it.

import { rejection } from '#proxy/pipeline/answers.ts';
import type { Deferred, PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import type { ResultOrToken } from '#proxy/pipeline/later.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { rootId } from './abi.ts';
import type { InstanceHost, StreamHost } from './host.ts';
import { FilteredMessage } from './filtered-message.ts';

export type StreamResult = '' | 'responded' | 'wasmError';

export class Stream implements StreamHost {
  readonly id: number;
  readonly instance: InstanceHost;
  readonly ctx: RequestContext;
  readonly request: FilteredMessage<PipelineRequest>;
  response: FilteredMessage<PipelineResponse> | null = null;
  properties: Map<string, string> | null = null;
  headerBytes = 0;
  /** The module's own response, or ours for its failure. Nothing reaches the module afterwards. */
  private local: { readonly response: PipelineResponse; readonly error: ProxyError | null } | null = null;
  private result: StreamResult | null = null;
  private token: Deferred<StreamResult> | null = null;
  private release: (() => void) | null = null;
  private isDone = false;

  constructor(instance: InstanceHost, ctx: RequestContext, request: PipelineRequest) {
    this.instance = instance;
    this.ctx = ctx;
    this.id = instance.add(this);
    this.request = new FilteredMessage(this, request, () => this.forward());
  }

  /** Whether the module still gets callbacks for this request. */
  get isLive(): boolean {
    return this.local === null && !this.isDone;
  }

  get responseHead(): PipelineResponse | undefined {
    return this.response?.message ?? this.local?.response;
  }

  start(): ResultOrToken<StreamResult> {
    const { ctx, instance } = this;
    ctx.onDone(() => this.done());
    this.call(() => instance.exports.proxy_on_context_create?.(this.id, rootId));
    this.request.begin(true);
    return this.result ?? (this.token = ctx.defer<StreamResult>());
  }

  call(callbacks: () => void): void {
    this.instance.call(this, callbacks);
  }

  /** `details` is for the access log. */
  respond(response: PipelineResponse, details: string): void {
    const { scope } = this.instance.plugin;
    this.stop(response, response.status < 400 ? null : rejection(scope, response.status, details), 'responded');
  }

  fail(error: Error, status = 500): void {
    const { scope } = this.instance.plugin;
    if (this.isLive) scope.count('errors');
    const response = { status, reason: '', headers: new HeaderList(), body: null };
    this.stop(response, rejection(scope, status, `the module failed: ${error.message.slice(0, 1000)}`), 'wasmError');
  }

  shed(): void {
    const error = new ProxyError('Overloaded', 'client address exceeds its memory share');
    this.stop({ status: error.status, reason: '', headers: new HeaderList(), body: null }, error, 'wasmError');
  }

  /** The result is not `wasmError`, because a flow that jumps on errors would let anyone in who can cause a shortage. */
  refuse(error: ProxyError): void {
    const headers = HeaderList.of(['Retry-After', '1']);
    this.stop({ status: error.status, reason: '', headers, body: null }, error, 'responded');
  }

  private stop(response: PipelineResponse, error: ProxyError | null, result: StreamResult): void {
    if (!this.isLive) return;
    this.local = { response, error };
    this.instance.later(() => {
      const cause = error ?? new ProxyError('FilterRejected', 'a WebAssembly module has responded');
      if (this.result === null) {
        this.request.drop(cause);
        this.ctx.response = response;
        this.ctx.fail(error);
        return this.endNode(result);
      }
      // Without a response yet, this ends the upstream call, and the hook replaces its outcome.
      if (this.response === null) return this.request.drop(cause);
      const { message, isHeadForwarded } = this.response;
      this.response.drop(cause);
      if (!isHeadForwarded) this.replace(message);
      this.releaseResponse();
    });
  }

  private forward(): void {
    this.ctx.onResponse((response) => this.onResponse(response));
    this.endNode('');
  }

  private endNode(result: StreamResult): void {
    this.result = result;
    this.token?.complete(result);
  }

  private onResponse(response: PipelineResponse): void {
    if (!this.isLive) return this.replace(response);
    this.release = this.ctx.holdResponse();
    const mayWait = this.release !== null;
    this.response = new FilteredMessage(this, response, () => this.releaseResponse());
    this.response.begin(mayWait);
    if (mayWait || this.response.isHeadForwarded) return;
    throw new Error(`filter ${this.instance.plugin.scope.name}: the module stopped a response that cannot wait`);
  }

  private replace(response: PipelineResponse): void {
    if (this.local === null) return;
    response.body?.cancel(null);
    Object.assign(response, this.local.response, { upstream: undefined });
    this.ctx.fail(this.local.error);
  }

  private releaseResponse(): void {
    const { release } = this;
    this.release = null;
    release?.();
  }

  private done(): void {
    this.isDone = true;
    this.request.forget();
    this.response?.forget();
    this.instance.remove(this);
  }
}
