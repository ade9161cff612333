// Parses JSON without rounding its numbers. A reviver could read their digits, but makes parsing ten times slower. Instead,
// each number that a double might not print as written is replaced in the text by a marker, and put back afterwards.

import { jsonSize } from './schema/json-size.ts';

/** Node has rawJSON() and isRawJSON(), but TypeScript's library does not declare them. */
const json = JSON as JSON & { rawJSON(text: string): unknown; isRawJSON(value: unknown): boolean };

/** How deeply lists and objects may be nested in a value that is walked or printed by recursion. */
export const maxJsonDepth = 1000;

export interface NumberReading {
  /** The value of a number that a double might not print as written. */
  readonly fromDigits: (digits: string) => unknown;
  /** The value of any other number. By default, the double. */
  readonly fromDouble?: (value: number) => unknown;
  /** Gets the estimated memory of the result before it is built, and may throw. */
  readonly onSize?: ((bytes: number) => void) | undefined;
  readonly maxDepth?: number;
}

/** Numbers that stay in the text have at most 15 digits, so they are smaller. */
const firstMarker = 1e15;
const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/** Throws SyntaxError, or RangeError if the text is nested too deeply. */
export function parseWithDigits(text: string, reading: NumberReading): unknown {
  const { fromDigits, fromDouble, onSize, maxDepth = Infinity } = reading;
  const bounds: number[] = [];
  const size = jsonSize(
    text,
    (start, end) => {
      if (!printsAsWritten(text, start, end)) bounds.push(start, end);
    },
    maxDepth,
  );
  onSize?.(size);
  const written: unknown[] = [];
  let marked = '';
  for (let i = 0; i < bounds.length; i += 2) {
    const digits = text.slice(bounds[i], bounds[i + 1]);
    if (!jsonNumber.test(digits)) throw new SyntaxError('invalid number in JSON');
    marked += text.slice(bounds[i - 1] ?? 0, bounds[i]) + String(firstMarker + written.length);
    written.push(fromDigits(digits));
  }
  const root: unknown[] = [JSON.parse(marked + text.slice(bounds.at(-1) ?? 0))];
  if (written.length > 0 || fromDouble !== undefined) {
    replaceNumbers(root, (value) =>
      value >= firstMarker ? written[value - firstMarker] : (fromDouble?.(value) ?? value),
    );
  }
  return root[0];
}

/** True for up to 15 characters without an exponent or a trailing zero in the fraction. Some others would qualify too. */
function printsAsWritten(text: string, start: number, end: number): boolean {
  if (end - start > 15) return false;
  const first = text.charCodeAt(start) === 0x2d ? start + 1 : start;
  let hasPoint = false;
  for (let at = first; at < end; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x2e) hasPoint = true;
    else if (code < 0x30 || code > 0x39) return false;
  }
  // A double prints 0.0000001 with an exponent, and -0 as 0.
  if (hasPoint) return text.charCodeAt(end - 1) !== 0x30 && !text.startsWith('0.000000', first);
  return first === start || text.charCodeAt(first) !== 0x30;
}

/** Iterative, because the sender controls the nesting depth. */
function replaceNumbers(root: unknown[], replacement: (value: number) => unknown): void {
  const open: object[] = [root];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (Array.isArray(next)) {
      for (let i = 0; i < next.length; i++) {
        const value: unknown = next[i];
        if (typeof value === 'number') next[i] = replacement(value);
        else if (typeof value === 'object' && value !== null) open.push(value);
      }
      continue;
    }
    // JSON.parse() made this object. Its keys exist already, so `__proto__` is an ordinary key here.
    const members = next as Record<string, unknown>;
    for (const key in members) {
      const value = members[key];
      if (typeof value === 'number') members[key] = replacement(value);
      else if (typeof value === 'object' && value !== null) open.push(value);
    }
  }
}

/**
 * For JSON that will be written again. A number that a double would change becomes an opaque object, which
 * JSON.stringify() prints with the original digits. Throws like parseWithDigits().
 */
export function parseExactly(text: string, onSize?: NumberReading['onSize']): unknown {
  return parseWithDigits(text, { fromDigits: printedAs, onSize, maxDepth: maxJsonDepth });
}

/** A value that JSON.stringify() prints as these digits. Throws SyntaxError unless they are valid JSON. */
export function printedAs(digits: string): unknown {
  return String(Number(digits)) === digits ? Number(digits) : json.rawJSON(digits);
}

/** Like parseExactly(), but only for integers above 2^53. Other numbers are normalised, so `1.0` is written as `1`. */
export function parseWithLongIntegers(text: string): unknown {
  const fromDigits = (digits: string): unknown =>
    /^-?\d+$/.test(digits) && !Number.isSafeInteger(Number(digits)) ? json.rawJSON(digits) : Number(digits);
  return parseWithDigits(text, { fromDigits, maxDepth: maxJsonDepth });
}

export function isExactNumber(value: unknown): boolean {
  return json.isRawJSON(value);
}
