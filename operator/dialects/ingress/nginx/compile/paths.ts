// Which requests a path matches in ingress-nginx. As soon as one Ingress of a host uses regular expressions, all paths of the
// host are expressions that ignore case and match from the start, and the one with the longest text wins. On other hosts,
// ImplementationSpecific matches whole segments like Prefix (`SetDefaultNGINXPathType` in ingress-nginx).

import type { PathContent } from '#proxy/common/contract/units/units.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { certainStart } from '#operator/compile/routes/path-texts.ts';
import { restricts, type Route } from '../annotations/route.ts';
import type { Translation } from '../annotations/translate.ts';
import { fromPcre, quoted, regexpProblem } from '../annotations/values.ts';
import type { IngressPath } from '#operator/dialects/ingress/resources/ingress.ts';
import { isRegexp } from './claims.ts';

type Match = Partial<Pick<PathContent, 'path' | 'pathPrefix' | 'pathRegexp' | 'pathLength'>>;

export interface PathReading {
  readonly matches: readonly Match[];
  readonly pattern?: string;
  readonly folder?: string;
  /** Why the matches respond with 503. */
  readonly problem?: string;
}

export function plainMatch({ type, path }: IngressPath): Match {
  return type === 'Exact' ? { path } : { pathPrefix: path };
}

/** Comes after all other paths and default backends. */
export const lastMatch: Match = { pathRegexp: '^', pathLength: 0 };

export function readPath(path: IngressPath, translation: Translation, hostHasRegexps: boolean): PathReading {
  const text = path.path;
  if (hostHasRegexps) return readPattern(path, translation);
  if (!translation.isNginxClass || path.type === 'Exact' || text === '/') return { matches: [plainMatch(path)] };
  return { matches: [plainMatch(path)], ...(text.endsWith('/') && { folder: text.slice(0, -1) }) };
}

function readPattern(path: IngressPath, { route, closed }: Translation): PathReading {
  const { path: pattern, type, specific } = path;
  if (pattern === '/' && type === 'Prefix') return { matches: [plainMatch(path)], pattern };
  const why = regexpProblem(`(?i)^${fromPcre(pattern)}/`) || regexpProblem(pattern);
  if (why === '') {
    const patterns = ranksWithSlash(route, path) ? [pattern, `${pattern}/`] : [pattern];
    return {
      matches: patterns.map((one) => ({ pathRegexp: `(?i)^${fromPcre(one)}`, pathLength: one.length })),
      pattern,
    };
  }
  // Another Ingress must not be able to break a path that was not written as an expression.
  if (!isRegexp(route, path) && specific !== true) return { matches: [plainMatch(path)] };
  const start = certainStart(pattern);
  // A protected path keeps its rank, so that no shorter, less protected path gets its requests.
  const pathLength = closed || route.snippets !== null || restricts(route) ? pattern.length : start.length;
  const problem = `\`path\` is ${quoted(pattern)} and ${why}, so requests below ${quoted(start)} answer 503; write it in RE2 syntax, and give paths that it excludes rules of their own`;
  return { matches: [{ pathRegexp: `(?i)^${quoteRegexp(start)}`, pathLength }], problem };
}

/**
 * On a host whose paths are regular expressions, the longest path wins. This returns whether a prefix such as `/api` also
 * counts as `/api/`, which is one character longer. ingress-nginx only counts the path as written, but that order could
 * give the requests of a protected path to another Ingress.
 */
export function ranksWithSlash(route: Readonly<Route>, path: IngressPath): boolean {
  return path.type === 'Prefix' && path.specific !== true && !path.path.endsWith('/') && !isRegexp(route, path);
}
