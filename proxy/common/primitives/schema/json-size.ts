// Estimates the memory that parsing a JSON text takes, without building anything. It depends on the number of values and not
// on the length: `{},` has three bytes and takes a hundred. The text need not be valid.

/** Estimated bytes for each kind of JSON element, including the parser's temporary memory. */
const sizes = { slot: 8, container: 96, string: 24, member: 24, number: 104 };

/** Numbers of up to this many characters are shared, not built. */
export const shortNumber = 2;

/** `onNumber` gets the position of each run of characters that looks like a number. Throws RangeError beyond `maxDepth`. */
export function jsonSize(text: string, onNumber?: (start: number, end: number) => void, maxDepth = Infinity): number {
  let size = text.length;
  let depth = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x22) {
      at = endOfString(text, at) - 1;
      size += sizes.string;
    } else if (code === 0x2c) size += sizes.slot;
    else if (code === 0x3a) size += sizes.member;
    else if (code === 0x5b || code === 0x7b) {
      if (++depth > maxDepth) throw new RangeError(`JSON is nested more than ${maxDepth} levels deep`);
      size += sizes.container;
    } else if (code === 0x5d || code === 0x7d) depth--;
    else if (code === 0x2d || isDigit(code)) {
      const start = at;
      while (isInNumber(text.charCodeAt(at + 1))) at++;
      if (at - start >= shortNumber || code === 0x2d) size += sizes.number;
      onNumber?.(start, at + 1);
    }
  }
  return size;
}

/** Returns the index after the closing quote of the string that begins at `start`. */
export function endOfString(text: string, start: number): number {
  for (let quote = text.indexOf('"', start + 1); quote !== -1; quote = text.indexOf('"', quote + 1)) {
    let before = quote - 1;
    while (text.charCodeAt(before) === 0x5c) before--;
    // An odd number of backslashes escapes the quote.
    if ((quote - before) % 2 === 1) return quote + 1;
  }
  return text.length + 1;
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

/** A digit, a sign, a point or an `e`. */
function isInNumber(code: number): boolean {
  return isDigit(code) || code === 0x2b || code === 0x2d || code === 0x2e || (code | 0x20) === 0x65;
}
