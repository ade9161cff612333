// WebSocketProxy: forwards WebSockets to a server, restricting their origins and message size. The server performs the
// handshake: a client only gets 101 after the server has accepted it.

import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { reject, rejection } from '#proxy/pipeline/answers.ts';
import { defineFilter, type FilterScope, type PipelineRequest, type RequestContext } from '#proxy/pipeline/filter.ts';
import { compileGlob, type Glob } from '#proxy/toolkit/fields/glob.ts';
import { type CompiledPool, failWithoutRequest, PoolCall, Pools, upstreamsAt } from '#proxy/toolkit/pools/pool-call.ts';
import { compileRequestMatcher } from '#proxy/toolkit/pools/request-matcher.ts';
import { LimitedMessages } from './message-limit.ts';
import { webSocketProxySchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof webSocketProxySchema>;

interface WebSocketPool extends CompiledPool {
  readonly mayConnect: OriginTest;
  /** Bytes; -1 = unlimited. */
  readonly clientLimit: number;
  readonly serverLimit: number;
}

export const webSocketProxy = defineFilter({
  schema: webSocketProxySchema,
  create(spec, scope) {
    const pools = new Pools(
      spec.pools.map((pool, index): WebSocketPool => ({
        ...upstreamsAt(scope, index),
        takes: pool.filter === undefined ? null : compileRequestMatcher(pool.filter, scope),
        failureCodes: noFailures,
        mayConnect: pool.insecureSkipVerify ? () => true : compileOrigins(pool.originPatterns),
        clientLimit: limitOf(pool.clientMaxMsgSize),
        serverLimit: limitOf(pool.serverMaxMsgSize),
      })),
    );
    const noHandshake = rejection(scope, 400, 'the request is not a WebSocket handshake of HTTP/1.1');
    const foreign = rejection(
      scope,
      403,
      'pages of this Origin may not connect; `originPatterns` of the pool can allow them',
    );
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return failWithoutRequest(ctx);
        const pool = pools.choose(request, ctx);
        const refusal = isHandshake(request) ? (pool.mayConnect(request) ? null : foreign) : noHandshake;
        if (refusal === null) return new WebSocketCall(ctx, pool, scope).begin(request);
        reject(ctx, refusal);
        return 'clientError';
      },
    };
  },
});

/** The server's refusal is passed on as a normal response, whatever its status. */
const noFailures = new Uint8Array(1000);

/** As in Easegress, 0 selects the default. */
function limitOf(size: number): number {
  return size === 0 ? 32_768 : size;
}

function isHandshake({ method, tunnel, headers }: PipelineRequest): boolean {
  return method === 'GET' && tunnel !== null && headers.get('upgrade')?.toLowerCase() === 'websocket';
}

/** How long the other side has to reply to the Close frame. */
const lingerMs = 5000;

class WebSocketCall extends PoolCall<Result> {
  private readonly limits: WebSocketPool;
  private readonly deps: FilterScope;
  private up: LimitedMessages | null = null;
  private down: LimitedMessages | null = null;

  constructor(ctx: RequestContext, pool: WebSocketPool, scope: FilterScope) {
    super(ctx, pool, scope);
    this.limits = pool;
    this.deps = scope;
  }

  override begin(request: PipelineRequest): ReturnType<PoolCall<Result>['begin']> {
    const { clientLimit: limit, serverLimit } = this.limits;
    if (request.tunnel !== null && (limit >= 0 || serverLimit >= 0)) {
      // An extension such as compression would hide the real size of a message.
      request.headers.delete('sec-websocket-extensions');
      const onTooLong = (): void => this.tooLong('client', this.down);
      this.up = new LimitedMessages(request.tunnel, { limit, masked: true, onTooLong });
      request.tunnel = this.up;
    }
    return super.begin(request);
  }

  override head(head: ResponseHead, body: Body | null): void {
    if (head.status !== 101 || body === null || this.up === null) return super.head(head, body);
    const onTooLong = (): void => this.tooLong('server', this.up);
    this.down = new LimitedMessages(body, { limit: this.limits.serverLimit, masked: false, onTooLong });
    super.head(head, this.down);
  }

  private tooLong(side: 'client' | 'server', other: LimitedMessages | null): void {
    this.deps.count('oversized');
    this.ctx.addTag(`${this.deps.name}: a message of the ${side} was longer than ${side}MaxMsgSize`);
    other?.close();
    this.deps.timer(lingerMs, () => {
      this.up?.leave();
      this.down?.leave();
    });
  }
}

// Decides which pages may open a WebSocket. Browsers send cookies with the handshake of any page, and only Origin
// identifies that page to the server (RFC 6455 10.2).
type OriginTest = (request: PipelineRequest) => boolean;

/** Clients without Origin are not browsers. A pattern without `://` only matches the host. */
function compileOrigins(patterns: readonly string[]): OriginTest {
  const globs = patterns.flatMap((pattern): (readonly [Glob, boolean])[] => {
    const glob = compileGlob(pattern.toLowerCase());
    return glob === null ? [] : [[glob, pattern.includes('://')]];
  });
  return ({ headers, authority }) => {
    const origins = headers.getAll('origin');
    return origins.every((origin) => {
      const url = URL.parse(origin);
      if (url === null || url.host === '') return false;
      const isOwn = url.host === authority.toLowerCase().replace(url.protocol === 'https:' ? /:443$/ : /:80$/, '');
      return isOwn || globs.some(([glob, whole]) => glob(whole ? `${url.protocol}//${url.host}` : url.host));
    });
  };
}
