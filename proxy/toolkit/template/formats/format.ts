// Go's fmt package: how values are printed, and the verbs of `printf`. A value that does not fit its verb is not an error;
// the output shows it, as in `%!d(string=x)`.

import { bytesOfText, textOfBytes } from '../bytes.ts';
import { Fault } from '../errors.ts';
import { binaryFloat, formatFloat, hexFloat } from './floats.ts';
import { maxDepth, maxText, spend, spendText } from '../limits.ts';
import { canBackquote, quote, quoteCharacter } from './quote.ts';
import { GoObject, Int, JsonNumber, integerOf, sortedEntries, typeOf } from '../values.ts';
import { goSyntax } from '../syntax.ts';

let missingValues = 0;

/** How often `<no value>` has been printed in this thread, by actions and by functions such as `urlquery`. */
export function missingValuesPrinted(): number {
  return missingValues;
}

/** What a template prints for an action. */
export function printed(value: unknown): string {
  if (typeof value === 'string') return value;
  if (value !== undefined && value !== null) return sprint(value);
  missingValues++;
  return '<no value>';
}

/** `%v`. */
export function sprint(value: unknown): string {
  return new Printer(plainFlags).print(value, 'v', 0);
}

/** Like fmt.Sprint: adds a space between two values if neither is a string. */
export function sprintAll(values: readonly unknown[]): string {
  let text = '';
  let wasText = true;
  for (const value of values) {
    const isText = typeof value === 'string' || value instanceof JsonNumber;
    text += (isText || wasText ? '' : ' ') + sprint(value);
    wasText = isText;
  }
  return text;
}

export interface Flags {
  readonly plus: boolean;
  readonly minus: boolean;
  readonly sharp: boolean;
  readonly space: boolean;
  readonly zero: boolean;
  /** -1 = none. */
  readonly width: number;
  readonly precision: number;
}

const plainFlags: Flags = {
  plus: false,
  minus: false,
  sharp: false,
  space: false,
  zero: false,
  width: -1,
  precision: -1,
};

function formatted(value: unknown, verb: string, flags: Flags): string {
  return new Printer(flags).print(value, verb, 0);
}

class Printer {
  private readonly flags: Flags;

  constructor(flags: Flags) {
    this.flags = flags;
  }

  print(value: unknown, verb: string, depth: number): string {
    spend(1);
    if (verb === 'T' && depth === 0) return value === null ? this.pad('<nil>') : this.text(typeOf(value));
    switch (typeof value) {
      case 'string':
        return this.string(value, verb, value);
      case 'boolean':
        return verb === 't' || verb === 'v' ? this.pad(String(value)) : this.bad(value, verb);
      case 'bigint':
        return this.integer(value, verb, value);
      case 'number':
        return this.float(value, verb);
      case 'object':
        if (value !== null) return this.object(value, verb, depth);
        break;
      case 'undefined':
      case 'function':
      case 'symbol':
    }
    if (depth > 0) return '<nil>';
    return verb === 'v' ? this.pad('<nil>') : `%!${verb}(<nil>)`;
  }

  private object(value: object, verb: string, depth: number): string {
    if (value instanceof Int) return this.integer(value.value, verb, value);
    if (value instanceof JsonNumber) return this.string(value.text, verb, value);
    if (value instanceof GoObject) return this.string(value.toString(), verb, value);
    if (depth >= maxDepth) throw new Fault(`maps and lists are nested more than ${maxDepth} levels deep`);
    if (value instanceof Uint8Array) return this.bytes(value, verb);
    if (Array.isArray(value)) return this.join('[', value, (item) => this.print(item, verb, depth + 1));
    const entries = sortedEntries(value);
    return this.join('map[', entries, ([key, member]) => {
      return `${this.print(key, verb, depth + 1)}:${this.print(member, verb, depth + 1)}`;
    });
  }

