// Follows the path of a request through the rewrites that the configuration spells out, for the access log and the
// console. Templates, modules and steps do not report their changes, because they may put a secret into the path.

import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { normalPath } from '#proxy/common/primitives/paths/normal-path.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { SharedState } from './shared-state.ts';

/** `before` and `after` are targets. The rewrite is ignored if `before` is the result of an unreported change. */
export function recordRewrite(shared: SharedState, before: string, after: string): void {
  const sent = rawPathOf(shared.loggedTarget);
  if (!isSamePath(shared.rewrittenPath || sent, rawPathOf(before))) return;
  const path = rawPathOf(after);
  shared.rewrittenPath = path === sent ? '' : path;
}

/** Routers and filters may normalise a path without reporting it. */
function isSamePath(known: string, path: string): boolean {
  return known === path || (normalPath(decodedPathOf(known)) ?? known) === normalPath(decodedPathOf(path));
}
