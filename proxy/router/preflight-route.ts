// A CORS preflight uses OPTIONS to ask whether another method is allowed. A path that matches only that other method
// never sees OPTIONS, so the preflight is routed like the request that it announces.

import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { RouteMatch } from './route-match.ts';

interface Routing<T> {
  route(head: RequestHead, out: RouteMatch<T>): ProxyErrorCode | null;
  /** Looks up one of the owner's pipelines by unit name. */
  pipeline(name: string): T | null;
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
  const { before } = owner.content;
  const pipelines: (T | null)[] = [...(path.through ?? []), path.slot].map((slot) => slot?.current ?? null);
  if (before !== null) pipelines.push(routing.pipeline(before));
  return pipelines.some((pipeline) => pipeline !== null && routing.answersPreflights(pipeline)) ? match : null;
}
