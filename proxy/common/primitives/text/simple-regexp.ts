// Recognises regular expressions that JavaScript's backtracking engine matches in linear time, such as
// `^/api(/|$)(.*)`. It finds their groups many times faster than re2js. Any doubtful case is left to re2js.

/** Each `?` and `|` at most doubles the number of alternatives to try. */
const maxChoices = 4;

// The syntax on which both engines agree: an atom (character, escape or class) with its operator, or punctuation.
const piece =
  /([\w/~%@=&,:;!#"'<> .-]|\\[dnw./?*+()[\]|$]|\[\^?(?:a-[fz]|A-[FZ]|[01]-9|[\w/.:;?&=<>"'@ ,+])+-?\])([*+?]|\{(?:[1-9]\d*|0(?=,[1-9]))(?:,(?:[1-9]\d*)?)?\}|)|\((?:\?:)?|\)\??|[|$]/y;

/** `pattern` must be valid in RE2. Returns null if it is not simple. */
export function simpleRegexp(pattern: string): RegExp | null {
  const source = pattern.replace(/^\(\?i\)/, '');
  let isAnchored = source.startsWith('^');
  let choices = 0;
  let repetitions = 0;
  /** Where the open groups start. */
  const open: number[] = [];
  piece.lastIndex = isAnchored ? 1 : 0;
  while (piece.lastIndex < source.length) {
    const found = piece.exec(source);
    if (found === null) return null;
    const [text, atom, operator] = found;
    if (text.startsWith('(')) open.push(found.index);
    if (text.startsWith(')')) {
      const group = source.slice(open.pop(), found.index);
      // The engines disagree about optional groups that can be empty.
      if (text === ')?' && !/^\((\?:)?[\w/](?![*?]|\{0)[^|]*$/.test(group)) return null;
    }
    if (text === '|' && open.length === 0) isAnchored = false;
    if (text === '|' || text === ')?' || operator === '?') choices++;
    // `.*` at the end takes the rest of the text, and nothing after it can fail.
    const takesRest = atom === '.' && /^(\)\??)*\$?$/.test(source.slice(piece.lastIndex));
    if ((operator === '*' || operator === '+') && !takesRest) repetitions++;
    if (operator?.includes(',') === true) repetitions++;
  }
  if (choices > maxChoices || repetitions > (isAnchored ? 1 : 0)) return null;
  return new RegExp(source, source === pattern ? 'su' : 'isu');
}

/** The pattern without its variable count. A simple pattern has at most one, which reads each character only once. */
export function withoutVariableCount(pattern: string): string {
  return pattern.replace(/\{\d+,\d*\}/, '');
}

const surrogate = /[\ud800-\udfff]/;

/** V8 misses matches such as `[^/]$` on characters beyond U+FFFF, so texts with those are left to re2js. */
export function isSimpleText(text: string): boolean {
  return !surrogate.test(text);
}
