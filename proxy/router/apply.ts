// Applies a route's changes to a request before the pipeline runs: first `setHeaders`, using the original request, then
// `rewriteTarget`. The query is kept. A rewritten path is built from the decoded text that matched (for a prefix, from
// the raw bytes after it) and then escaped, so the upstream sees the path that was routed.

import type { Peer, RequestHead } from '#proxy/exchange/exchange.ts';
import { renderTemplate } from './header-template.ts';
import { decodedPathOf } from '#proxy/primitives/decoded-path.ts';
import { escapePath, rawPathOf, rawQueryOf, rawRest } from '#proxy/primitives/request-path.ts';
import type { RouteMatch } from './route-match.ts';
import type { CompiledPath } from './rule.ts';

/** The origin of a request. An exchange satisfies this interface. */
export interface Client {
  /** HTTP version. */
  readonly version: string;
  readonly peer: Pick<Peer, 'tls'>;
}

/** `match` must be what route() filled for this request. */
export function applyRoute<T>(match: RouteMatch<T>, request: RequestHead, realIp: string, client: Client): void {
  const { path } = match;
  if (path === null) return;
  if (path.setters.length > 0) {
    const { version, peer } = client;
    setHeaders(match, path, { head: request, realIp, version, captures: match.captures, tls: peer.tls });
  }
  if (match.sendsText) request.target = escapePath(match.text) + rawQueryOf(request.target);
  if (path.rewriteTarget !== '') request.target = rewritten(match, path, request.target);
}

function setHeaders<T>(match: RouteMatch<T>, path: CompiledPath<T>, scope: Parameters<typeof renderTemplate>[1]): void {
  const { head } = scope;
  // Evaluate all values before setting any, so that their order in the object does not matter.
  const values = path.setters.map(({ parts }) => (parts === null ? null : renderTemplate(parts, scope)));
  for (const [i, { name, lower }] of path.setters.entries()) {
    const value = values[i] ?? null;
    if (lower === 'host' && value !== null && value !== '') head.authority = value;
    if (value === null) head.headers.delete(lower);
    else head.headers.set(name, value);
  }
}

function rewritten<T>(match: RouteMatch<T>, path: CompiledPath<T>, target: string): string {
  const query = rawQueryOf(target);
  if (match.owner?.content.semantics === 'radix') return rewrittenByPattern(match, target) + query;
  const { text } = match;
  const { rewriteTarget } = path;
  if (match.owner?.content.semantics === 'longest') return rewrittenByElements(path, text, target) + query;
  // Use Easegress's precedence, regardless of which path field matched.
  if (path.exact !== '' && path.exact === text) return escapePath(rewriteTarget) + query;
  if (path.prefix !== '' && text.startsWith(path.prefix)) {
    return escapePath(rewriteTarget) + rawRest(rawPathOf(target), path.prefixBytes) + query;
  }
  if (path.regexp === null) return target;
  return escapePath(path.regexp.replaceAll(text, rewriteTarget)) + query;
}

/** Joins the target and the rest of the path, with a single slash between them if either has one. */
function rewrittenByElements<T>({ rewriteTarget, prefix }: CompiledPath<T>, text: string, target: string): string {
  const bare = prefix.endsWith('/') ? prefix.slice(0, -1) : prefix;
  if (text.length <= bare.length || !text.startsWith(`${bare}/`) || prefix === '') return escapePath(rewriteTarget);
  const above = rewriteTarget.endsWith('/') ? rewriteTarget.slice(0, -1) : rewriteTarget;
  // A path that was normalised no longer lines up with its bytes.
  const raw = text === decodedPathOf(target) ? rawPathOf(target) : escapePath(text);
  const rest = rawRest(raw, Buffer.byteLength(bare, 'utf8'));
  return above === '' ? rest : escapePath(above) + rest;
}

function rewrittenByPattern<T>(match: RouteMatch<T>, target: string): string {
  if (match.rewrite === null) return rawPathOf(target);
  let text = '';
  for (const part of match.rewrite) {
    text += 'text' in part ? part.text : (match.captures?.get(part.capture) ?? '');
  }
  return escapePath(text);
}
