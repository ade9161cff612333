// The paths of an HTTPServer that send each operation of an OpenAPI document to the pipeline that has its authentication.

import { regexpBounds } from '#operator/resources/validation/regexp-bounds.ts';
import { compareRanks, type OperationRules, ranksOf, templateParts } from '#proxy/common/contract/api-rules.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';

export interface Route {
  /** Empty for all methods. */
  readonly method: string;
  readonly template: string;
  readonly multiSegment: OperationRules['multiSegment'];
  readonly backend: string;
}

interface RankedRoute extends Route {
  readonly segments: readonly string[];
  readonly ranks: readonly number[];
}

type PathEntry = { path?: string; pathRegexp?: string; methods?: readonly string[]; backend: string };

/** A joined regular expression of this length still fits into `pathRegexp`, and stays readable. */
const maxJoinedLength = 500;

/** The route for an entry of `passPaths`. */
export function passRoute(path: string, backend: string): Route {
  const multiSegment = path.endsWith('*') ? { name: 'rest', pattern: '.*' } : undefined;
  return { method: '', template: path.replace(/\*$/, '{rest}'), multiSegment, backend };
}

/**
 * The largest pipeline is the catch-all. Its operations only get routes where another pipeline's route would match
 * them.
 */
export function pathsOf(routes: readonly Route[], catchAll: string): Mapping[] {
  const ranked = routes.map((route) => ({
    ...route,
    segments: route.template.split('/'),
    ranks: ranksOf(route.template, route.multiSegment?.name),
  }));
  const others = ranked.filter(({ backend }) => backend !== catchAll);
  const needed = ranked
    .filter((route) => route.backend !== catchAll || others.some((other) => mayOverlap(route, other)))
    .toSorted(byPrecedence);
  const listed = Map.groupBy(needed, (route) => `${route.backend} ${route.method === ''} ${patternOf(route)}`);
  const paths = [...listed.values()].flatMap(([first, ...rest]): PathEntry[] => {
    if (first === undefined) return [];
    const methods = new Set([first, ...rest].flatMap(({ method }) => (method === 'GET' ? [method, 'HEAD'] : [method])));
    return [
      {
        ...(first.template.includes('{') ? { pathRegexp: `^${patternOf(first)}$` } : { path: first.template }),
        ...(first.method !== '' && { methods: [...methods] }),
        backend: first.backend,
      },
    ];
  });
  const hasTooMany = paths.filter(({ pathRegexp }) => pathRegexp !== undefined).length > regexpBounds.count;
  return [...(hasTooMany ? withJoinedPatterns(paths) : paths), { pathPrefix: '/', backend: catchAll }];
}

function patternOf({ template, multiSegment }: Route): string {
  const wide = multiSegment?.pattern === undefined ? '.+' : `(?:${multiSegment.pattern})`;
  return templateParts(template)
    .map((part, at) => (at % 2 === 0 ? quoteRegexp(part) : part === multiSegment?.name ? wide : '[^/]+'))
    .join('');
}

function mayOverlap(a: RankedRoute, b: RankedRoute): boolean {
  if (b.method !== '' && a.method.replace('HEAD', 'GET') !== b.method.replace('HEAD', 'GET')) return false;
  const isWide = (a.multiSegment ?? b.multiSegment) !== undefined;
  if (!isWide && a.segments.length !== b.segments.length) return false;
  for (const [at, segment] of a.segments.entries()) {
    const hasParameter = `${segment}${b.segments[at]}`.includes('{');
    if (hasParameter && isWide) return true;
    if (!hasParameter && segment !== b.segments[at]) return false;
  }
  return true;
}

/** Sorts routes in the order in which OpenAPIValidator matches: fixed segments before parameters, and `passPaths` last. */
function byPrecedence(a: RankedRoute, b: RankedRoute): number {
  return (
    Number(a.method === '') - Number(b.method === '') ||
    compareRanks(a.ranks, b.ranks) ||
    Number(b.method === 'HEAD') - Number(a.method === 'HEAD')
  );
}

/**
 * Joins the regular expressions of adjacent paths that have the same methods and pipeline, because the number of regular
 * expressions in an object is limited.
 */
function withJoinedPatterns(paths: readonly PathEntry[]): PathEntry[] {
  const joined: PathEntry[] = [];
  for (const entry of paths) {
    const last = joined.at(-1);
    const both = `${last?.pathRegexp}|${entry.pathRegexp}`;
    const isAlike = last?.backend === entry.backend && last.methods?.join() === entry.methods?.join();
    if (isAlike && last.pathRegexp !== undefined && entry.pathRegexp !== undefined && both.length <= maxJoinedLength)
      last.pathRegexp = both;
    else joined.push({ ...entry });
  }
  return joined;
}
