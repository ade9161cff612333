// The field `path` of a node in a branch. `$1` and `${name}` stand for the groups of the route's `pathRegexp`.

import { PathError } from '#proxy/common/primitives/paths/path-readings.ts';
import { hasParentSegment, prefixEscapeMessage } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { escapeUrl, rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { PipelineRequest } from './filter.ts';
import type { SharedState } from './shared-state.ts';

interface RoutedRequest {
  readonly request: Pick<PipelineRequest, 'target'> | null;
  readonly shared: Pick<SharedState, 'routePath' | 'routedPath'>;
}

/** The returned function changes the active request. It throws PathError if a group would lead to another path. */
export function compileBranchPath(template: string): (ctx: RoutedRequest) => void {
  // The names of groups are at the odd positions.
  const pieces = template
    .split(/\$(\d|\{\w+\})/)
    .map((piece, at) => (at % 2 === 0 ? escapeUrl(piece) : piece.replace(/[{}]/g, '')));
  const hasQuery = template.includes('?');
  return ({
    request,
    shared: {
      routePath: { regexp },
      routedPath,
    },
  }) => {
    if (request === null) return;
    const groups = pieces.length === 1 ? [] : (regexp?.groups(routedPath) ?? []);
    const filled = pieces.map((piece, at) => {
      if (at % 2 === 0) return piece;
      const index = regexp?.groupNames[piece] ?? Number(piece);
      if (!(index in groups)) {
        const reason = `the path ${template} needs the group ${piece}; add it to \`pathRegexp\` of the route`;
        throw new ProxyError('FilterFailed', reason);
      }
      if (groups[index] === '.') throw new PathError(prefixEscapeMessage);
      return encodeURIComponent((groups[index] ?? '').toWellFormed());
    });
    const target = filled.join('');
    if (hasParentSegment(rawPathOf(target))) throw new PathError(prefixEscapeMessage);
    request.target = hasQuery ? target.replace(/\?$/, '') : target + rawQueryOf(request.target);
  };
}
