// The variables of a request, with the URL that the client requested. Authentication servers build their redirects from
// it.

import { PathError, settledPath } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';

/** Patterns that make a path ambiguous. */
const ambiguities = [/\/(?:\.|%2e){1,2}(?:\/|$)/i, /\/\//, /\\/, /;/, /%2f|%5c/i];

/** Dot segments and backslashes. When a server normalises them, the segments after them change position. */
const shifts = /(?:\/|%2f)(?:\.|%2e){1,2}(?=$|[/\\;]|%2f|%5c)|\\|%5c/gi;

/**
 * Undoes rewrites, but not normalisation: a server must not admit `/open/../admin` when the backend gets `/admin`. Throws
 * PathError if no URL describes what the backend gets.
 */
export function clientView(variables: Variables): Variables {
  const { sentTarget, sentAuthority, settledTarget } = variables.ctx;
  if (sentTarget === variables.target && sentAuthority === variables.authority) return variables;
  const routed = rawPathOf(settledTarget ?? sentTarget);
  const current = rawPathOf(variables.target);
  const path = settledPath(routed, (_, form) =>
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
