// Formats floating-point numbers like Go's strconv.FormatFloat. JavaScript's functions round halves up and stop at 100
// digits, so everything but the shortest form is computed exactly.

/** 0.d₁d₂d₃… × 10^point; without trailing zeros; `` is 0. */
interface Decimal {
  readonly digits: string;
  readonly point: number;
}

/** No double has more decimal places; all further digits are zeros. */
const maxDigits = 1100;

/** `precision` < 0: the shortest form that reads back as the same number. */
export function formatFloat(value: number, form: 'e' | 'f' | 'g', precision: number): string {
  if (Number.isNaN(value)) return 'NaN';
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  const size = Math.abs(value);
  if (size === Infinity) return sign === '' ? '+Inf' : '-Inf';
  return (
    sign +
    (form === 'g' ? general(size, precision) : form === 'e' ? scientific(size, precision) : plain(size, precision))
  );
}

function general(value: number, precision: number): string {
  const wanted = precision === 0 ? 1 : precision;
  const decimal = precision < 0 ? shortest(value) : significant(value, wanted);
  const { digits, point } = decimal;
  const count = digits.length;
  const limit = precision < 0 ? 6 : wanted > count && count >= point ? count : wanted;
  if (point - 1 < -4 || point - 1 >= limit) return withExponent(decimal, Math.max(count, 1) - 1);
  return withPoint(decimal, Math.max(count - point, 0));
}

function scientific(value: number, precision: number): string {
  if (precision >= 0) return withExponent(significant(value, precision + 1), precision);
  const decimal = shortest(value);
  return withExponent(decimal, Math.max(decimal.digits.length, 1) - 1);
}

function plain(value: number, precision: number): string {
  if (precision >= 0) return withPoint(rounded(value, Math.min(precision, maxDigits)), precision);
  const decimal = shortest(value);
  return withPoint(decimal, Math.max(decimal.digits.length - decimal.point, 0));
}

function withExponent({ digits, point }: Decimal, precision: number): string {
  const exponent = digits === '' ? 0 : point - 1;
  const fraction = precision > 0 ? `.${digits.slice(1, 1 + precision).padEnd(precision, '0')}` : '';
  return `${digits[0] ?? '0'}${fraction}e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
}

function withPoint({ digits, point }: Decimal, precision: number): string {
  const whole = point > 0 ? digits.slice(0, point).padEnd(point, '0') : '0';
  if (precision <= 0) return whole;
  const fraction = point >= 0 ? digits.slice(point) : '0'.repeat(-point) + digits;
  return `${whole}.${fraction.slice(0, precision).padEnd(precision, '0')}`;
}

function shortest(value: number): Decimal {
  if (value === 0) return { digits: '', point: 0 };
  const [digits = '', exponent] = value.toExponential().split('e');
  return { digits: digits.replace('.', ''), point: Number(exponent) + 1 };
}

function significant(value: number, count: number): Decimal {
  if (value === 0) return { digits: '', point: 0 };
  const wanted = Math.min(count, maxDigits);
  let { point } = shortest(value);
  // The shortest form may be rounded up to the next power of ten.
  if (exactly(value, -point) >= 1) point++;
  else if (exactly(value, 1 - point) < 1) point--;
  return rounded(value, wanted - point);
}

/** Integer part of value × 10^shift. */
function exactly(value: number, shift: number): bigint {
  const [top, bottom] = scaled(value, shift);
  return top / bottom;
}

/** Rounds to `places` decimal places, halves to even. */
function rounded(value: number, places: number): Decimal {
  const [top, bottom] = scaled(value, places);
  let whole = top / bottom;
  const twice = (top % bottom) * 2n;
  if (twice > bottom || (twice === bottom && whole % 2n === 1n)) whole++;
  if (whole === 0n) return { digits: '', point: 0 };
  const digits = whole.toString();
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  return { digits: digits.slice(0, end), point: digits.length - places };
}

const view = new DataView(new ArrayBuffer(8));

/** mantissa × 2^shift. */
function partsOf(value: number): { mantissa: bigint; shift: number } {
  view.setFloat64(0, value);
  const bits = view.getBigUint64(0);
  const exponent = Number((bits >> 52n) & 0x7ffn);
  const fraction = bits & 0xfffffffffffffn;
  return { mantissa: exponent === 0 ? fraction : fraction | 0x10000000000000n, shift: Math.max(exponent, 1) - 1075 };
}

/** `%b` of a positive number. */
export function binaryFloat(value: number): string {
  const { mantissa, shift } = partsOf(value);
  return `${mantissa}p${shift < 0 ? '' : '+'}${shift}`;
}

/** value × 10^places as a fraction. */
function scaled(value: number, places: number): [top: bigint, bottom: bigint] {
  const { mantissa, shift } = partsOf(value);
  const top = mantissa * (shift > 0 ? 2n ** BigInt(shift) : 1n) * (places > 0 ? 10n ** BigInt(places) : 1n);
  return [top, (shift < 0 ? 2n ** BigInt(-shift) : 1n) * (places < 0 ? 10n ** BigInt(-places) : 1n)];
}

/** `%x`: 1.5 is `0x1.8p+00`. `precision` counts hexadecimal digits. */
export function hexFloat(value: number, precision: number): string {
  const parts = partsOf(value);
  let { mantissa } = parts;
  let exponent = mantissa === 0n ? 0 : parts.shift + 52;
  while (mantissa !== 0n && mantissa < 1n << 52n) {
    mantissa <<= 1n;
    exponent--;
  }
  if (precision >= 0 && precision < 13) {
    const cut = BigInt(4 * (13 - precision));
    const half = 1n << (cut - 1n);
    const rest = mantissa & ((1n << cut) - 1n);
    mantissa >>= cut;
    if (rest > half || (rest === half && mantissa % 2n === 1n)) mantissa++;
    mantissa <<= cut;
    if (mantissa >= 1n << 53n) {
      mantissa >>= 1n;
      exponent++;
    }
  }
  const digits = (mantissa & 0xfffffffffffffn).toString(16).padStart(13, '0');
  const fraction = precision < 0 ? digits.replace(/0+$/, '') : digits.slice(0, precision).padEnd(precision, '0');
  const power = `${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
  return `0x${mantissa >> 52n}${fraction === '' ? '' : `.${fraction}`}p${power}`;
}