  private join<T>(open: string, items: readonly T[], print: (item: T) => string): string {
    let text = open;
    for (const [i, item] of items.entries()) {
      text += (i > 0 ? ' ' : '') + print(item);
      if (text.length > maxText) spendText(text.length);
    }
    return `${text}]`;
  }

  private bad(value: unknown, verb: string): string {
    return `%!${verb}(${typeOf(value)}=${new Printer({ ...this.flags }).print(value, 'v', 0)})`;
  }

  private string(text: string, verb: string, value: unknown): string {
    switch (verb) {
      case 'v':
      case 's':
        return this.text(text);
      case 'q': {
        const cut = this.cut(text);
        if (this.flags.sharp && canBackquote(cut)) return this.pad(`\`${cut}\``);
        return this.pad(quote(cut, this.flags.plus));
      }
      case 'x':
      case 'X':
        return this.hex(bytesOfText(text), verb);
      default:
        return this.bad(value, verb);
    }
  }

  private bytes(value: Uint8Array, verb: string): string {
    if (verb === 's' || verb === 'q') return this.string(textOfBytes(value), verb, value);
    if (verb === 'x' || verb === 'X') return this.hex(value, verb);
    const itemVerb = verb === 'v' ? 'd' : verb;
    spend(value.length);
    return this.join('[', [...value], (item) => this.integer(BigInt(item), itemVerb, new Int('uint8', BigInt(item))));
  }

  private hex(bytes: Uint8Array, verb: string): string {
    const { sharp, space, precision } = this.flags;
    const kept = precision >= 0 ? bytes.subarray(0, precision) : bytes;
    if (kept.length === 0) return this.pad('');
    const prefix = sharp ? `0${verb}` : '';
    const digits = Buffer.from(kept).toString('hex');
    const cased = verb === 'X' ? digits.toUpperCase() : digits;
    const text = space ? cased.replace(/..(?!$)/g, `$& ${prefix}`) : cased;
    return this.pad(prefix + text);
  }

  private text(text: string): string {
    return this.pad(this.cut(text));
  }

  /** Truncates to `precision` characters. */
  private cut(text: string): string {
    const { precision } = this.flags;
    if (precision < 0 || text.length <= precision) return text;
    let end = 0;
    for (let count = 0; count < precision && end < text.length; count++) {
      end += (text.codePointAt(end) ?? 0) > 0xffff ? 2 : 1;
    }
    return text.slice(0, end);
  }

  private pad(text: string, fill = this.flags.zero && !this.flags.minus ? '0' : ' '): string {
    const { width, minus } = this.flags;
    if (width <= 0) return text;
    const missing = width - lengthInCharacters(text);
    if (missing <= 0) return text;
    spendText(missing);
    return minus ? text + ' '.repeat(missing) : fill.repeat(missing) + text;
  }

  private integer(number: bigint, verb: string, value: unknown): string {
    switch (verb) {
      case 'v':
      case 'd':
        return this.digits(number, 10, verb);
      case 'b':
        return this.digits(number, 2, verb);
      case 'o':
      case 'O':
        return this.digits(number, 8, verb);
      case 'x':
      case 'X':
        return this.digits(number, 16, verb);
      case 'c':
        return this.pad(number >= 0n && number <= 0x10ffffn ? String.fromCodePoint(Number(number)) : '\ufffd');
      case 'q':
        return this.pad(quoteCharacter(number >= 0n && number <= 0x10ffffn ? Number(number) : -1, this.flags.plus));
      case 'U':
        return this.unicode(BigInt.asUintN(64, number));
      default:
        return this.bad(value, verb);
    }
  }

