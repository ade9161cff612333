// ForwardAuth: checks each request with an authentication server. A request is only admitted by a 2xx response or, with
// `protocol: grpc`, by the code OK. Without `forwardBody`, the request body is not read during the check.

import { asError } from '#proxy/common/primitives/errors.ts';
import { textOf } from '#proxy/common/primitives/mapping.ts';
import { PathError, unambiguousPath } from '#proxy/common/primitives/paths/path-readings.ts';
import { withRemedy } from '#proxy/upstream/remedies.ts';
import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import { keepHeader, normalName } from '#proxy/protocols/exchange/copies.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { reject, rejection } from '#proxy/pipeline/answers.ts';
import { BrokenBody, maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import type { Edge } from '#proxy/pipeline/edge.ts';
import { type ResultOrToken, withRequestBody } from '#proxy/pipeline/later.ts';
import {
  defineFilter,
  type FilterInstance,
  type FilterScope,
  type HandleResult,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { hasParentSegment } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { type CopyRemover, copyRemovers } from '#proxy/toolkit/variables/checked.ts';
import { discardAnswer } from '#proxy/upstream/discard.ts';
import type { PoolHandle, UpstreamCall, UpstreamRequest } from '#proxy/upstream/upstream.ts';
import type { Getter } from '#proxy/toolkit/variables/built-in.ts';
import { unescapeBytes } from '#proxy/toolkit/variables/bytes.ts';
import { compileText } from '#proxy/toolkit/variables/text.ts';
import { type Variables, variablesOf } from '#proxy/toolkit/variables/variables.ts';
import { type BuildRequest, compileAuthRequest, depthOf } from './auth-request.ts';
import { compileCheckRequest } from './check-request.ts';
import { type CheckVerdict, readCheckResponse } from './check-response.ts';
import { Outcomes } from './outcomes.ts';
import { forwardAuthSchema, type ForwardAuthSpec, splitAuthUrl, timeoutOf } from './schema.ts';
import { VerdictCache } from './verdict-cache.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof forwardAuthSchema>;

const maxDepth = 3;

/** Envoy Gateway's defaults. Underscores are allowed, because this filter removes other spellings of the headers that it sets. */
const envoyEdge: Edge = {
  escapedSlashes: 'redirect',
  mergeSlashes: true,
  underscores: 'allow',
  editHeaders: null,
  overridable: true,
};

export const forwardAuth = defineFilter({
  schema: forwardAuthSchema,
  create: (spec, scope) => new ForwardAuth(spec, scope),
});

class ForwardAuth implements FilterInstance<Result> {
  readonly edge: Edge | undefined;
  private readonly scope: FilterScope;
  private readonly upstream: PoolHandle;
  private readonly requestOf: BuildRequest;
  private readonly removers: readonly CopyRemover[];
  private readonly skipIf: Getter;
  private readonly outcomes: Outcomes;
  private readonly cache: VerdictCache | null;
  private readonly afterRewrites: boolean;
  private readonly usesGrpc: boolean;
  /** The maximum size in bytes of a body that is sent to the server. 0 means that no body is sent. */
  private readonly maxForwardedBody: number;
  private readonly timeout: number;
  private readonly failureStatus: number;
  private readonly trouble: (error: unknown) => void;

  constructor(spec: ForwardAuthSpec, scope: FilterScope) {
    this.scope = scope;
    this.upstream = scope.upstream('url');
    this.usesGrpc = spec.protocol === 'grpc';
    this.edge = this.usesGrpc || spec.envoy === true ? envoyEdge : undefined;
    this.requestOf = (this.usesGrpc ? compileCheckRequest : compileAuthRequest)(spec, scope);
    this.maxForwardedBody = spec.forwardBody?.maxSize ?? 0;
    this.timeout = timeoutOf(spec);
    this.removers = copyRemovers([spec.url, spec.skipIf, spec.cache?.key, ...Object.values(spec.headers)].map(textOf));
    this.skipIf = compileText(spec.skipIf ?? '');
    this.outcomes = new Outcomes(spec, scope);
    this.cache = spec.cache === undefined ? null : new VerdictCache(spec.cache, scope);
    this.afterRewrites = spec.afterRewrites === true;
    this.failureStatus = spec.failureStatus;
    this.trouble = scope.trouble(splitAuthUrl(spec.url)?.origin ?? '');
  }

  handle(ctx: RequestContext): HandleResult<Result> {
    if (ctx.request === null) return this.fail(ctx, 'there is no request to check in this namespace');
    const { headers } = ctx.request;
    // It is unknown which of two credentials the server would check. `X-Key` wins over `X_Key`, because an
    // earlier filter may have set it.
    for (const name of new Set(headers.names.filter(isCredentialName))) {
      const normal = normalName(name);
      keepHeader(headers, headers.has(normal) ? normal : name.toLowerCase());
    }
    for (const remove of this.removers) remove(ctx.request);
    const found = variablesOf(ctx, ctx.request);
    const variables = this.afterRewrites ? found : clientView(found);
    const skip = this.skipIf(variables);
    if (skip !== '' && skip !== '0') return this.outcomes.admit(variables, null);
    if (depthOf(headers) >= maxDepth)
      return this.fail(
        ctx,
        'the authentication URL itself requires authentication; give it a route without authentication',
      );
    return this.maxForwardedBody === 0 ? this.check(variables, null) : this.checkWithBody(variables);
  }

  private checkWithBody(variables: Variables): ResultOrToken<Result> {
    const { ctx, request } = variables;
    const turn = ctx.defer<Result>();
    let isLate = false;
    let cancelTimer: (() => void) | null = null;
    // The client of a streaming call waits for a response before it ends its body, so both sides would wait forever.
    if (isGrpc(request.headers)) {
      cancelTimer = this.scope.timer(this.timeout, () => {
        isLate = true;
        const reason = 'the gRPC request has not ended; `forwardBody` does not work for streaming calls';
        request.body = new BrokenBody(-1, rejection(this.scope, 408, reason));
        turn.complete(this.refuse(ctx, 408, reason));
      });
      ctx.onDone(cancelTimer);
    }
    const use = (error: ProxyError | null, body: Buffer): ResultOrToken<Result> => {
      cancelTimer?.();
      if (isLate) return turn;
      return error === null ? this.check(variables, body) : this.refuse(ctx, error.status, error.message);
    };
    return withRequestBody(ctx, use, this.maxForwardedBody);
  }

  private check(variables: Variables, body: Buffer | null): ResultOrToken<Result> {
    const asked = withClientCopies(variables);
    const request = this.requestOf(asked, body);
    // A client could otherwise reach an endpoint that always responds with 200, or match the rule for another path.
    if (hasParentSegment(unescapeBytes(rawPathOf(this.usesGrpc ? variables.target : request.target))))
      return this.refuse(variables.ctx, 400, 'the path for the authentication server would contain `..`');
    if (this.usesGrpc) return this.askByGrpc(variables, request);
    const key = this.cache?.keyOf(asked, request) ?? null;
    const known = key === null ? null : (this.cache?.get(key, request) ?? null);
    if (known === null) return this.ask(variables, request, key);
    this.scope.count('cached');
    return this.outcomes.apply(variables, known, null);
  }

  private ask(variables: Variables, request: UpstreamRequest, key: string | null): ResultOrToken<Result> {
    const { ctx } = variables;
    const { outcomes } = this;
    let call: UpstreamCall | null = null;
    const cancel = (cause: ProxyError): void => call?.cancel(cause);
    const turn = ctx.defer<Result>({
      aborted(cause) {
        cancel(cause);
        return 'failed';
      },
    });
    const resultOf = (head: ResponseHead, body: Body | null): Result => {
      if (outcomes.isRelayed(head.status)) return outcomes.apply(variables, head, body);
      // The request is passed without its body. That body is buffered and not needed again, so the connection can be
      // kept.
      discardAnswer({ endpoint: '', cancel }, { ...request, body: null }, body);
      if (!outcomes.isVerdict(head.status))
        return this.fail(ctx, `the authentication server responds with ${head.status}`);
      if (key !== null) this.cache?.set(key, request, head);
      return outcomes.apply(variables, head, null);
    };
    call = ctx.upstreamOf(this.upstream).send(request, {
      account: ctx.peer.memory ?? null,
      isNeverShed: ctx.isInBegunWorkflow,
      inform() {},
      head(head, body) {
        let result: Result;
        try {
          result = resultOf(head, body);
        } catch (error) {
          body?.cancel(null);
          return turn.fail(error);
        }
        turn.complete(result);
      },
      error: (error) => turn.complete(this.failCall(ctx, error)),
    });
    return turn;
  }

  private askByGrpc(variables: Variables, request: UpstreamRequest): ResultOrToken<Result> {
    const { ctx } = variables;
    let call: UpstreamCall | null = null;
    let hasEnded = false;
    const end = (resultOf: () => Result): void => {
      if (hasEnded) return;
      hasEnded = true;
      cancelTimer();
      try {
        turn.complete(resultOf());
      } catch (error) {
        turn.fail(error);
      }
    };
    const fail = (error: ProxyError): void => end(() => this.failCall(ctx, error));
    const turn = ctx.defer<Result>({
      aborted(cause) {
        hasEnded = true;
        cancelTimer();
        call?.cancel(cause);
        return 'failed';
      },
    });
    // The timeout of the upstream ends with the head of the response, which a gRPC server may send before it decides.
    const cancelTimer = this.scope.timer(this.timeout, () => {
      const late = new ProxyError('UpstreamTimeout', `no verdict within ${this.timeout} ms`);
      fail(late);
      call?.cancel(late);
    });
    call = ctx.upstreamOf(this.upstream).send(request, {
      account: ctx.peer.memory ?? null,
      isNeverShed: ctx.isInBegunWorkflow,
      inform() {},
      head: (head, body) =>
        void readWhole(body ?? new BufferBody([]), maxWholeBody, (error, data, trailers) =>
          error === null ? end(() => this.applyCheck(variables, head, { data, trailers })) : fail(error),
        ),
      error: fail,
    });
    return turn;
  }

  private applyCheck(
    variables: Variables,
    head: ResponseHead,
    body: { data: Buffer; trailers: HeaderList | null },
  ): Result {
    let verdict: CheckVerdict;
    try {
      verdict = readCheckResponse(head, body.data, body.trailers);
    } catch (error) {
      return this.fail(variables.ctx, `the authentication server gave no verdict: ${asError(error).message}`);
    }
    if (verdict.kind === 'admitted') return this.outcomes.applyAdmission(variables, verdict);
    const { status } = verdict.head;
    if (status !== 401 && status !== 403 && !this.outcomes.isRelayed(status))
      return this.fail(variables.ctx, `the authentication server responds with ${status}`);
    return this.outcomes.deny(variables, verdict.head, verdict.body.length === 0 ? null : new BufferBody(verdict.body));
  }

  private refuse(ctx: RequestContext, status: number, reason: string): Result {
    this.scope.count('denied');
    reject(ctx, rejection(this.scope, status, reason));
    return 'denied';
  }

  private failCall(ctx: RequestContext, error: ProxyError): Result {
    if (error.code === 'Overloaded') return this.refuseForOverload(ctx, error);
    // The error's advice to raise a limit names a field that only the Proxy filter has.
    const { detail } = error;
    const isAboutLimit = typeof detail !== 'string' && detail.remedy?.field.startsWith('serverMax') === true;
    const isAboutTls = typeof detail !== 'string' && detail.tls !== undefined;
    const message = isAboutLimit ? detail.problem : isAboutTls ? withRemedy(detail, this.scope.id) : error.message;
    return this.fail(ctx, `the request to the authentication server failed: ${message}`);
  }

  /**
   * The gateway has shed the call, so the server has not failed. `failureStatus` may be 403, which no client retries, and a
   * flow that jumps on `failed` would let anyone in who can cause a rush.
   */
  private refuseForOverload(ctx: RequestContext, error: ProxyError): Result {
    this.scope.count('failed');
    reject(ctx, error, HeaderList.of(['Retry-After', '1']));
    return 'denied';
  }

  private fail(ctx: RequestContext, reason: string): Result {
    const error = rejection(this.scope, this.failureStatus, reason);
    this.scope.count('failed');
    this.trouble(error);
    reject(ctx, error);
    return 'failed';
  }
}

/**
 * Adds the client's copies of the headers that the route has removed because its filters set them. The server may need
 * them for its verdict, as when a client asks for a tenant in `X-Tenant`, and the server confirms it in the same header.
 */
function withClientCopies(variables: Variables): Variables {
  const { request, authority, target } = variables;
  const { withheld } = request.headers;
  if (withheld === null) return variables;
  const headers = request.headers.clone();
  withheld.names.forEach((name, index) => {
    if (!request.headers.has(name.toLowerCase())) headers.append(name, withheld.values[index] ?? '');
  });
  return variables.withUrl(authority, target, { ...request, headers });
}

/** Patterns that make a path ambiguous. */
const ambiguities = [/\/(?:\.|%2e){1,2}(?:\/|$)/i, /\/\//, /\\/, /;/, /%2f|%5c/i];

/** Dot segments and backslashes. When a server normalises them, the segments after them change position. */
const shifts = /(?:\/|%2f)(?:\.|%2e){1,2}(?=$|[/\\;]|%2f|%5c)|\\|%5c/gi;

/**
 * The variables of a request, with the URL that the client requested. Authentication servers build their redirects from it.
 * Undoes rewrites, but not normalisation: a server must not admit `/open/../admin` when the backend gets `/admin`. Throws
 * PathError if no URL describes what the backend gets.
 */
function clientView(variables: Variables): Variables {
  const { sentTarget, sentAuthority, settledTarget } = variables.ctx;
  if (sentTarget === variables.target && sentAuthority === variables.authority) return variables;
  const routed = rawPathOf(settledTarget ?? sentTarget);
  const current = rawPathOf(variables.target);
  const path = unambiguousPath(routed, (_, form) =>
    ambiguities.every((ambiguity) => !ambiguity.test(form) || ambiguity.test(current)),
  );
  // If a rewrite drops the `.` of `/t/./admin`, the server reads `/t/admin`, and the backend gets `/admin`.
  const count = shiftsIn(routed);
  if (path !== current && count > 0 && (path !== routed || shiftsIn(current) < count))
    throw new PathError('behind the rewrite, the authentication server would not see the path that the backend gets');
  return variables.withUrl(sentAuthority, path === null ? variables.target : path + rawQueryOf(sentTarget));
}

function shiftsIn(path: string): number {
  return path.match(shifts)?.length ?? 0;
}
