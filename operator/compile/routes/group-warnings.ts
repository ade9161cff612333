// Warns about a route whose path lacks a group that its pipeline uses. The warning belongs to the route, because other
// routes may suit the pipeline.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { compile, RegexpError } from '#proxy/common/primitives/text/regexp.ts';
import type { HttpServerSpec } from '#operator/resources/http-server/http-server.ts';
import type { Reader } from '../engine/graph.ts';
import type { Place } from '../engine/inputs.ts';
import type { GroupUse } from '../pipelines/used-groups.ts';
import { traitsCell } from './backend-warnings.ts';

/** What a route matches. */
export interface RoutePattern {
  /** `` if the route has no regular expression. */
  readonly regexp: string;
  /** The path of a RadixTree route, whose captures are parameters too. */
  readonly radix?: string;
}

/** One warning at most. `kind` and `name` are those of an object in the namespace of the route. */
export function missingGroups(
  read: Reader,
  { kind, name }: { readonly kind: 'Pipeline' | 'GlobalFilter'; readonly name: string },
  patterns: readonly RoutePattern[],
  { object, path }: Place,
): Diagnostic[] {
  const uses = read.get(traitsCell, `${kind}/${object.namespace}/${name}`).flatMap(({ groups }) => groups);
  const missing = uses.find((use) => patterns.some((pattern) => !hasGroup(pattern, use)));
  if (missing === undefined) return [];
  const { group, written } = missing;
  const example = /^\d+$/.test(group) ? '([^/]+)' : `(?P<${group}>[^/]+)`;
  const message = `${kind} ${object.namespace}/${name} uses \`${written}\`, but the path of this route has no such group; match the path with a regular expression that has one, such as \`${example}\``;
  return [diagnostic('RouteGroupMissing', object, path, message)];
}

function hasGroup({ regexp, radix }: RoutePattern, { group, written }: GroupUse): boolean {
  const isParam = written.startsWith('.');
  if (radix !== undefined)
    return (
      isParam && (group === 'EG_WILDCARD' ? ['*'] : [`{${group}}`, `{${group}:`]).some((text) => radix.includes(text))
    );
  if (regexp === '') return false;
  try {
    const { groupNames, groupCount } = compile(regexp);
    return Object.hasOwn(groupNames, group) || (!isParam && Number(group) <= groupCount);
  } catch (error) {
    // The path of an Ingress is only an expression if annotations say so.
    if (error instanceof RegexpError) return false;
    throw error;
  }
}

/** The most findings for one HTTPServer. Further ones appear once these are fixed. */
const maxFindings = 32;

export function groupWarnings(read: Reader, spec: HttpServerSpec, object: Origin): Diagnostic[] {
  const found: Diagnostic[] = [];
  const global = { kind: 'GlobalFilter', name: spec.globalFilter } as const;
  for (const rule of spec.rules) {
    for (const { refused, backend, path, pathRegexp, index } of rule.paths) {
      if (refused || (backend === '' && global.name === '')) continue;
      const pattern = [spec.routerKind === 'RadixTree' ? { regexp: '', radix: path } : { regexp: pathRegexp }];
      const place = { object, path: `spec.rules[${rule.index}].paths[${index}]` };
      if (backend !== '') found.push(...missingGroups(read, { kind: 'Pipeline', name: backend }, pattern, place));
      if (global.name !== '') found.push(...missingGroups(read, global, pattern, place));
      if (found.length >= maxFindings) return found;
    }
  }
  return found;
}
