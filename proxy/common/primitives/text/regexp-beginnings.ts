// Lists the literal texts with which the matches of a regular expression begin, by writing out its alternatives.

/** These stand for `^`, for `$`, and for a rest that is not literal. */
export const marks = { start: '\u0002', end: '\u0003', rest: '\u001A' } as const;

/** Beyond this many texts, the rest of the expression is not written out. */
const maxTexts = 4096;

const tokenPattern =
  /\\.|\[\^?\]?(?:\\.|\[:\w+:\]|[^\]])*\]|\(\?[a-z-]*\)|\((?:\?(?:P?<\w+>|[a-z-]*:))?|(?:[*+?]|\{\d+,?\d*\})\??|./gis;

/** `pattern` must be valid. `^a(b|c)/.*` gives `^ab/…` and `^ac/…`, written with `marks`. Flags are ignored. */
export function beginningsOf(pattern: string): string[] {
  // Quoted text may contain anything, including brackets.
  if (pattern.includes('\\Q')) return [marks.rest];
  const tokens = (pattern.match(tokenPattern) ?? []).filter((token) => !/^\(\?[a-z-]*\)$/i.test(token));
  return alternatives(tokens.toReversed());
}

/** Takes tokens from the end of the list, up to the closing bracket of the current group. */
function alternatives(tokens: string[]): string[] {
  const finished: string[] = [];
  let current = [''];
  for (let token = tokens.pop(); token !== undefined && token !== ')'; token = tokens.pop()) {
    if (token === '|') {
      finished.push(...current);
      current = [''];
      continue;
    }
    const once = token.startsWith('(') ? alternatives(tokens) : textsOf(token);
    const repeated = /^(?:[*+?]|\{\d)/.test(tokens.at(-1) ?? '') ? tokens.pop() : undefined;
    current = joined(current, repeated === undefined ? once : repetitions(once, repeated));
  }
  const all = [...finished, ...current];
  return all.length > maxTexts ? [marks.rest] : all;
}

function repetitions(once: readonly string[], operator: string): string[] {
  if (operator.startsWith('?')) return ['', ...once];
  if (operator.startsWith('{')) return [marks.rest];
  return [...(operator.startsWith('*') ? [''] : []), ...joined(once, [marks.rest])];
}

function textsOf(token: string): string[] {
  if (token === '^' || token === '\\A') return [marks.start];
  if (token === '$' || token === '\\z') return [marks.end];
  if (/^\[-?[\w/@:.]+-?\]$/.test(token)) return token.slice(1, -1).split('');
  return /^(?:[^.]|\\\W)$/s.test(token) ? [token.slice(-1)] : [marks.rest];
}

function joined(heads: readonly string[], tails: readonly string[]): string[] {
  const kept = heads.length * tails.length > maxTexts ? [marks.rest] : tails;
  return heads.flatMap((head) => (head.endsWith(marks.rest) ? head : kept.map((tail) => head + tail)));
}