  private digits(number: bigint, base: number, verb: string): string {
    const { plus, minus, space, sharp, zero, width, precision } = this.flags;
    if (precision === 0 && number === 0n) return this.pad('', ' ');
    const sign = number < 0n ? '-' : plus ? '+' : space ? ' ' : '';
    let digits = (number < 0n ? -number : number).toString(base);
    if (verb === 'X') digits = digits.toUpperCase();
    const least = precision >= 0 ? precision : zero && !minus && width > 0 ? width - sign.length : 0;
    spendText(least);
    digits = digits.padStart(least, '0');
    if (sharp && base === 2) digits = `0b${digits}`;
    if (sharp && base === 8 && !digits.startsWith('0')) digits = `0${digits}`;
    if (sharp && base === 16) digits = `0${verb}${digits}`;
    if (verb === 'O') digits = `0o${digits}`;
    return this.pad(sign + digits, ' ');
  }

  private unicode(code: bigint): string {
    const digits = code.toString(16).toUpperCase().padStart(Math.max(4, this.flags.precision), '0');
    const character = this.flags.sharp && code <= 0x10ffffn ? quoteCharacter(Number(code)) : '';
    const isShown = character !== '' && !character.startsWith("'\\");
    return this.pad(`U+${digits}${isShown ? ` '${String.fromCodePoint(Number(code))}'` : ''}`, ' ');
  }

  private float(value: number, verb: string): string {
    const { plus, minus, space, sharp, zero, width, precision } = this.flags;
    const form = floatForms[verb];
    if (form === undefined) return this.bad(value, verb);
    const given = precision >= 0 || form === 'g' || form === 'x' ? precision : 6;
    spendText(given);
    const size = Math.abs(value);
    let text = formatSize(size, form, given);
    if (verb !== verb.toLowerCase() && verb !== 'F') text = text.toUpperCase();
    const sign = value < 0 || Object.is(value, -0) ? '-' : space && !plus ? ' ' : '+';
    if (size === Infinity) return this.pad(sign + text, ' ');
    if (Number.isNaN(value)) return this.pad((space || plus ? sign : '') + text, ' ');
    if (sharp && form !== 'x' && form !== 'b') text = withAllDigits(text, form, given);
    const shown = sign === '+' && !plus ? '' : sign;
    if (!zero || minus || width <= shown.length + text.length) return this.pad(shown + text);
    spendText(width);
    return shown + text.padStart(width - shown.length, '0');
  }
}

type FloatForm = 'b' | 'e' | 'f' | 'g' | 'x';

const floatForms: Readonly<Record<string, FloatForm>> = {
  v: 'g',
  g: 'g',
  G: 'g',
  e: 'e',
  E: 'e',
  f: 'f',
  F: 'f',
  b: 'b',
  x: 'x',
  X: 'x',
};

function formatSize(size: number, form: FloatForm, precision: number): string {
  if (!Number.isFinite(size)) return Number.isNaN(size) ? 'NaN' : 'Inf';
  if (form === 'b') return binaryFloat(size);
  return form === 'x' ? hexFloat(size, precision) : formatFloat(size, form, precision);
}

/** `%#g`: keeps the decimal point and trailing zeros. */
function withAllDigits(text: string, form: string, precision: number): string {
  const [number = '', exponent] = text.split(/(?=e)/i);
  const wanted = form === 'g' ? (precision < 0 ? 6 : precision) : 0;
  const digits = number.replace('.', '').replace(/^0+(?=\d)/, '');
  const shown = number.includes('.') ? number : `${number}.`;
  return shown + '0'.repeat(Math.max(0, wanted - digits.length)) + (exponent ?? '');
}

function lengthInCharacters(text: string): number {
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    if ((text.codePointAt(i) ?? 0) > 0xffff) i++;
    length++;
  }
  return length;
}

const maxWidth = 1_000_000;

/** Go's fmt.Sprintf. */
export function sprintf(format: string, values: readonly unknown[]): string {
  return new Format(format, values).run();
}

class Format {
  private readonly format: string;
  private readonly values: readonly unknown[];
  private at = 0;
  private next = 0;
  private isReordered = false;
  private isGoodIndex = true;
  private afterIndex = false;

  constructor(format: string, values: readonly unknown[]) {
    this.format = format;
    this.values = values;
  }

