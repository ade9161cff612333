// The keywords of JSON Schema that concern a value itself, and not its members. Each check returns what is wrong, or ``.
// Messages never quote the value, because they are logged. Integers beyond 2^53 are bigints.

import * as formats from '@hyperjump/json-schema-formats';
import type { CheckedFormat, SchemaRules } from '#proxy/common/contract/api-rules.ts';
import { isMapping } from '#proxy/common/primitives/mapping.ts';

/** Bit n stands for `jsonTypes[n]`. An integer is also a number. */
export function typeBitsOf(value: unknown): number {
  if (typeof value === 'string') return 16;
  if (typeof value === 'number') return Math.floor(value) === value ? 12 : 8;
  if (typeof value === 'object') return value === null ? 1 : Array.isArray(value) ? 32 : 64;
  return typeof value === 'boolean' ? 2 : 12;
}

export function numberFault(rules: SchemaRules, exact: number | bigint): string {
  const { minimum, maximum, exclusiveMinimum, exclusiveMaximum, multipleOf, format } = rules;
  // Rounds a bigint to a double, as parsing the document has rounded its bounds.
  const value = Number(exact);
  if (minimum !== undefined && value < minimum) return `must be at least ${minimum}`;
  if (maximum !== undefined && value > maximum) return `must be at most ${maximum}`;
  if (exclusiveMinimum !== undefined && exact <= exclusiveMinimum) return `must be greater than ${exclusiveMinimum}`;
  if (exclusiveMaximum !== undefined && exact >= exclusiveMaximum) return `must be less than ${exclusiveMaximum}`;
  if (multipleOf !== undefined && !isMultiple(exact, multipleOf)) return `must be a multiple of ${multipleOf}`;
  return format === undefined || fitsFormat(exact, format) ? '' : `must fit into ${format}`;
}

/**
 * The range of each integer format, with an exclusive upper bound. Generators for .NET use the format `byte` for
 * numbers.
 */
const integerRanges: Partial<Record<CheckedFormat, readonly [number, number]>> = {
  byte: [-128, 256],
  int32: [-(2 ** 31), 2 ** 31],
  int64: [-(2 ** 63), 2 ** 63],
};

function fitsFormat(value: number | bigint, format: CheckedFormat): boolean {
  const range = integerRanges[format];
  return range === undefined || (value >= range[0] && value < range[1] && Number.isInteger(Number(value)));
}

/** Divides in decimal, because 19.99 / 0.01 is not whole in binary. */
function isMultiple(value: number | bigint, divisor: number): boolean {
  if (Number.isSafeInteger(value) && Number.isSafeInteger(divisor)) return Number(value) % divisor === 0;
  if (typeof value === 'number' && !Number.isFinite(value)) return false;
  const [[a, powerA], [b, powerB]] = [decimalOf(value), decimalOf(divisor)];
  const scale = 10n ** BigInt(Math.abs(powerA - powerB));
  return (powerA > powerB ? (a * scale) % b : a % (b * scale)) === 0n;
}

function decimalOf(value: number | bigint): [digits: bigint, power: number] {
  const [mantissa = '', exponent = 0] = String(value).split('e');
  const [whole = '', fraction = ''] = mantissa.split('.');
  return [BigInt(whole + fraction), Number(exponent) - fraction.length];
}

export function countFault(count: number, min: number | undefined, max: number | undefined, what: string): string {
  if (min !== undefined && count < min) return `must have at least ${min} ${what}`;
  return max !== undefined && count > max ? `must have at most ${max} ${what}` : '';
}

export function lengthFault({ minLength = 0, maxLength = Infinity }: SchemaRules, text: string): string {
  // A character has one or two code units.
  if (text.length >= 2 * minLength && text.length <= maxLength) return '';
  let count = 0;
  for (let at = 0; at < text.length; count++) at += (text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1;
  return countFault(count, minLength, maxLength, 'characters');
}

/** The library's expressions backtrack, so they only get texts up to this length. */
export const maxFormatLength = 2048;

type FormatTest = (text: string) => boolean;
const short =
  (test: FormatTest): FormatTest =>
  (text) => {
    try {
      return text.length <= maxFormatLength && test(text);
    } catch {
      // The library throws for an address in brackets that is neither IPv4 nor IPv6.
      return false;
    }
  };
/** A `data:` URI can be very long. Its rest only needs to have the right characters. */
const uri =
  (test: FormatTest): FormatTest =>
  (text) =>
    text.length <= maxFormatLength
      ? test(text)
      : test(text.slice(0, maxFormatLength).replace(/%.?$/, '')) &&
        !/[^\w!#-/:;=?@~]/.test(text.slice(maxFormatLength));

/** Protocol Buffers write 64-bit integers as strings, because JavaScript would round them. */
const integerText = (format: CheckedFormat): FormatTest =>
  short((text) => /^[+-]?\d+$/.test(text) && fitsFormat(BigInt(text), format));

export type TextFormats = Readonly<Record<CheckedFormat, FormatTest>>;

/** Times and durations follow RFC 3339, as JSON Schema demands. */
export const strictFormats: TextFormats = {
  byte: (text) => text.length % 4 === 0 && !/[^A-Za-z\d+/]/.test(text.replace(/==?$/, '')),
  date: short(formats.isDate),
  'date-time': short(formats.isDateTime),
  duration: short(formats.isDuration),
  email: short(formats.isEmail),
  hostname: short(formats.isHostname),
  int32: integerText('int32'),
  int64: integerText('int64'),
  ipv4: short(formats.isIPv4),
  ipv6: short(formats.isIPv6),
  // Without a date, the library knows no leap second.
  time: short((text) => formats.isTime(text.replace(/^23:59:60(?=z|[+-]00:00)/i, '23:59:59'))),
  uri: uri(short(formats.isUri)),
  'uri-reference': uri(short(formats.isUriReference)),
  uuid: short(formats.isUuid),
};

/**
 * Adds a zone to a time that has none, so that it conforms to RFC 3339. Missing seconds are added too, because Java and
 * HTML forms leave them out.
 */
const withZone = (text: string): string =>
  text.replace(
    /(?<=^|T)(\d\d:\d\d)(:\d\d(?:\.\d+)?)?$/i,
    (_, start: string, seconds: string | undefined) => `${start}${seconds ?? ':00'}Z`,
  );

const durationParts = (units: string): string =>
  Array.from(units, (unit) => `(?:-?\\d+(?:[.,]\\d+)?${unit})?`).join('');
/** Unlike RFC 3339, ISO 8601 has fractions and lets any unit be absent. Java and Python add signs. */
const isoDuration = new RegExp(`^-?P(?!$)${durationParts('YMWD')}(?:T(?!$)${durationParts('HMS')})?$`);

/** These formats also accept times and durations in the forms that Django, Pydantic and Java write. */
export const usualFormats: TextFormats = {
  ...strictFormats,
  'date-time': short((text) => strictFormats['date-time'](text) || strictFormats['date-time'](withZone(text))),
  duration: short((text) => isoDuration.test(text) || strictFormats.duration(text)),
  time: short((text) => strictFormats.time(withZone(text))),
};

/** Equal values have equal texts, whatever the order of their members. */
export function identityOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(identityOf).join()}]`;
  if (!isMapping(value)) return typeof value === 'string' ? JSON.stringify(value) : String(value);
  return `{${Object.keys(value)
    .toSorted()
    .map((name) => JSON.stringify(name) + identityOf(value[name]))
    .join()}}`;
}
