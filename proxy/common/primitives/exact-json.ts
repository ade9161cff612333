// Parses JSON that will be written again, without rounding its numbers. A number that a double would change becomes an
// opaque object, which JSON.stringify() prints with the original digits.

/** Node has rawJSON() and isRawJSON(), but TypeScript's library does not declare them. */
const json = JSON as JSON & { rawJSON(text: string): unknown; isRawJSON(value: unknown): boolean };

/** Throws SyntaxError, or RangeError if the text is nested too deeply. */
export function parseExactly(text: string): unknown {
  return JSON.parse(text, (_, value: unknown, { source = '' } = {}) =>
    typeof value === 'number' && String(value) !== source ? json.rawJSON(source) : value,
  );
}

/** Like parseExactly(), but only for integers above 2^53. Other numbers are normalised, so `1.0` is written as `1`. */
export function parseWithLongIntegers(text: string): unknown {
  return JSON.parse(text, (_, value: unknown, { source = '' } = {}) =>
    /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? json.rawJSON(source) : value,
  );
}

export function isExactNumber(value: unknown): boolean {
  return json.isRawJSON(value);
}