  run(): string {
    const { format, values } = this;
    let text = '';
    while (this.at < format.length) {
      const percent = format.indexOf('%', this.at);
      if (percent === -1) {
        text += format.slice(this.at);
        break;
      }
      text += format.slice(this.at, percent);
      this.at = percent + 1;
      text += this.verb();
      if (text.length > maxText) spendText(text.length);
    }
    if (this.isReordered || this.next >= values.length) return text;
    const extra = values
      .slice(this.next)
      .map((value) => (value === null ? '<nil>' : `${typeOf(value)}=${sprint(value)}`));
    return `${text}%!(EXTRA ${extra.join(', ')})`;
  }

  private verb(): string {
    const { format, values } = this;
    this.isGoodIndex = true;
    this.afterIndex = false;
    const start = this.at;
    while ('#0+- '.includes(format[this.at] ?? 'x')) this.at++;
    const marks = format.slice(start, this.at);
    let problem = '';
    this.index();
    let width = -1;
    let isLeft = marks.includes('-');
    if (format[this.at] === '*') {
      this.at++;
      const asked = this.counted();
      if (asked === null) problem += '%!(BADWIDTH)';
      else {
        width = Math.abs(asked);
        isLeft ||= asked < 0;
      }
      this.afterIndex = false;
    } else {
      width = this.number();
      if (this.afterIndex && width >= 0) this.isGoodIndex = false;
    }
    let precision = -1;
    if (format[this.at] === '.' && this.at + 1 < format.length) {
      this.at++;
      if (this.afterIndex) this.isGoodIndex = false;
      this.index();
      if (format[this.at] === '*') {
        this.at++;
        const asked = this.counted();
        if (asked === null || asked < 0) problem += '%!(BADPREC)';
        else precision = asked;
        this.afterIndex = false;
      } else precision = Math.max(this.number(), 0);
    }
    if (!this.afterIndex) this.index();
    const character = format.codePointAt(this.at);
    if (character === undefined) return `${problem}%!(NOVERB)`;
    const verb = String.fromCodePoint(character);
    this.at += verb.length;
    if (verb === '%') return `${problem}%`;
    if (!this.isGoodIndex) return `${problem}%!${verb}(BADINDEX)`;
    if (this.next >= values.length) return `${problem}%!${verb}(MISSING)`;
    const flags: Flags = {
      plus: marks.includes('+') && verb !== 'v',
      minus: isLeft,
      sharp: marks.includes('#'),
      space: marks.includes(' '),
      zero: marks.includes('0'),
      width,
      precision,
    };
    const value = values[this.next++];
    if (verb !== 'v' || !flags.sharp) return problem + formatted(value, verb, flags);
    return problem + goSyntax(value, (one, by) => formatted(one, by, { ...flags, sharp: false }));
  }

  /** Explicit argument index, as in `%[3]d`. */
  private index(): void {
    const { format } = this;
    if (format[this.at] !== '[') return;
    this.isReordered = true;
    const close = format.indexOf(']', this.at);
    const digits = close === -1 ? '' : format.slice(this.at + 1, close);
    const index = /^\d{1,7}$/.test(digits) ? Number(digits) : 0;
    this.at = close === -1 ? this.at + 1 : close + 1;
    this.afterIndex = index > 0;
    if (index > 0 && index <= this.values.length) this.next = index - 1;
    else this.isGoodIndex = false;
  }

  /** -1 if there is no number. */
  private number(): number {
    const digits = /\d*/y;
    digits.lastIndex = this.at;
    const text = digits.exec(this.format)?.[0] ?? '';
    if (text === '') return -1;
    this.at += text.length;
    const value = Number(text);
    if (value < 10 * (maxWidth + 1)) return value;
    this.at = this.format.length;
    return -1;
  }

  /** `*`: takes the next value as width or precision. Null if it is not an integer. */
  private counted(): number | null {
    const value = integerOf(this.values[this.next]);
    if (this.next < this.values.length) this.next++;
    return value === null || value > maxWidth || value < -maxWidth ? null : Number(value);
  }
}
