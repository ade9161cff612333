// Whether the `urls` of a rate limit can match a path after a rewrite, for the warning in backend-warnings.ts.

import type { PathRewrite } from '#proxy/common/contract/filter-schema.ts';
import type { PathSpec } from '#operator/resources/http-server/http-server.ts';
import { certainStart, mayOverlap, type PathText, plainText, regexpText, textsOf } from './path-texts.ts';

/** Requests that a route passes to a pipeline. */
export type Passed = Pick<PathSpec, 'path' | 'pathPrefix' | 'pathRegexp' | 'rewriteTarget' | 'methods'>;

export function mayMatchAfterRoute(url: PathText, path: Passed, isRadix: boolean): boolean {
  const [replaced, target] = [replacedStart(path, isRadix), targetStart(path, isRadix)];
  const texts = passedOn(path, isRadix);
  return (
    texts.some((passed) => mayOverlap(passed, url)) &&
    !(path.rewriteTarget !== '' && namesReplaced(url, replaced, target))
  );
}

/** Whether `url` can match after a filter's rewrite. Unlike a route, a filter also passes on paths that it does not rewrite. */
export function mayMatchAfterFilter(url: PathText, { prefix, regexp, target }: PathRewrite): boolean {
  const matched = regexp === undefined ? plainText('prefix', prefix ?? '') : regexpText(regexp.replace('(/|$)', ''));
  if (matched.kind !== 'prefix' || wholeMatch.test(target)) return true;
  const start = target.replace(/\$.*/s, '');
  return prefix === '/' ? mayOverlap(plainText('prefix', start), url) : !namesReplaced(url, matched.start, start);
}

/** `$0` in the target of a rewrite, which keeps the text that was matched. */
const wholeMatch = /\$\{?0/;

/** The paths that the pipeline can get from this route. */
function passedOn(path: Passed, isRadix: boolean): PathText[] {
  const { rewriteTarget, pathRegexp, methods } = path;
  if (rewriteTarget === '') {
    // Only CONNECT and `OPTIONS *` have no leading slash.
    const isAny = ({ start }: PathText): boolean => start === '' && !methods.includes('CONNECT');
    return textsOf(path, isRadix).map((text) => (isAny(text) ? plainText('prefix', '/') : text));
  }
  if (!isRadix && pathRegexp === '') return textsOf(path, false).map((text) => ({ ...text, start: rewriteTarget }));
  // The text before the expression's match is preserved.
  const isAnchored = isRadix || (/^(\(\?i\))?\^/.test(pathRegexp) && replacedStart(path, false) !== '/');
  return [plainText('prefix', isAnchored ? targetStart(path, isRadix) : '')];
}

/** The text at the start of the client's path that the rewrite drops. */
function replacedStart({ path, pathPrefix, pathRegexp, rewriteTarget }: Passed, isRadix: boolean): string {
  if (isRadix) return path.replace(/[{*].*/s, '');
  if (pathRegexp === '') return pathPrefix;
  return wholeMatch.test(rewriteTarget) ? '/' : certainStart(pathRegexp.replace(/^(\(\?i\))?\^?/, ''));
}

function targetStart({ pathRegexp, rewriteTarget }: Passed, isRadix: boolean): string {
  if (isRadix) return rewriteTarget.replace(/\{.*/s, '');
  return pathRegexp === '' ? rewriteTarget : rewriteTarget.replace(/\$.*/s, '');
}

/**
 * Whether a limit's URL starts with the text that the rewrite removes. If `/api/` becomes `/`, a limit on `/api/login` only
 * matches requests for `/api/api/login`, so its author must have meant the path before the rewrite.
 */
function namesReplaced({ start }: PathText, replaced: string, target: string): boolean {
  const folder = replaced.replace(/\/?$/, '/');
  const isBelow = (text: string): boolean => `${text}/`.startsWith(folder);
  return folder !== '/' && isBelow(start) && !isBelow(target);
}
