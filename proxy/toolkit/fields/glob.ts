// Patterns for file names and origins, with the syntax of Go's path.Match: `*` and `?` stop at `/`, `[a-z]` and
// `[^a-z]` match one character, and `\` escapes the next character. Matching time is at most the length of the text
// times the length of the pattern.

type Part =
  | '*'
  | '?'
  | { readonly text: string }
  | { readonly set: readonly (readonly [from: string, to: string])[]; readonly not: boolean };

export type Glob = (text: string) => boolean;

/** Compiles a glob pattern. Null when a bracket is not closed or a range is not complete. */
export function compileGlob(pattern: string): Glob | null {
  const parts = partsOf(Array.from(pattern));
  return parts === null ? null : (text) => matches(parts, Array.from(text));
}

function partsOf(pattern: readonly string[]): readonly Part[] | null {
  const parts: Part[] = [];
  for (let i = 0; i < pattern.length; i++) {
    const c = pattern[i] as string;
    if (c === '*' || c === '?') {
      // Consecutive stars are equivalent to one.
      if (c === '?' || parts.at(-1) !== '*') parts.push(c);
    } else if (c === '[') {
      const end = pattern.indexOf(']', i + (pattern[i + 1] === '^' ? 3 : 2));
      const set = end === -1 ? null : setOf(pattern.slice(i + 1, end));
      if (set === null) return null;
      parts.push(set);
      i = end;
    } else {
      const text = c === '\\' ? pattern[++i] : c;
      if (text === undefined) return null;
      parts.push({ text });
    }
  }
  return parts;
}

function setOf(inside: readonly string[]): Part | null {
  const not = inside[0] === '^';
  const set: [string, string][] = [];
  for (let i = not ? 1 : 0; i < inside.length; i++) {
    const from = inside[i] as string;
    const isRange = inside[i + 1] === '-';
    const to = isRange ? inside[i + 2] : from;
    if (to === undefined) return null;
    set.push([from, to]);
    if (isRange) i += 2;
  }
  return { set, not };
}

/** Backtracks to the last star only: its match may grow, while the matches of earlier stars are final. */
function matches(parts: readonly Part[], text: readonly string[]): boolean {
  let part = 0;
  let at = 0;
  let star = -1;
  let taken = 0;
  while (at < text.length) {
    const wanted = parts[part];
    if (wanted === '*') {
      star = part++;
      taken = at;
    } else if (wanted !== undefined && takes(wanted, text[at] as string)) {
      part++;
      at++;
    } else if (star !== -1 && text[taken] !== '/') {
      part = star + 1;
      at = ++taken;
    } else {
      return false;
    }
  }
  while (parts[part] === '*') part++;
  return part === parts.length;
}

function takes(part: Exclude<Part, '*'>, c: string): boolean {
  if (part === '?') return c !== '/';
  if ('text' in part) return part.text === c;
  return c !== '/' && part.set.some(([from, to]) => from <= c && c <= to) !== part.not;
}
