// Applies a route's changes to a request before the pipeline runs: first `setHeaders`, using the original request, then
// `rewriteTarget`. The query is kept. A rewritten path is built from the decoded text that matched (for a prefix, from
// the raw bytes after it) and then escaped, so the upstream sees the path that was routed.

import { dropContradictingSpellings, keepHeader, keepParameter } from '#proxy/protocols/exchange/copies.ts';
import type { Peer, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { renderTemplate } from './header-template.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import {
  joinedPath,
  replacedPath,
  withMarkedEscapes,
  withoutHost,
} from '#proxy/common/primitives/paths/path-rewrite.ts';
import {
  escapeInPath,
  escapePath,
  hasQuery,
  rawPathOf,
  rawQueryOf,
  rawRest,
} from '#proxy/common/primitives/paths/request-path.ts';
import type { RouteMatch } from './route-match.ts';
import type { CompiledPath } from './rule.ts';

/** The origin of a request. An exchange satisfies this interface. */
export interface Client {
  readonly version: string;
  readonly peer: Pick<Peer, 'tls'>;
}

/** `match` must be what route() filled for this request. False if the rewritten path would leave its prefix. */
export function applyRoute<T>(match: RouteMatch<T>, request: RequestHead, realIp: string, client: Client): boolean {
  const { path } = match;
  if (path === null) return true;
  if (match.target !== null) request.target = match.target;
  if (path.headers !== null || path.queries !== null) dropUnmatchedCopies(path, request);
  if (path.setters.length > 0) {
    const { version, peer } = client;
    setHeaders(match, path, { head: request, realIp, version, captures: match.captures, tls: peer.tls });
  }
  if (path.rewriteTarget === '') return true;
  const raw = rawPathOf(request.target);
  const rewritten = rewrittenPath(match, raw);
  if (rewritten === null) return false;
  // Slashes that the router has not merged must stay, or the result could be the path of another route.
  const isAsSent = match.owner?.content.matchesAsSent === true;
  request.target = (isAsSent ? rewritten : withoutHost(rewritten, raw)) + rawQueryOf(request.target);
  return true;
}

/** Conditions only see the first value of a header or parameter. */
function dropUnmatchedCopies<T>({ headers, queries }: CompiledPath<T>, request: RequestHead): void {
  for (const name of headers?.identities ?? []) keepHeader(request.headers, name);
  for (const name of queries?.identities ?? []) {
    if (hasQuery(request.target, name))
      request.target = keepParameter(request.target, name, (pair) => hasQuery(`?${pair}`, name));
  }
}

/** For a path with `rewritesLast`: rewrites the request as filters have left it, and returns what applyRoute() does. */
export function laterRewrite<T>(
  path: CompiledPath<T>,
  { text }: RouteMatch<T>,
  target: string,
): (request: RequestHead) => boolean {
  return (request) => {
    const raw = rawPathOf(request.target);
    const rewritten = rewrittenByElements(path, raw === rawPathOf(target) ? text : decodedPathOf(raw), raw);
    if (rewritten !== null) request.target = withoutHost(rewritten, raw) + rawQueryOf(request.target);
    return rewritten !== null;
  };
}

function setHeaders<T>(match: RouteMatch<T>, path: CompiledPath<T>, scope: Parameters<typeof renderTemplate>[1]): void {
  const { head } = scope;
  // Evaluate all values before setting any, so that their order in the object does not matter.
  const values = path.setters.map(({ parts }) => (parts === null ? null : renderTemplate(parts, scope)));
  for (const [i, { lower }] of path.setters.entries())
    dropContradictingSpellings(head.headers, lower, values[i] ?? undefined);
  for (const [i, { name, lower }] of path.setters.entries()) {
    const value = values[i] ?? null;
    if (lower === 'host' && value !== null && value !== '') head.authority = value;
    if (value === null) head.headers.delete(lower);
    else head.headers.set(name, value);
  }
}

/** Applies the route's rewrite to the raw path that it matched. Returns null if the result would leave its prefix. */
export function rewrittenPath<T>(match: RouteMatch<T>, raw: string): string | null {
  const { path, text } = match;
  if (path === null || path.rewriteTarget === '') return raw;
  if (match.owner?.content.semantics === 'radix') return rewrittenByPattern(match, raw);
  const { rewriteTarget } = path;
  if (match.owner?.content.semantics === 'longest') return rewrittenByElements(path, text, raw);
  // Use Easegress's precedence, regardless of which path field matched.
  if (path.exact !== '' && path.exact === text) return escapePath(rewriteTarget);
  if (path.prefix !== '' && text.startsWith(path.prefix)) {
    return joinedPath([escapePath(rewriteTarget), rawRest(raw, path.prefixBytes)]);
  }
  return path.regexp === null ? raw : replacedPath(raw, path.regexp, rewriteTarget);
}

/** Joins the target and the rest of the path, with a single slash between them if either has one. */
function rewrittenByElements<T>({ rewriteTarget, prefix }: CompiledPath<T>, text: string, raw: string): string | null {
  const bare = prefix.endsWith('/') ? prefix.slice(0, -1) : prefix;
  if (text.length <= bare.length || !text.startsWith(`${bare}/`) || prefix === '') return escapePath(rewriteTarget);
  const above = rewriteTarget.endsWith('/') ? rewriteTarget.slice(0, -1) : rewriteTarget;
  // A path that was normalised no longer lines up with its bytes.
  const rest = rawRest(text === decodedPathOf(raw) ? raw : escapePath(text), Buffer.byteLength(bare, 'utf8'));
  return joinedPath([escapeInPath(above), rest]);
}

function rewrittenByPattern<T>({ rewrite, captures, text }: RouteMatch<T>, raw: string): string | null {
  if (rewrite === null) return raw;
  const source = text === raw ? text : withMarkedEscapes(raw);
  const pieces: string[] = [];
  for (const part of rewrite) {
    if ('text' in part) pieces.push(escapeInPath(part.text), '');
    else pieces.push('', escapeInPath(captures?.within(source, part.capture) ?? ''));
  }
  return joinedPath(pieces);
}
