// Compares decimal numbers as text, because a double only holds about 15 digits. No power of ten is ever computed, so a
// number such as 1e999999999 costs no more than its characters.

/** The number is `sign` × 0.`digits` × 10 ^ `exponent`. */
export interface Decimal {
  readonly sign: -1 | 0 | 1;
  /** Without leading and trailing zeros. */
  readonly digits: string;
  readonly exponent: number;
}

/** Null unless the text is a number in the syntax of JSON. */
export function parseDecimal(text: string): Decimal | null {
  const [, minus, whole, fraction = '', power = '0'] =
    /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:e([-+]?\d+))?$/i.exec(text) ?? [];
  if (whole === undefined) return null;
  const all = whole + fraction;
  const start = all.search(/[1-9]/);
  if (start === -1) return { sign: 0, digits: '', exponent: 0 };
  let end = all.length;
  while (all[end - 1] === '0') end--;
  return { sign: minus === '' ? 1 : -1, digits: all.slice(start, end), exponent: whole.length - start + Number(power) };
}

/** Negative if `a` is less than `b`, 0 if they are equal, and otherwise positive. */
export function compareDecimals(a: Decimal, b: Decimal): number {
  if (a.sign !== b.sign) return a.sign - b.sign;
  if (a.exponent !== b.exponent) return a.sign * (a.exponent - b.exponent);
  return a.digits === b.digits ? 0 : a.digits < b.digits ? -a.sign : a.sign;
}

/** Whether the text is a number that would be printed with another value after it has been read as a double. */
export function isRoundedByDouble(text: string): boolean {
  const [exact, rounded] = [parseDecimal(text), parseDecimal(String(Number(text)))];
  return exact !== null && (rounded === null || compareDecimals(exact, rounded) !== 0);
}
