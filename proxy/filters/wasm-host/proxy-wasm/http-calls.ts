// The HTTP calls of a proxy-wasm module. They go to the pools of its filter and nowhere else, and their responses are buffered.

import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import type { FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PoolHandle, Upstream, UpstreamCall, UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { rootId, type Callbacks } from './abi.ts';
import { countOf, replacePairs } from './header-maps.ts';
import type { Pairs } from './memory.ts';

export interface CallRequest {
  readonly pool: string;
  readonly headers: Pairs;
  readonly body: Buffer;
  readonly trailers: Pairs;
  readonly timeoutMs: number;
}

interface CallResponse {
  readonly head: ResponseHead;
  readonly body: Buffer;
  readonly trailers: HeaderList;
}

interface Caller {
  readonly plugin: {
    readonly scope: FilterScope;
    readonly pools: ReadonlyMap<string, PoolHandle>;
    readonly activation: Promise<void> | null;
  };
  readonly stream: { readonly ctx: RequestContext; refuse(error: ProxyError): void } | null;
  readonly exports: Callbacks;
  call(stream: null, callbacks: () => void): void;
  later(step: () => void): void;
}

/** Maximum concurrent calls of one module instance. */
export const maxHttpCalls = 1000;
const usualTimeoutMs = 30_000;

export class HttpCalls {
  /** The response that the module can read. It is only set during `proxy_on_http_call_response`. */
  response: CallResponse | null = null;
  private readonly instance: Caller;
  /** For each call in progress, by its token: a function that cancels it. */
  private readonly open = new Map<number, () => void>();
  private lastToken = 0;

  constructor(instance: Caller) {
    this.instance = instance;
  }

  get isFull(): boolean {
    return this.open.size >= maxHttpCalls;
  }

  /** Returns the token. Throws for an invalid call. */
  start(call: CallRequest): number {
    const pool = this.instance.plugin.pools.get(call.pool);
    if (pool === undefined)
      throw new Error(`it calls ${JSON.stringify(call.pool.slice(0, 80))}; add that to \`pools\``);
    const request = requestOf(call);
    const token = (this.lastToken = (this.lastToken % (2 ** 31 - 1)) + 1);
    this.open.set(token, () => {});
    // While the filter is being built, its pools do not exist yet, or are those of the previous version.
    const { stream, plugin } = this.instance;
    const activation = stream === null ? plugin.activation : null;
    const options = { timeoutMs: call.timeoutMs || usualTimeoutMs, awaitsServers: activation !== null, stream };
    const send = (): void => {
      const upstream = stream?.ctx.upstreamOf(pool) ?? plugin.scope.liveUpstream(pool);
      if (upstream === null) plugin.scope.timer(0, () => this.deliverResponse(token, null));
      else if (this.open.has(token)) this.send(token, upstream, request, options);
    };
    if (activation === null) this.instance.later(send);
    else void activation.then(send);
    return token;
  }

  cancel(): void {
    const ends = [...this.open.values()];
    this.open.clear();
    for (const end of ends) end();
  }

  private send(
    token: number,
    upstream: Upstream,
    request: UpstreamRequest,
    { timeoutMs, awaitsServers, stream }: { timeoutMs: number; awaitsServers: boolean; stream: Caller['stream'] },
  ): void {
    const { scope } = this.instance.plugin;
    let call: UpstreamCall | null = null;
    const finish = (response: CallResponse | null): void => {
      stopTimer();
      // A pool can fail at once, and a module that then calls again must not starve the thread.
      if (call === null) scope.timer(0, () => this.deliverResponse(token, response));
      else this.deliverResponse(token, response);
    };
    let stopWatching: (() => void) | undefined;
    const giveUp = (): void => {
      stopWatching?.();
      call?.cancel(new ProxyError('UpstreamTimeout', `no response within ${timeoutMs} ms`));
    };
    const stopTimer = scope.timer(timeoutMs, () => {
      finish(null);
      giveUp();
    });
    this.open.set(token, () => {
      stopTimer();
      giveUp();
    });
    const hasServers = (): boolean => upstream.servingServers?.length !== 0;
    const begin = (): void => {
      stopWatching?.();
      call = upstream.send(request, {
        isNeverShed: stream?.ctx.isInBegunWorkflow === true,
        inform() {},
        head: (head, body) =>
          void readWhole(body ?? new BufferBody(Buffer.alloc(0)), maxWholeBody, (error, data, trailers) =>
            finish(error === null ? { head, body: data, trailers: trailers ?? new HeaderList() } : null),
          ),
        error(cause) {
          // A module cannot tell a shed call from a failed server, and might admit the request.
          if (cause.code === 'Overloaded') stream?.refuse(cause);
          finish(null);
        },
      });
    };
    // At the start, the pool's names may not be resolved yet.
    if (!awaitsServers || hasServers()) return begin();
    stopWatching = upstream.watch?.(() => {
      if (hasServers()) begin();
    });
  }

  /** Passes a response to the module. The ABI reports a failed call (null) as a response without headers. */
  private deliverResponse(token: number, response: CallResponse | null): void {
    if (!this.open.delete(token)) return;
    const { instance } = this;
    const sizes =
      response === null ? [0, 0, 0] : [countOf(response.head), response.body.length, response.trailers.length];
    instance.call(null, () => {
      this.response = response;
      instance.exports.proxy_on_http_call_response?.(rootId, token, ...sizes);
      this.response = null;
    });
  }
}

function requestOf(call: CallRequest): UpstreamRequest {
  const trailers = new HeaderList();
  replacePairs({ headers: trailers }, call.trailers);
  const body = call.body.length === 0 ? null : new BufferBody(call.body, trailers.length === 0 ? null : trailers);
  const request: UpstreamRequest = {
    method: '',
    target: '',
    authority: '',
    scheme: 'http',
    headers: new HeaderList(),
    body,
    tunnel: null,
  };
  replacePairs(request, call.headers);
  if (request.method === '' || request.target === '' || request.authority === '') {
    throw new Error('its call lacks `:method`, `:path` or `:authority`');
  }
  request.headers.set('Host', request.authority);
  return request;
}
