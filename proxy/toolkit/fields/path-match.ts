// Path matching for filters and pools, such that no alternative spelling of a path bypasses them
// (common/primitives/paths/path-readings.ts).

import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import {
  aboveRootMessage,
  PathError,
  plainPathOf,
  unambiguousPath,
} from '#proxy/common/primitives/paths/path-readings.ts';
import { hasParentSegment, prefixEscapeMessage } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';

/** Receives a decoded path, possibly several times. Its results are compared with `===`. */
type Decide<T> = (path: string, request: PipelineRequest) => T;

/** The result of `decide` for the path, after settlePath(). */
export function matchPath<T>(ctx: RequestContext, request: PipelineRequest, decide: Decide<T>): T {
  const plain = plainPathOf(request.target);
  if (plain !== null) return decide(plain, request);
  settlePath(ctx, request, decide);
  return decide(decodedPathOf(request.target), request);
}

/** If `decide` depends on how the path is interpreted, rewrites the path so that it does not. Throws PathError. */
export function settlePath(ctx: RequestContext, request: PipelineRequest, decide: Decide<unknown>): void {
  const { target } = request;
  if (ctx.matchesAsSent || plainPathOf(target) !== null) return;
  const path = unambiguousPath(rawPathOf(target), ([text = '', ...readings]) => {
    const decision = decide(text, request);
    return readings.every((reading) => decide(reading, request) === decision);
  });
  if (path === null) throw new PathError(aboveRootMessage);
  request.target = path + rawQueryOf(target);
}

/** Throws PathError if `template` has printed a path with `..`, which can then only come from its data. */
export function checkPrintedPath(ctx: RequestContext, template: string, path: string): void {
  if (hasParentSegment(path) && !ctx.matchesAsSent && !template.includes('/..'))
    throw new PathError(prefixEscapeMessage);
}
