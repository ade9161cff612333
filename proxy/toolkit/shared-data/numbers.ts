// Numbers in shared data are decimal text. Integers have 64 bits and wrap around. Other text counts as 0.

const integer = /^[+-]?\d{1,20}$/;
const decimal = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const maxNumberLength = 64;

export function integerOf(text: string): bigint {
  return integer.test(text) ? BigInt.asIntN(64, BigInt(text)) : 0n;
}

export function floatOf(text: string): number {
  const value = text.length <= maxNumberLength && decimal.test(text) ? Number(text) : 0;
  return Number.isFinite(value) ? value : 0;
}

export function integerText(value: bigint): string {
  return BigInt.asIntN(64, value).toString();
}

/** Large values get an exponent, so that they are not mistaken for integers, which wrap around. */
export function floatText(value: number): string {
  return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value);
}

/** Exact, unless an operand has a fraction or an exponent. */
export function sum(a: string, b: string, sign: 1 | -1 = 1): string {
  const isFloat = (text: string): boolean => !integer.test(text) && floatOf(text) !== 0;
  if (isFloat(a) || isFloat(b)) return floatText(floatOf(a) + sign * floatOf(b));
  return integerText(integerOf(a) + BigInt(sign) * integerOf(b));
}
