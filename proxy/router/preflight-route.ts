// A CORS preflight uses OPTIONS to ask whether another method is allowed. A path that matches only that other method
// never sees OPTIONS, so the preflight is routed like the request that it announces.

import { type Route, seesRequest, type Stage } from '#proxy/common/contract/units/route-plan.ts';
import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { RouteMatch } from './route-match.ts';

interface Routing<T> {
  route(head: RequestHead, out: RouteMatch<T>): ProxyErrorCode | null;
  stagesOf(route: Route<T>): readonly Stage<T>[];
  answersPreflights(pipeline: T): boolean;
}

/** Null if `ordinary`, the result of normal routing, applies. Otherwise only CORS filters may run. */
export function preflightRoute<T>(
  head: RequestHead,
  ordinary: RouteMatch<T>,
  routing: Routing<T>,
): RouteMatch<T> | null {
  const method = head.headers.get('access-control-request-method') ?? '';
  if (head.method !== 'OPTIONS' || method === '' || (head.headers.get('origin') ?? '') === '') return null;
  if (ordinary.path?.methods.includes('OPTIONS') === true) return null;
  const match = new RouteMatch<T>();
  if (routing.route({ ...head, method }, match) !== null) return null;
  const { owner, path } = match;
  if (owner === null || path === null || path.methods.length === 0 || path.methods.includes('OPTIONS')) return null;
  const stages = routing.stagesOf({ owner: owner.content, path }).filter(seesRequest);
  return stages.some(({ pipeline }) => pipeline !== null && routing.answersPreflights(pipeline)) ? match : null;
}
