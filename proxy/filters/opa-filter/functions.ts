// Built-in functions of Rego that a compiled policy expects from its host. Each returns the same result as OPA's Go
// implementation, or throws. It returns undefined only where OPA does, because an undefined call skips its rule, which
// may be a deny rule. Their cost is linear in the size of arguments and result, which the policy pays for in steps.

import { createHmac, hash, timingSafeEqual } from 'node:crypto';
import { jsonSize } from '#proxy/common/primitives/schema/json-size.ts';
import { bytesOfText, textOfBytes } from '#proxy/toolkit/template/bytes.ts';
import { sprintf } from '#proxy/toolkit/template/formats/format.ts';
import { beginRun, spendMemory } from '#proxy/toolkit/template/limits.ts';
import { quote } from '#proxy/toolkit/template/formats/quote.ts';
import { JsonNumber } from '#proxy/toolkit/template/values.ts';
import { queryBytes } from './input.ts';
import { isInteger, parseValue, printValue, Unsupported, validText, type Value } from './values.ts';
import { readYaml } from './yaml-reader.ts';
import { writeYaml } from './yaml-writer.ts';

/** `now` is in milliseconds since 1970. */
type RegoFunction = (args: readonly Value[], now: number) => Value | undefined;

export const hostFunctions: ReadonlyMap<string, RegoFunction> = new Map<string, RegoFunction>([
  ['crypto.sha256', ofStrings((text) => hash('sha256', bytesOfText(text)))],
  ['io.jwt.decode', ofStrings(decodeToken)],
  ['io.jwt.verify_hs256', ofStrings(verifyToken)],
  // Only early versions of OPA leave this function to the host.
  ['json.is_valid', ([text]) => typeof text === 'string' && isJson(text)],
  [
    'sprintf',
    ([text, values]) => (typeof text === 'string' && Array.isArray(values) ? format(text, values) : undefined),
  ],
  ['time.now_ns', (_, now) => new JsonNumber(`${now}000000`)],
  ['urlquery.decode', ofStrings(decodeQuery)],
  ['yaml.is_valid', ([text]) => typeof text === 'string' && readYaml(text) !== undefined],
  ['yaml.marshal', ([value = null]) => writeYaml(value)],
  ['yaml.unmarshal', ofStrings(readYaml)],
]);

function ofStrings(call: (...args: string[]) => Value | undefined): RegoFunction {
  return (args) => (args.every((arg) => typeof arg === 'string') ? call(...args) : undefined);
}

function decodeQuery(text: string): string | undefined {
  return /%(?![\da-f]{2})/i.test(text) ? undefined : textOfBytes(queryBytes(bytesOfText(text).toString('latin1')));
}

function isJson(text: string): boolean {
  spendMemory(jsonSize(text));
  try {
    JSON.parse(text);
    return true;
  } catch (error) {
    if (error instanceof SyntaxError) return false;
    throw error;
  }
}

function decodeToken(token: string): Value | undefined {
  const parts = token.split('.', 4);
  if (parts.length !== 3) return undefined;
  const [head, payload, signature] = parts.map(decodeBase64Url);
  const header = head && objectIn(head);
  if (header === undefined || header.has('enc') || payload === undefined) return undefined;
  const type = header.has('cty') ? header.get('cty') : '';
  if (typeof type !== 'string') throw new Unsupported('`io.jwt.decode` got a token whose `cty` is not a string');
  if (type === 'JWT') return decodeToken(textOfBytes(payload).replace(/^["']+|(?<!["'])["']+$/g, ''));
  const claims = objectIn(payload);
  return claims && signature && [header, claims, signature.toString('hex')];
}

function objectIn(bytes: Buffer): Map<Value, Value> | undefined {
  const text = validText(bytes);
  // OPA stops reading at a `null` after the value.
  if (!isJson(text) && /\}\s*null/.test(text)) throw new Unsupported('`io.jwt.decode` got text after a JSON object');
  const value = isJson(text) ? parseValue(text) : null;
  return value instanceof Map ? value : undefined;
}

function verifyToken(token: string, secret: string): boolean | undefined {
  const parts = token.split('.', 4);
  const given = parts.length === 3 ? decodeBase64Url(parts.pop() ?? '') : undefined;
  if (given === undefined) return undefined;
  const expected = createHmac('sha256', bytesOfText(secret))
    .update(bytesOfText(parts.join('.')))
    .digest();
  return given.length === expected.length && timingSafeEqual(given, expected);
}

/** OPA adds missing padding, and then Go skips line breaks. */
function decodeBase64Url(text: string): Buffer | undefined {
  if (!text.endsWith('=') && text.length % 4 === 1) return undefined;
  const padded = text.endsWith('=') ? text : text.padEnd(Math.ceil(text.length / 4) * 4, '=');
  const plain = padded.replace(/[\r\n]/g, '');
  return plain.length % 4 === 0 && /^[\w-]*={0,2}$/.test(plain) ? Buffer.from(plain, 'base64url') : undefined;
}

const noHost = { now: Date.now, random: Math.random, log: (): void => {} };

function format(text: string, values: readonly Value[]): string {
  // The limits of templates bound the length of the result.
  beginRun(noHost);
  const verbs = (text.match(/%[^a-z%]*[a-z%]?/gi) ?? []).filter((verb) => verb !== '%%');
  const isInOrder = verbs.every((verb) => /^%[-+# \d.]*[a-z]$/i.test(verb));
  const args = values.map((value, i) => {
    if (value instanceof JsonNumber) return goNumber(value, isInOrder ? verbs[i] : undefined);
    return typeof value === 'string' ? value : printValue(value, quote);
  });
  // Bytes of two arguments can form one character.
  return textOfBytes(bytesOfText(sprintf(text, args)));
}

/** Integers beyond 64 bits are a `big.Int`, which only the usual verbs print like an `int`. */
function goNumber(number: JsonNumber, verb = ''): bigint | number | string {
  const { text } = number;
  if (/[.e]/i.test(text)) return Number.isFinite(Number(text)) ? Number(text) : text;
  if (verb === '%s' && isInteger(number) && !isInt64(text)) return text;
  if (isInteger(number) && (isInt64(text) || /^%[-0]?\d*[bdovxX]$/.test(verb))) return BigInt(text);
  throw new Unsupported('`sprintf` cannot print an integer of more than 64 bits in this format; use `%d`');
}

function isInt64(digits: string): boolean {
  return BigInt.asIntN(64, BigInt(digits)) === BigInt(digits);
}
