// Predicts the response that the client gets. It takes the request through the pipelines of its route, in the order of
// request-run.ts. A filter that cannot be predicted is assumed to let the request pass, and is listed in `unless`.

import type { FilterPlace, PredictedResponse } from '#proxy/common/contract/reports/explanation.ts';
import { type NodeContent, nodeName } from '#proxy/common/contract/units/flow.ts';
import { isSidecarEndpoints } from '#proxy/common/contract/units/names.ts';
import type { PathContent, PipelineContent } from '#proxy/common/contract/units/units.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { prefixEscapeMessage } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';
import { functionSchema } from '#proxy/filters/function/schema.ts';
import { Knowledge } from '#proxy/filters/rewriter/predict-result.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import { flowOf } from '#proxy/pipeline/assembly/build-flow.ts';
import { declaredOver } from '#proxy/pipeline/bodies/limited-body.ts';
import { Context, defaultNamespace } from '#proxy/pipeline/context.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { errorCodeOf } from '#proxy/pipeline/instance.ts';
import { anyPath, fixedConfiguration, SharedState } from '#proxy/pipeline/shared-state.ts';
import { type ProxyErrorCode, proxyErrors } from '#proxy/protocols/exchange/error.ts';
import type { Exchange, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { applyRoute, laterRewrite } from '#proxy/router/apply.ts';
import type { RouteMatch } from '#proxy/router/route-match.ts';
import { forwardedRequest } from '#proxy/runtime/request/request-head.ts';
import { bodyLimitOf } from '#proxy/runtime/request/request-limits.ts';
import { httpsUrl } from '#proxy/runtime/request/request-rules.ts';
import { contentOf, type Units } from './dry-run.ts';
import { type FilterOutcome, outcomeOf } from './filter-outcomes.ts';

interface Route {
  readonly units: Units;
  /** As the client sends it. */
  readonly head: RequestHead;
  readonly ip: string;
  readonly match: RouteMatch<PipelineContent>;
  readonly refusal: ProxyErrorCode | null;
  /** The pipelines of the Gateway's listener. */
  readonly listenerPipelines: readonly string[];
  readonly redirect?: PathContent['redirect'] | null;
  /** A CORS preflight on a route that does not match OPTIONS. Only the filters that answer preflights run. */
  readonly isPreflight?: boolean;
  /** See poolShares(). */
  readonly shares?: ReadonlyMap<string, number>;
  /** The logins for which the request's path is public. */
  readonly passingLogins?: readonly FilterPlace[];
  readonly hasServer?: (pool: string) => boolean;
}

type Verdict = Omit<PredictedResponse, 'unless' | 'reachesPool'>;
type Filter = PipelineContent['filters'][number];

export function predictResponse(route: Route): PredictedResponse {
  const run = new DryRun(route);
  const verdict = verdictOf(route, run);
  return { ...verdict, reachesPool: run.reachesPool, unless: run.unless };
}

function verdictOf({ match, head, ip, refusal, redirect, listenerPipelines }: Route, run: DryRun): Verdict {
  const { request } = run;
  const { owner, path, slot } = match;
  if (!listenerPipelines.every((name) => run.continuesAfter(name))) return run.verdict();
  if (refusal !== null) return ownResponse(refusal, refusal === 'IpDenied' ? 'ipFilter' : 'gateway');
  if (redirect) {
    const location = httpsUrl(head.authority, head.target, redirect.port);
    return { status: redirect.status, cause: 'https', by: null, location };
  }
  const limit = bodyLimitOf(match.clientMaxBodySize, isGrpc(head.headers));
  if (declaredOver(request.body, limit))
    return { ...ownResponse('PayloadTooLarge', 'bodySize'), reason: `the body has more than ${limit} bytes` };
  const asked = request.target;
  applyRoute(match, request, ip, { version: '1.1', peer: {} });
  const rewritesLast = path?.rewritesLast === true && (path.through ?? path.after) !== null;
  if (rewritesLast) request.target = asked;
  const { before = null, after = null, fallthrough } = owner?.content ?? {};
  if (before !== null && !run.passes(before) && fallthrough?.beforePipeline !== true) return run.verdict();
  const through = path?.through ?? [];
  const stopped = through.findIndex(({ name }) => !run.continuesAfter(name));
  if (stopped === -1 && rewritesLast && !laterRewrite(path, match, asked)(request))
    return { ...ownResponse('BadRequest', 'gateway'), reason: prefixEscapeMessage };
  let hasPassed = stopped === -1 && run.passes(slot?.name ?? '');
  for (const { slot: attached, depth, always } of path?.after ?? []) {
    if ((stopped === -1 || stopped >= depth) && (always || hasPassed))
      hasPassed = run.passes(attached.name) && hasPassed;
  }
  if (after !== null && (hasPassed || fallthrough?.pipeline === true)) run.passes(after);
  return run.verdict();
}

function ownResponse(code: ProxyErrorCode, cause: Verdict['cause']): Verdict {
  return { status: proxyErrors[code].status, cause, by: null };
}

/** One request on its way through pipelines, with the response that it has so far. */
class DryRun {
  readonly request: PipelineRequest;
  readonly ctx: Context;
  readonly knowledge: Knowledge;
  readonly unless: FilterPlace[] = [];
  reachesPool = false;
  private readonly route: Route;
  private latest: Verdict | null = null;

  constructor(route: Route) {
    const { head, ip, match } = route;
    const length = Number(head.headers.get('content-length') ?? 0);
    // A partial exchange is enough, because the predicted filters only read these fields, and only the length of the body.
    const exchange = {
      head: { ...head, target: match.target ?? head.target, headers: head.headers.clone() },
      peer: { address: ip, localAddress: '' },
      version: '1.1',
      tunnel: null,
      body: length > 0 ? { length } : null,
    } as Exchange;
    this.route = route;
    this.request = forwardedRequest(
      exchange,
      { realIp: ip, requestId: '', route: { rerouting: null, edge: null } },
      { trustedPeers: new CidrSet([]) },
    );
    this.knowledge = new Knowledge(head.scheme === 'https');
    const shared = new SharedState(fixedConfiguration, exchange, ip, head);
    shared.settledTarget = match.target;
    shared.matchesAsSent = match.owner?.content.matchesAsSent === true;
    shared.ruleUnit = match.rule?.name ?? '';
    shared.routePath = match.path ?? anyPath;
    this.ctx = new Context(this.request, shared);
  }

  verdict(): Verdict {
    if (this.latest !== null) return this.latest;
    // No predictable filter has responded. If a filter with unknown effects has run, such as a Custom one, it must respond.
    const by = this.knowledge.knowsUrl ? undefined : this.unless.pop();
    if (by !== undefined) return { status: null, cause: 'filter', by };
    return { ...ownResponse('NoResponse', 'gateway'), reason: 'no filter makes a response' };
  }

  /** Runs a pipeline that precedes the route's own. The request only continues if it has no response. */
  continuesAfter(pipeline: string): boolean {
    return this.passes(pipeline) && this.latest === null;
  }

  /** Runs a pipeline. Returns false if its flow ends early. */
  passes(pipeline: string): boolean {
    const content = contentOf(this.route.units.get(pipeline), 'pipeline');
    if (content === null) {
      // A broker serves its WebSocket routes without a pipeline.
      this.latest = { status: null, cause: 'server', by: null };
      return false;
    }
    const nodes = flowOf(content);
    const filterAt = (index: number) => content.filters.find(({ name }) => name === nodes[index]?.filter);
    for (let index = 0, node = nodes[0]; node !== undefined; node = nodes[index]) {
      if (node.filter === 'END') return false;
      const { jumpIf } = node;
      const from = index;
      const nextAfter = (result: string): number =>
        jumpIf[result] === undefined && result === ''
          ? from + 1
          : nodes.findIndex((one, at) => at > from && nodeName(one) === jumpIf[result]);
      const place = { pipeline, filter: node.filter || nodeName(node) };
      const { result, alternatives } = this.runNode(node, filterAt(index), place);
      index = nextAfter(result);
      // A filter that only chooses among backends, as for a canary, leaves the response to a server.
      const choosesServer = (other: string): boolean =>
        other !== 'responded' && [index, nextAfter(other)].every((next) => isForwarder(filterAt(next)));
      for (const { step } of alternatives.filter((other) => !choosesServer(other.result)))
        this.unless.push({ ...place, step });
      if (index === -1) return false;
    }
    return true;
  }

  private runNode(node: NodeContent, filter: Filter | undefined, place: FilterPlace): FilterOutcome {
    const { ctx, route } = this;
    const passes = { result: '', alternatives: [] };
    if (route.isPreflight === true && filterSchemas.get(filter?.kind ?? '')?.decorates !== 'always') return passes;
    this.reachesPool ||= filter === undefined || isForwarder(filter);
    // Branches, steps and the filters of other namespaces work on requests that servers or templates have shaped.
    if (filter === undefined || node.request !== undefined || (node.namespace || defaultNamespace) !== defaultNamespace)
      return { result: '', alternatives: [{ result: 'responded' }] };
    const former = ctx.response;
    let outcome: FilterOutcome;
    try {
      beginEffort();
      outcome = outcomeOf(filter, this, Object.keys(node.jumpIf));
    } catch (error) {
      this.latest = { ...ownResponse(errorCodeOf(error), 'filter'), by: place, reason: messageOf(error) };
      return { ...passes, result: 'failed' };
    }
    if (isForwarder(filter)) return { ...outcome, result: this.forward(filter, place) };
    const by = { ...place, step: outcome.step };
    const { response } = ctx;
    if (outcome.isOpaque === true) this.respondUnknown({ status: null, cause: 'filter', by });
    // An error page with the same status leaves the reason of the error as it is.
    else if (response !== null && response !== former && response.status !== this.latest?.status) {
      const { status, headers } = response;
      const location = outcome.knowsLocation === false ? undefined : headers.get('location');
      const reason = status < 400 || outcome.cause !== undefined ? undefined : ctx.failure?.message;
      this.latest = { status, cause: outcome.cause ?? 'filter', by, location, reason };
      this.knowledge.knowsResponse = true;
    }
    if (route.passingLogins?.some((one) => one.pipeline === place.pipeline && one.filter === place.filter) === true)
      return passes;
    return outcome;
  }

  /** Returns the filter's result. */
  private forward({ kind, upstreams }: Filter, place: FilterPlace): string {
    const { units, shares, hasServer } = this.route;
    const pools = Object.entries(upstreams).flatMap(([field, pool]) =>
      field === 'mirrorPool' || shares?.get(pool) === 0 ? [] : pool,
    );
    const contents = pools.map((pool) => contentOf(units.get(pool), 'upstream'));
    // Requests wait for the instances of a function, and sidecars announce themselves to a running operator only.
    const mayGetServers =
      kind === functionSchema.kind || contents.some((pool) => isSidecarEndpoints(pool?.endpoints ?? ''));
    if (pools.length > 0 && !mayGetServers && pools.every((pool) => hasServer?.(pool) === false)) {
      answerWith(this.ctx, 503);
      this.latest = { status: 503, cause: 'noServer', by: place };
      return 'internalError';
    }
    const isErrorPage = (this.latest?.status ?? null) !== null && this.latest?.cause !== 'noServer';
    if (isErrorPage || contents.some((pool) => pool?.rate !== undefined)) this.unless.push(place);
    this.respondUnknown(isErrorPage ? this.latest : { status: null, cause: 'server', by: place });
    return '';
  }

  private respondUnknown(verdict: Verdict | null): void {
    this.latest = verdict;
    this.knowledge.knowsResponse = false;
  }
}

function isForwarder(filter: Filter | undefined): boolean {
  return filterSchemas.get(filter?.kind ?? '')?.role === 'forwarder';
}
