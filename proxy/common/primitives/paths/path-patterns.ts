// Recognises the patterns of other routers in a path that is compared as plain text, and translates them for messages.

import { compile, RegexpError } from '../text/regexp.ts';

/** Must not match valid URLs (`/Items(1)`, `/$metadata`, `/a+b`): only invalid characters and operators count. */
const operators = /[|^{}\\]|\[[^[\]]+\]|\.[*+]|\(\?|[)/]\?|\)[*+]|.\$$/;
/** `/users/{id}`, `/users/{id:[0-9]+}`, `/users/:id` and `/users/<id>`. */
const parameters = /\{([a-z_]\w*)(?::([^{}]+))?\}|(?<=\/)(?::([a-z_]\w*)|<(\w+)>)(?=\/|$)/gi;
/** A glob, a query, or a list of paths. */
const others = /(?<!\w)\*|\*(?!\w)|\?\w+=|, ?\//;

/** Messages suggest no replacement for a longer text. */
export const maxShownLength = 80;

export function hasOperators(path: string): boolean {
  return operators.test(path);
}

export function isPathPattern(path: string): boolean {
  return operators.test(path) || others.test(path) || path.search(parameters) !== -1;
}

/** `/api/` for `/api/*` and `/api/**`. Null if no prefix matches the same paths. */
export function prefixBeforeStar(path: string): string | null {
  if (path.length > maxShownLength || operators.test(path) || !path.endsWith('*')) return null;
  const start = path.replace(/\*+$/, '');
  return isPathPattern(start) ? null : start.replace(/^\/?/, '/');
}

/** An anchored expression with a named group for each parameter. Null if there is no valid one. */
export function expressionOf(text: string, isWhole: boolean): string | null {
  if (text.length > maxShownLength) return null;
  const bare = text.replace(/^(?:~\*? ?)?\^?|\$$/g, '');
  const isGlob = !operators.test(bare.replaceAll(/\{\w+\}/g, ''));
  const pattern = (isGlob ? bare.replaceAll(/\*+|[.$]/g, fromGlob) : bare).replaceAll(
    parameters,
    (_all, ...[braced, own, colon, angled]: (string | undefined)[]) =>
      `(?P<${braced ?? colon ?? angled}>${own ?? '[^/]+'})`,
  );
  const expression = `^${pattern}${isWhole || text.endsWith('$') ? '$' : ''}`;
  try {
    compile(expression);
    return expression;
  } catch (error) {
    if (error instanceof RegexpError) return null;
    throw error;
  }
}

function fromGlob(part: string): string {
  if (part === '*') return '[^/]*';
  return part.startsWith('*') ? '.*' : `\\${part}`;
}
