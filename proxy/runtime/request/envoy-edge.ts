// On a route that stands in for Envoy, authorization servers and backends rely on what Envoy does to every request: it
// normalises the path, and removes the headers that only Envoy may set. Envoy does so before it routes. Here the first
// route reveals that the rules apply, so a request that they have changed is routed again.

import { seesRequest } from '#proxy/common/contract/units/route-plan.ts';
import { type Edge, prevailingEdge } from '#proxy/pipeline/edge.ts';
import { envoyForm } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { normalName } from '#proxy/protocols/exchange/copies.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { RequestRun } from './request-run.ts';
import type { Stages } from './request-stages.ts';

const escapedSlash = /%2f|%5c/gi;

/**
 * Applies the rules of the matched route, if it has any, to the head of the request, or responds. Returns the head to route
 * again, or null if the route stands.
 */
export function enterRouteEdge(run: RequestRun, stages: Stages): RequestHead | null {
  const ofListener = run.route.head.listenerFilters === undefined ? null : run.route.edge;
  return enterEdge(run, edgeOf(stages, ofListener));
}

/** Like enterRouteEdge(), for the pipelines of a listener. */
export function enterListenerEdge(run: RequestRun, stages: Stages): RequestHead | null {
  return enterEdge(run, edgeOf(stages, null));
}

function edgeOf(stages: Stages, earlier: Edge | null): Edge | null {
  let edge = earlier;
  for (const stage of stages) if (seesRequest(stage)) edge = prevailingEdge(edge, stage.pipeline?.edge);
  return edge;
}

function enterEdge(run: RequestRun, edge: Edge | null): RequestHead | null {
  if (edge === run.route.edge) return null;
  const changed = edge === null ? null : applyRules(run, edge);
  // After the filters of a listener, forwardedRequest() is not called again, and so cannot edit the headers.
  if (run.filteredRequest !== null) edge?.editHeaders?.(run.route.head.headers);
  run.route.enterEdge(edge);
  return changed;
}

function applyRules(run: RequestRun, edge: Edge): RequestHead | null {
  const { head } = run.route;
  const { target, headers } = head;
  if (edge.underscores === 'reject' && headers.names.some((name) => name.includes('_'))) {
    run.refuse('BadRequest', undefined, 'the name of a header has an underscore');
    return null;
  }
  normalisePath(run, edge);
  if (run.isDecided) return null;
  const lostHeaders = cleanHeaders(run, edge);
  if (edge.editHeaders === null) return lostHeaders || head.target !== target ? head : null;
  // Only a copy is edited, because the edits must not reach another route, which may belong to someone else.
  const edited = headers.clone();
  edge.editHeaders(edited);
  return { ...head, headers: edited };
}

function normalisePath(run: RequestRun, { escapedSlashes, mergeSlashes }: Edge): void {
  const {
    route: { head },
    filteredRequest,
  } = run;
  const sent = rawPathOf(head.target);
  const unescaped = escapedSlashes === 'keep' ? sent : sent.replaceAll(escapedSlash, '/');
  if (sent.includes('%00')) return run.refuse('BadRequest', undefined, 'the path contains a NUL byte');
  if (unescaped !== sent && escapedSlashes === 'reject')
    return run.refuse('BadRequest', undefined, 'the path contains an escaped slash');
  const target = envoyForm(unescaped, mergeSlashes) + rawQueryOf(head.target);
  // Browsers would take a leading `//` for the start of another host.
  if (unescaped !== sent && escapedSlashes === 'redirect')
    return run.respondEmpty(307, HeaderList.of(['Location', target.replace(/^\/+/, '/')]));
  if (target === head.target) return;
  run.route.settleTarget(target);
  if (filteredRequest !== null) filteredRequest.target = target;
}

/**
 * The headers of "HTTP header sanitizing" in Envoy's manual, except the forwarding headers, which every route replaces.
 * Envoy adds to that list from time to time, so its whole prefix is removed.
 */
const envoyHeader = /^x-(?:envoy-|forwarded-client-cert$)/;

/** Returns whether the client had sent a header that is now removed. */
function cleanHeaders(run: RequestRun, edge: Edge): boolean {
  const { headers } = run.route.head;
  const isTrusted = run.listener.port.trustedPeers.has(run.exchange.peer.address);
  const isForged = (name: string): boolean => {
    const normal = normalName(name);
    // Even a trusted peer cannot make a request internal, and it only vouches for the usual spelling of a name.
    const isVouchedFor = isTrusted && normal === name && !/^x-envoy-(?:internal|external-address)$/.test(name);
    if (normal === 'x-request-id') return run.requestId === '' && !isVouchedFor;
    // Most load balancers do not know Envoy's headers, and pass on what clients send.
    return envoyHeader.test(normal) && !(isVouchedFor && edge.keepPeerHeaders === true);
  };
  // If the request has been cleaned before, any such header was set by the filters of a listener, and stays.
  const isFirst = run.route.edge === null;
  const removed = headers.names
    .map((name) => name.toLowerCase())
    .filter((name) => (isFirst && isForged(name)) || (edge.underscores === 'drop' && name.includes('_')));
  for (const name of removed) headers.delete(name);
  if (isFirst) headers.set('X-Envoy-External-Address', run.realIp);
  return removed.length > 0;
}
