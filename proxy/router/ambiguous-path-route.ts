// Routes a path that servers interpret differently, such as one with `..`, `//` or `%2F`. Each interpretation, or "reading",
// is routed. If they lead to different routes, the path is normalised until they agree, or refused with 400.

import type { ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { normalPath } from '#proxy/common/primitives/paths/normal-path.ts';
import { isAmbiguous, unambiguousPath } from '#proxy/common/primitives/paths/path-readings.ts';
import { hasParentSegment } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { rewrittenPath } from './apply.ts';
import { wildcardName } from './pattern.ts';
import { RouteMatch } from './route-match.ts';

/** Routes the request as if its decoded path were `out.text`. */
type Lookup<T> = (out: RouteMatch<T>) => ProxyErrorCode | null;

const dotDot = /\/\.\.(?:\/|$)/;

/** Like OwnerRouter.route(). */
export function routeAmbiguousPath<T>(target: string, route: Lookup<T>, out: RouteMatch<T>): ProxyErrorCode | null {
  const lookup = (text: string, into: RouteMatch<T>): ProxyErrorCode | null => {
    into.text = text;
    return route(into);
  };
  const sent = rawPathOf(target);
  const other = new RouteMatch<T>();
  let refusal: ProxyErrorCode | null = null;
  let agreed: string | null = null;
  const path = unambiguousPath(sent, ([text = '', ...readings], form) => {
    refusal = lookup(text, out);
    // Gateway API backends never receive `..`.
    if (out.owner?.content.merged === true && dotDot.test(text)) return false;
    for (const reading of isAsWritten(out, form) ? [] : readings) {
      const code = lookup(reading, other);
      if (!isSameRoute(out, other) || (out.path === null && code !== refusal)) return false;
    }
    if (rewrittenPath(out, form) === null) return false;
    agreed = form;
    return true;
  });
  if (path === null) return refused(out);
  if (path !== agreed) refusal = lookup(decodedPathOf(path), out);
  if (path !== sent) out.target = path + rawQueryOf(target);
  if (out.owner?.content.normalizesPaths !== true) return refusal;
  const normal = normalPath(out.text);
  if (normal === null) return refused(out);
  out.text = normal;
  return refusal;
}

function refused<T>(out: RouteMatch<T>): ProxyErrorCode {
  out.reset(out.owner, out.text);
  return 'BadRequest';
}

/** True if the route itself contains `//` or `;`, as in `/fetch/https://`, and the rest of the path has one reading. */
function isAsWritten<T>({ path }: RouteMatch<T>, form: string): boolean {
  const written = path?.exact === form ? form : (path?.prefix ?? '');
  if (!/;|\/\//.test(written) || !form.startsWith(written)) return false;
  return !hasParentSegment(form) && !isAmbiguous(form.slice(written.length).replace(/^\/?/, '/'));
}

/** Paths with the same text match the same readings, so only a random choice can differ between them. */
function isSameRoute<T>(a: RouteMatch<T>, b: RouteMatch<T>): boolean {
  if (a.path === null || b.path === null) return a.path === b.path;
  const { exact, prefix, regexp, setters } = a.path;
  const isSameText = exact === b.path.exact && prefix === b.path.prefix && regexp?.pattern === b.path.regexp?.pattern;
  if (a.owner !== b.owner || !isSameText) return false;
  // Headers may pass the captures on to the server.
  const names = setters.length === 0 ? [] : (a.captures?.names ?? []);
  return names.every((name) => name === wildcardName || a.captures?.get(name) === b.captures?.get(name));
}
