// Sends copies of requests to the mirror pool and discards its responses. The client never waits for the mirror: a copy that
// falls behind, takes too long or exceeds a limit is dropped and counted.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { keptBytes, memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { TeeBody } from '#proxy/protocols/exchange/tee-body.ts';
import type { FilterScope, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { withRemedy } from '#proxy/upstream/remedies.ts';
import type { RelayedClient, UpstreamCall, UpstreamCallbacks, UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { type CompiledPool, failuresOf, relayedClientOf } from './pool-call.ts';
import type { Pool } from './pool-schema.ts';
import { compileRequestMatcher } from './request-matcher.ts';

export const mirrorLimits = {
  /** Copies in progress, per filter and data thread. */
  requests: 256,
  /** Bytes of a request body that the mirror has not read yet. */
  backlog: 4 * 1024 * 1024,
  /** Timeout of a copy in milliseconds, until the end of its response. */
  time: 60_000,
} as const;

type Outcome = 'mirrored' | 'mirror_failed' | 'mirror_dropped';

/** Returns nothing for a unit from an old state folder, which has no upstream for the mirror pool. */
export function createMirror({ filter, failureCodes }: Pool, scope: FilterScope): Mirror | undefined {
  if (filter === undefined || !scope.hasUpstream('mirrorPool')) return undefined;
  const takes = compileRequestMatcher(filter, scope);
  return new Mirror({ upstream: scope.upstream('mirrorPool'), takes, failureCodes: failuresOf(failureCodes) }, scope);
}

export class Mirror {
  readonly pool: CompiledPool;
  readonly scope: FilterScope;
  active = 0;
  readonly warn: (error: unknown) => void;

  constructor(pool: CompiledPool, scope: FilterScope) {
    this.pool = pool;
    this.scope = scope;
    this.warn = scope.trouble('mirrorPool', 'a mirrored request failed');
  }

  /** Must be called before the request is sent to its own pool, because this may replace the body. */
  copy(request: PipelineRequest, ctx: RequestContext): void {
    if (request.tunnel !== null || this.pool.takes?.(request, ctx) !== true) return;
    const { method, target, authority, scheme, version, deadline, body } = request;
    const headers = request.headers.clone();
    const copy = { method, target, authority, scheme, headers, version, deadline, body: null, tunnel: null };
    const call = new MirrorCall(this, copy, ctx);
    if (body === null || body instanceof BufferBody) call.begin(body?.copy() ?? null);
    else request.body = new MirroredBody(body, call);
  }
}

/** Starts the copy when the body is first read. Otherwise the mirror could wait for a body that is never read. */
class MirroredBody extends TeeBody {
  private readonly call: MirrorCall;

  constructor(source: Body, call: MirrorCall) {
    super(source, mirrorLimits.backlog);
    this.call = call;
  }

  override start(sink: BodySink): void {
    this.call.begin(this.second);
    super.start(sink);
  }

  override chunk(data: Buffer): void {
    if (isMemoryLow()) this.call.finish('mirror_dropped');
    super.chunk(data);
  }
}

/** Copies stop well before their memory use would cause client requests to be rejected. */
function isMemoryLow(): boolean {
  return memoryBudget.bodies > memoryBudget.share / 2 || keptBytes() > memoryBudget.limit / 2;
}

const abandoned = new ProxyError('UpstreamCancelled', 'the mirrored request was abandoned');

class MirrorCall implements UpstreamCallbacks {
  readonly client: RelayedClient;
  private readonly mirror: Mirror;
  private readonly request: UpstreamRequest;
  /** Null once the copy has begun, so that a slow mirror does not keep the client's request in memory. */
  private ctx: RequestContext | null;
  private call: UpstreamCall | null = null;
  private cancelTimer: (() => void) | null = null;
  private over = false;

  constructor(mirror: Mirror, request: UpstreamRequest, ctx: RequestContext) {
    this.mirror = mirror;
    this.request = request;
    this.ctx = ctx;
    this.client = relayedClientOf(ctx);
  }

  begin(body: Body | null): void {
    const { mirror, request } = this;
    const upstream = this.ctx?.upstreamOf(mirror.pool.upstream);
    this.ctx = null;
    request.body = body;
    if (++mirror.active > mirrorLimits.requests || isMemoryLow()) return this.finish('mirror_dropped');
    this.cancelTimer = mirror.scope.timer(mirrorLimits.time, () => this.finish('mirror_dropped'));
    // The client's own request is sent first.
    queueMicrotask(() => {
      if (!this.over) this.call = upstream?.send(request, this) ?? null;
    });
  }

  inform(): void {}

  /** The response is read to its end, so that the connection can be reused. */
  head({ status }: ResponseHead, body: Body | null): void {
    const end = (): void => this.finish(this.mirror.pool.failureCodes[status] === 1 ? 'mirror_failed' : 'mirrored');
    if (body === null) end();
    else body.start({ chunk: (data) => body.recycle?.(data), end, error: (cause) => this.error(cause) });
  }

  error(cause: ProxyError): void {
    if (this.over) return;
    const failed = cause.source === 'upstream' || cause.code === 'NoEndpoint';
    if (failed) this.mirror.warn(cause.code === 'TlsFailed' ? withRemedy(cause.detail, this.mirror.scope.id) : cause);
    this.finish(failed ? 'mirror_failed' : 'mirror_dropped');
  }

  finish(outcome: Outcome): void {
    if (this.over) return;
    this.over = true;
    this.mirror.active--;
    this.mirror.scope.count(outcome);
    this.cancelTimer?.();
    // By then a complete exchange has returned its connection, so cancelling it does nothing.
    queueMicrotask(() => {
      this.call?.cancel(abandoned);
      this.request.body?.cancel(abandoned);
    });
  }
}
