// The variables of a request with the URL that the client asked for. Authentication servers build their redirects from it.

import { settledPath } from '#proxy/primitives/path-readings.ts';
import { rawPathOf, rawQueryOf } from '#proxy/primitives/request-path.ts';
import type { Variables } from '#proxy/variables/variables.ts';

/** What gives a path several readings. */
const ambiguities = [/\/(?:\.|%2e){1,2}(?:\/|$)/i, /\/\//, /\\/, /;/, /%2f|%5c/i];

/** Undoes rewrites, but not normalisation: a server must not admit `/open/../admin` when the backend gets `/admin`. */
export function clientView(variables: Variables): Variables {
  const { sentTarget, sentAuthority } = variables.ctx;
  if (sentTarget === variables.target && sentAuthority === variables.authority) return variables;
  const current = rawPathOf(variables.target);
  const path = settledPath(rawPathOf(sentTarget), (_, form) =>
    ambiguities.every((ambiguity) => !ambiguity.test(form) || ambiguity.test(current)),
  );
  return variables.withUrl(sentAuthority, path === null ? variables.target : path + rawQueryOf(sentTarget));
}
