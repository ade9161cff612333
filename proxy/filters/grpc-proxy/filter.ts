// GRPCProxy: sends a gRPC call to a server of the first matching pool, and ends the call when it times out.

import { serverOf } from '#proxy/common/primitives/net/address.ts';
import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { grpcTrailers } from '#proxy/protocols/exchange/grpc.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import {
  defineFilter,
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import type { Forwarder } from '#proxy/upstream/upstream.ts';
import { reject, rejection } from '#proxy/pipeline/answers.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { compileAllowed } from '#proxy/toolkit/pools/allowed-servers.ts';
import {
  type CompiledPool,
  failWithoutRequest,
  failuresOf,
  PoolCall,
  Pools,
  upstreamsAt,
} from '#proxy/toolkit/pools/pool-call.ts';
import { compileRequestMatcher } from '#proxy/toolkit/pools/request-matcher.ts';
import { asMatcher, forwards, grpcProxySchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof grpcProxySchema>;

export const grpcProxy = defineFilter({
  schema: grpcProxySchema,
  create(spec, scope) {
    const { maxIdleConnsPerHost } = spec;
    const forwarders: Forwarder[] = [];
    const pools = new Pools(
      spec.pools.map((pool, index): GrpcPool => {
        const { filter, loadBalance } = pool;
        const common = {
          takes: filter === undefined ? null : compileRequestMatcher(asMatcher(filter), scope),
          failureCodes: failuresOf([]),
          spanName: pool.spanName,
        };
        if (!forwards(pool)) return { ...common, ...upstreamsAt(scope, index), destination: null };
        const connectTimeout = durationMs(pool.connectTimeout ?? spec.connectTimeout ?? '0s');
        const upstream = scope.forwarder({
          title: `${scope.name}#forward`,
          timeout: 0,
          serverMaxBodySize: -1,
          maxIdleConns: 10_240,
          maxIdleConnsPerHost,
          protocol: 'http2',
          ...(connectTimeout > 0 ? { connectTimeout } : {}),
        });
        forwarders.push(upstream);
        return { ...common, upstream, destination: compileDestination(loadBalance, scope) };
      }),
    );
    const timeout = spec.timeout === undefined ? 0 : durationMs(spec.timeout);
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return failWithoutRequest(ctx);
        const pool = pools.choose(request, ctx);
        const refusal = pool.destination?.(request) ?? null;
        if (refusal === null) return new GrpcCall(ctx, pool, scope).beginWithin(timeout, request);
        reject(ctx, refusal);
        return 'clientError';
      },
      dispose() {
        for (const forwarder of forwarders) forwarder.dispose();
      },
    };
  },
});

interface GrpcPool extends CompiledPool {
  /** Directs the call to the server that it names, or returns an error. */
  readonly destination: ((request: PipelineRequest) => ProxyError | null) | null;
}

function compileDestination(
  { forwardKey = '', forwardTo }: { readonly forwardKey?: string | undefined; readonly forwardTo: readonly string[] },
  scope: FilterScope,
): GrpcPool['destination'] {
  const mayReach = compileAllowed(forwardTo);
  const key = forwardKey.toLowerCase();
  return (request) => {
    const address = request.headers.get(key) ?? '';
    if (!/^(?:[\w.-]+|\[[\da-f:.]+\]):\d{1,5}$/i.test(address)) {
      return rejection(scope, 400, `the metadata ${key} has no address such as \`orders:9001\``);
    }
    const { host, port } = serverOf(address, 0);
    if (mayReach?.(host, port) !== true) return rejection(scope, 403, `${host}:${port} is not in \`forwardTo\``);
    request.authority = address;
    return null;
  };
}

class GrpcCall extends PoolCall<Result> {
  private readonly deps: FilterScope;
  private cancelTimer: (() => void) | null = null;
  private answer: TimedBody | null = null;

  constructor(ctx: RequestContext, pool: CompiledPool, scope: FilterScope) {
    super(ctx, pool, scope);
    this.deps = scope;
  }

  /** 0 means no timeout. */
  beginWithin(ms: number, request: PipelineRequest): HandleResult<Result> {
    if (ms > 0) this.cancelTimer = this.deps.timer(ms, () => this.expire());
    return this.begin(request);
  }

  override head(head: ResponseHead, body: Body | null): void {
    if (this.cancelTimer === null || body === null) {
      this.stopTimer();
      return super.head(head, body);
    }
    this.answer = new TimedBody(body, () => this.stopTimer());
    super.head(head, this.answer);
  }

  /** Servers report a failure in `grpc-status`, usually in the head, because they have sent no message. */
  protected override resultOf({ headers, status }: ResponseHead): Result {
    const failed = status >= 500 || !['0', undefined].includes(headers.get('grpc-status'));
    return failed ? 'serverError' : '';
  }

  /** The timer stops here and not in error(), because a call that moves to the standby keeps its timeout. */
  protected override failureOf(cause: ProxyError): Exclude<Result, ''> {
    this.stopTimer();
    const result = super.failureOf(cause);
    return result === 'timeout' ? 'serverError' : result;
  }

  private expire(): void {
    this.cancelTimer = null;
    if (this.answer !== null) return this.answer.expire();
    this.giveUp(new ProxyError('UpstreamTimeout', '`timeout` of the filter has passed'));
  }

  private stopTimer(): void {
    this.cancelTimer?.();
    this.cancelTimer = null;
  }
}

/** The messages of a response, which end with DEADLINE_EXCEEDED on timeout. */
class TimedBody extends BodyRelay {
  private readonly done: () => void;

  constructor(source: Body, done: () => void) {
    super(source);
    this.done = done;
  }

  expire(): void {
    if (this.over) return;
    this.source.cancel(new ProxyError('UpstreamTimeout', '`timeout` of the filter has passed'));
    super.end(grpcTrailers('UpstreamTimeout'));
  }

  override cancel(cause: ProxyError | null): void {
    this.done();
    super.cancel(cause);
  }

  override end(trailers: HeaderList | null): void {
    this.done();
    super.end(trailers);
  }

  override error(cause: ProxyError): void {
    this.done();
    super.error(cause);
  }
}
