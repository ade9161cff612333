// The life of a request, from the listener's exchange to the record for log and metrics:
//
//   shed load ─▶ answer without a route ─▶ find the route ─▶ redirect to HTTPS ─▶ acquire pipelines
//      503        405 501 204 421, ACME     404 403 400 405        3xx            503 while not built
//   ─▶ apply Max-Forwards ─▶ change the head ─▶ run the pipelines, respond and record (request-run.ts)
//             204                 400           413; 503 without a response
//
// On a Gateway's listener with filters, the filters run once a route is found, and the request is then routed again.
// So is a request that Envoy's rules have changed (envoy-edge.ts), or that a filter has handed over (rerouting.ts).
// acme-challenges.ts has the exceptions for challenges and their solvers.
// On a busy thread, a request first waits in the backlog (queued-request.ts), which may refuse it with 503.
//
// Responses created here have an empty body and reveal nothing about the gateway; the record has the details. The only state
// between requests is the runtime of the listener. It is read once per request, so a request sees a single generation.

import { seesRequest, type Stage } from '#proxy/common/contract/units/route-plan.ts';
import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { Exchange, ExchangeHandler, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { overBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { maxReroutes } from '#proxy/pipeline/internal-redirect.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { removeUserHeaders } from '#proxy/pipeline/user-headers.ts';
import { aboveRootMessage } from '#proxy/common/primitives/paths/path-readings.ts';
import { prefixEscapeMessage } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { EffortError } from '#proxy/common/primitives/text/regexp.ts';
import { preflightRoute } from '#proxy/router/preflight-route.ts';
import { RouteMatch } from '#proxy/router/route-match.ts';
import { forwardedHost } from '#proxy/router/clients/forwarded.ts';
import { realIp, statedAddress } from '#proxy/router/clients/real-ip.ts';
import { newRequestId, requestIdOf } from '#proxy/router/clients/request-id.ts';
import { applyRoute, laterRewrite } from '#proxy/router/apply.ts';
import { challengeResponse, isAcmeChallenge, isPlainChallenge, isReservedPath } from './acme-challenges.ts';
import { enterListenerEdge, enterRouteEdge } from './envoy-edge.ts';
import type { ListenerRuntime, ShedRequest } from './listener-runtime.ts';
import { emptyResponse, internalError } from './own-response.ts';
import { QueuedRequest, queueFor, type RequestOutcomes } from './queued-request.ts';
import { RequestRun } from './request-run.ts';
import { builtPipelines, currentPlan, type Plan } from './request-stages.ts';
import { forwardedRequest, prepareRequest, schemeOf } from './request-head.ts';
import { allowedMethods, httpsUrl, maxForwards } from './request-rules.ts';
import type { Rerouting } from './rerouting.ts';
import { hasOtherClientPolicy, misdirected } from './misdirected.ts';

type Match = RouteMatch<PipelineInstance>;

export function createRequestHandler(listener: ListenerRuntime): ExchangeHandler {
  // Reused by all requests of the listener, because looking up a route and reading the result is synchronous.
  const match = new RouteMatch<PipelineInstance>();
  const { backlog } = listener;
  const outcomes: RequestOutcomes = {
    serve: (exchange) => guarded(serve, startRun(listener, exchange), match),
    refuse: (exchange) => guarded(refuseForCpu, startRun(listener, exchange), match),
    abandon(exchange) {
      // The run only exists to record the request. An overloaded thread cannot afford that for every client that leaves.
      if (backlog?.isOverloaded !== true) startRun(listener, exchange);
    },
  };
  if (backlog === undefined) return outcomes.serve;
  const owner = { ...outcomes, backlog };
  return (exchange) => {
    const { head, peer } = exchange;
    // A request that shedLoad() refuses for lack of memory must not hold memory in the backlog first.
    if (
      backlog.admits(exchange.startedAt) ||
      overBudget() ||
      peer.memory?.over === true ||
      challengeResponse(listener, head) !== null
    ) {
      outcomes.serve(exchange);
    } else {
      const queue = queueFor(backlog, listener, head);
      backlog.add(queue, new QueuedRequest(exchange, queue, owner));
    }
  };
}

/** From here on, the request gets a record when its exchange ends. */
function startRun(listener: ListenerRuntime, exchange: Exchange): RequestRun {
  const { port } = listener;
  const { head, peer } = exchange;
  if (peer.tls?.meshId !== undefined) head.caller = peer.tls.meshId;
  const address =
    port.addressTrust?.peers.has(peer.address) === true
      ? statedAddress(head.headers, peer.address, port.addressTrust)
      : realIp(head, peer.address, port.trustedPeers);
  return new RequestRun(listener, exchange, address, listener.requestIds ? requestIdFor(listener, exchange) : '');
}

/** Only a trusted peer may choose the ID of its request. */
function requestIdFor({ port: { trustedPeers } }: ListenerRuntime, { head, peer }: Exchange): string {
  return trustedPeers.size > 0 && trustedPeers.has(peer.address) ? requestIdOf(head.headers) : newRequestId();
}

function refuseForCpu(run: RequestRun): void {
  const detail = 'the proxy is short of CPU; only one such refusal is logged per host, thread and second';
  run.refuse('Overloaded', HeaderList.of(['Retry-After', '1']), detail);
}

function guarded(steps: (run: RequestRun, match: Match) => void, run: RequestRun, match: Match): void {
  try {
    steps(run, match);
  } catch (error) {
    if (!(error instanceof EffortError)) return run.break(internalError(error));
    run.noteRoute(match);
    run.refuse('UriTooLong', undefined, error.message);
  }
}

/** Each step may answer the request, which ends it. */
function serve(run: RequestRun, reusedMatch: Match): void {
  const isChallenge = isPlainChallenge(run.target);
  const answer = isChallenge ? challengeResponse(run.listener, run.route.head) : null;
  if (answer === null) shedLoad(run);
  if (run.answered) return;
  answerWithoutRoute(run, answer);
  if (!run.answered) serveRoute(run, reusedMatch, isChallenge);
}

/** The request is routed by `head`, which differs from `run.route.head` if envoy-edge.ts has edited a copy of the headers. */
function serveRoute(run: RequestRun, reusedMatch: Match, isChallenge = false, head = run.route.head): void {
  const match = findRoute(run, reusedMatch, isChallenge, head);
  if (match === null || match.owner === null) return;
  const plan = currentPlan(run.listener, { owner: match.owner.content, path: match.path });
  const changed = enterRouteEdge(run, plan.stages);
  if (changed !== null) return routeAgain(run, isChallenge, changed);
  if (run.isDecided) return;
  if (!isChallenge) redirectToHttps(run, match, plan);
  if (run.isDecided) return;
  if (!run.stages.hold(plan)) return run.respondEarly({ code: 'RouteUnavailable' }, plan);
  run.noteOriginalRequest();
  // This precedes prepareRerouting(), so that the next route does not get the client's copies either.
  removeUserHeaders(run.route.head.headers, plan.stages, run.stages.listenerFilters);
  if (plan.stages.some(mayReroute)) prepareRerouting(run);
  if (run.method === 'OPTIONS') applyMaxForwards(run, plan);
  if (run.isDecided) return;
  const request = changeHead(run, match, plan);
  if (request !== null) run.start(request, plan);
}

function mayReroute(stage: Stage<PipelineInstance>): boolean {
  return stage.pipeline?.reroutes === true && stage.scope === 'path' && seesRequest(stage);
}

function prepareRerouting(run: RequestRun, sent = run.route.head): Rerouting {
  return run.route.allowRerouting(sent.headers, () => routeAgain(run, false, run.route.head));
}

function routeAgain(run: RequestRun, isChallenge: boolean, head: RequestHead): void {
  if (run.route.countReroute() > maxReroutes)
    return run.refuse('FilterFailed', undefined, `the request was routed again ${maxReroutes} times`);
  guarded((_, match) => serveRoute(run, match, isChallenge, head), run, new RouteMatch<PipelineInstance>());
}

function shedLoad(run: RequestRun): void {
  const { listener, exchange } = run;
  const { port } = listener;
  if (exchange.peer.memory?.over === true) {
    return shed(run, 'address', 'client address exceeds its memory share');
  }
  if (overBudget()) return shed(run, 'request', 'the data thread is out of memory for clients');
  if (port.maxInFlight > 0 && port.requests.total > port.maxInFlight) {
    return shed(run, 'inFlight', `more than ${port.maxInFlight} requests at a time`);
  }
}

function shed(run: RequestRun, what: ShedRequest, detail: string): void {
  run.listener.onShed?.(what);
  run.refuse('Overloaded', HeaderList.of(['Retry-After', '1']), detail);
}

/** Refuses what no route may serve, answers `OPTIONS *`, and sends `answer` if there is one. */
function answerWithoutRoute(run: RequestRun, answer: PipelineResponse | null): void {
  const { listener, exchange, method, target } = run;
  if (method === 'TRACE') return run.refuse('MethodNotAllowed', allowedMethods());
  if (method === 'CONNECT' && !isForwarded(listener, exchange, run.realIp)) return run.refuse('MethodNotImplemented');
  if (target === '*') return run.respondEmpty(204, allowedMethods());
  if (misdirected(listener, exchange)) return run.refuse('Misdirected');
  if (answer !== null) run.respondEarly(answer, null);
}

/**
 * Finds owner, rule and path. The result is `ordinary`, except that a CORS preflight gets a new match. Returns null if
 * the request was refused, or was handed to the filters of its listener.
 */
function findRoute(run: RequestRun, ordinary: Match, isChallenge: boolean, head: RequestHead): Match | null {
  const { listener, exchange } = run;
  const { method, target } = head;
  const solver = isChallenge ? listener.hosts.chooseSolver(head, run.realIp, ordinary) : null;
  const solved = solver !== null;
  const owner = solved ? solver : listener.hosts.choose(head.destination ?? head.authority);
  const code = solved
    ? solver.route(head, run.realIp, ordinary)
    : listener.hosts.route(owner, head, run.realIp, ordinary);
  const preflight = method === 'OPTIONS' && !solved ? routePreflight(listener, head, run.realIp, ordinary) : null;
  const match = preflight ?? ordinary;
  const refusal = preflight === null ? code : null;
  const winner = match.owner;
  const filters =
    solved && match.rule?.listenerFilters === undefined ? null : listener.hosts.listenerFiltersOf(head, match, refusal);
  if (filters !== null && !hasOtherClientPolicy(exchange.peer.tls, owner?.content.tls?.clients?.id)) {
    startListenerFilters(run, filters, match.target, isChallenge);
    return null;
  }
  if (refusal !== null) run.route.noteRefusal({ grpcNotFound: listener.hosts.statesNotFound(winner) });
  if (winner === null) {
    run.refuse(isAcmeChallenge(target) ? 'RouteUnavailable' : (refusal ?? 'NoRoute'));
  } else if (head.listenerFilters !== undefined && match.target !== null) {
    run.refuse(
      'BadRequest',
      undefined,
      'the path must be normalised for its route, but the filters of the listener have already run',
    );
  } else if (
    (!solved || filters !== null) &&
    hasOtherClientPolicy(exchange.peer.tls, owner?.content.tls?.clients?.id)
  ) {
    run.refuse('Misdirected', undefined, 'the connection has other settings for client certificates than the host');
  } else {
    if (exchange.peer.relayedPort !== undefined && exchange.peer.relayedPort === winner.content.relayedHttpsPort)
      run.route.head.scheme = 'https';
    run.noteRoute(match, preflight !== null);
    refuseForOwner(run, match, refusal);
  }
  return run.isDecided ? null : match;
}

/** `normalisedTarget` is set if the router has normalised a path that servers read in different ways. */
function startListenerFilters(
  run: RequestRun,
  name: string,
  normalisedTarget: string | null,
  isChallenge: boolean,
): void {
  const { listener, exchange } = run;
  const owner = listener.hosts.named(name);
  // The filters may complete asynchronously, so this request cannot use the match that the listener reuses for all
  // requests.
  const match = new RouteMatch<PipelineInstance>();
  match.owner = owner;
  match.target = normalisedTarget;
  run.noteRoute(match);
  const names = owner?.content.listenerFilters?.pipelines ?? null;
  if (names === null) return run.refuse('RouteUnavailable');
  const { stages } = currentPlan(listener, { listenerPipelines: names });
  const changed = enterListenerEdge(run, stages);
  if (changed !== null) return routeAgain(run, isChallenge, changed);
  if (run.isDecided) return;
  const sent = { ...exchange.head, headers: exchange.head.headers.clone() };
  const rerouting = prepareRerouting(run, sent);
  removeUserHeaders(exchange.head.headers, stages, null);
  const request = forwardedRequest(exchange, run, listener.port);
  request.target = normalisedTarget ?? request.target;
  rerouting.keepBody(request);
  run.startListenerFilters(request, {
    name,
    stages,
    sent,
    restartIfEdited: () => restartIfEdited(run, rerouting),
    route: () => guarded(serveRoute, run, match),
  });
}

/**
 * The current routes rely on the current filters of their listener, for example after a login has moved from a route to
 * the listener. A request that has passed former filters therefore begins again, as the client sent it. Limits that
 * have counted the request, and unsafe calls that it has made, do not act again.
 */
function restartIfEdited(run: RequestRun, rerouting: Rerouting): boolean {
  const { listener, ctx, filteredRequest: request } = run;
  const filters = run.stages.listenerFilters;
  if (filters === null || ctx === null || request === null) return false;
  const passed = builtPipelines(filters.stages);
  const names = listener.hosts.named(filters.name)?.content.listenerFilters?.pipelines;
  const isCurrent = (pipeline: PipelineInstance, index: number): boolean =>
    pipeline.retirement === null && pipeline.name === names?.[index];
  if (names?.length === passed.length && passed.every(isCurrent)) {
    rerouting.stay(ctx, request);
    return false;
  }
  if (!rerouting.restore(request, filters.sent)) {
    const detail = "the listener's filters were edited after they had read a long body; send the request again";
    run.refuse('RouteUnavailable', HeaderList.of(['Retry-After', '1']), detail);
    return true;
  }
  rerouting.forgetReplacedServers(passed);
  rerouting.leave(run, ctx);
  return true;
}

/** Sends the router's refusal, if any, for a request whose host has an owner. */
function refuseForOwner(run: RequestRun, match: Match, refusal: ProxyErrorCode | null): void {
  if (run.exchange.head.destination === undefined && isReservedPath(match)) return run.refuse('RouteUnavailable');
  if (refusal === 'IpDenied') return run.refuse(refusal);
  if (refusal === null) return;
  const ofOwner = currentPlan(run.listener, { owner: match.owner?.content });
  run.respondEarly({ code: refusal, detail: refusal === 'BadRequest' ? aboveRootMessage : '' }, ofOwner);
}

function redirectToHttps(run: RequestRun, match: Match, plan: Plan): void {
  const { listener, exchange } = run;
  const redirect = match.path?.redirect ?? null;
  // A client that used https up to a trusted load balancer must not be redirected in a loop.
  if (redirect === null || schemeOf(exchange, listener.port) === 'https') return;
  const { head, peer } = exchange;
  const usesForwardedHost =
    match.owner?.content.usesForwardedHost === true && listener.port.trustedPeers.has(peer.address);
  const authority = (usesForwardedHost && forwardedHost(head.headers)) || head.authority;
  // The path of an internal redirect is not meant for the client.
  const target = run.route.rerouting?.isRedirected === true ? run.target : head.target;
  const headers = HeaderList.of(['Location', httpsUrl(authority, target, redirect.port)]);
  run.respondEarly(emptyResponse(redirect.status, headers), plan);
}

/** RFC 9110 7.6.2: at 0 the gateway responds itself; otherwise the number is decremented. */
function applyMaxForwards(run: RequestRun, plan: Plan): void {
  const { head } = run.route;
  const left = maxForwards(head.headers);
  if (left === 0) return run.respondEarly(emptyResponse(204, allowedMethods()), plan);
  if (left > 0) head.headers.set('Max-Forwards', String(left - 1));
}

/** Adds the forwarding headers and applies the route's changes. Returns null if it has refused the request. */
function changeHead(run: RequestRun, match: Match, plan: Plan): PipelineRequest | null {
  const { listener, exchange } = run;
  const { target } = run.route.head;
  const { path } = match;
  const filtered = run.filteredRequest;
  const request =
    filtered === null
      ? prepareRequest(exchange, match, run, listener.port)
      : applyRoute(match, filtered, run.realIp, exchange)
        ? filtered
        : null;
  if (request === null) {
    run.respondEarly({ code: 'BadRequest', detail: prefixEscapeMessage }, plan);
  } else if (plan.rewritesLast && path !== null) {
    request.target = match.target ?? target;
    run.stages.rewriteLater(laterRewrite(path, match, request.target));
  }
  return request;
}

function routePreflight(
  listener: ListenerRuntime,
  head: Exchange['head'],
  address: string,
  ordinary: Match,
): Match | null {
  const { hosts } = listener;
  return preflightRoute(head, ordinary, {
    route: (announced, out) => hosts.route(hosts.choose(head.destination ?? head.authority), announced, address, out),
    stagesOf: (route) => currentPlan(listener, route).stages,
    answersPreflights: (pipeline) => pipeline.answersPreflights,
  });
}

/** Only forward proxies offer tunnels. Everywhere else the response reveals nothing about routes. */
function isForwarded({ hosts }: ListenerRuntime, { head }: Exchange, address: string): boolean {
  const match = new RouteMatch<PipelineInstance>();
  const owner = hosts.choose(head.destination ?? head.authority);
  return owner !== null && owner.route(head, address, match) === null && match.slot?.current?.connects === true;
}
