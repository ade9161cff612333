// Reads and writes JSON like Go's encoding/json: keys are sorted, and `<`, `>` and `&` are escaped by default.

import { jsonSize, shortNumber } from '#proxy/common/primitives/schema/json-size.ts';
import { Fault } from '../errors.ts';
import { maxDepth, maxText, replaceEach, spend, spendMemory, spendText } from '../limits.ts';
import { GoObject, Int, JsonNumber, sortedEntries, typeOf } from '../values.ts';

export interface JsonStyle {
  readonly escapesHtml: boolean;
  /** Indentation per level; `` writes everything on one line. */
  readonly indent: string;
}

export const compactJson: JsonStyle = { escapesHtml: true, indent: '' };

/** Throws Fault for values that JSON cannot represent. */
export function toJson(value: unknown, style: JsonStyle = compactJson): string {
  const text = write(value, style, 0);
  spendText(text.length);
  return text;
}

function write(value: unknown, style: JsonStyle, depth: number): string {
  spend(1);
  switch (typeof value) {
    case 'string':
      return jsonString(value, style.escapesHtml);
    case 'boolean':
      return value ? 'true' : 'false';
    case 'bigint':
      return value.toString();
    case 'number':
      if (!Number.isFinite(value)) throw new Fault('JSON cannot represent infinity or NaN');
      return Object.is(value, -0) ? '-0' : String(value);
    case 'object':
      return value === null ? 'null' : writeObject(value, style, depth);
    case 'undefined':
    case 'function':
    case 'symbol':
      return 'null';
  }
}

function writeObject(value: object, style: JsonStyle, depth: number): string {
  if (value instanceof Int) return value.value.toString();
  if (value instanceof JsonNumber) return value.text;
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString('base64')}"`;
  if (value instanceof GoObject) {
    const text = value.toJSON();
    if (text === null) throw new Fault(`cannot write a value of type ${typeOf(value)} as JSON`);
    return jsonString(text, style.escapesHtml);
  }
  if (depth >= maxDepth) throw new Fault(`maps and lists are nested more than ${maxDepth} levels deep`);
  if (Array.isArray(value)) {
    return join(value, { brackets: '[]', indent: style.indent, depth }, (item) => write(item, style, depth + 1));
  }
  const colon = style.indent === '' ? ':' : ': ';
  const entries = sortedEntries(value);
  return join(entries, { brackets: '{}', indent: style.indent, depth }, ([key, member]) => {
    return jsonString(key, style.escapesHtml) + colon + write(member, style, depth + 1);
  });
}

interface Around {
  readonly brackets: '[]' | '{}';
  readonly indent: string;
  readonly depth: number;
}

function join<T>(items: readonly T[], { brackets, indent, depth }: Around, print: (item: T) => string): string {
  if (items.length === 0) return brackets;
  const line = indent === '' ? '' : `\n${indent.repeat(depth + 1)}`;
  let text = brackets.charAt(0);
  for (const [i, item] of items.entries()) {
    text += (i > 0 ? ',' : '') + line + print(item);
    // Values that contain the same list many times grow exponentially.
    if (text.length > maxText) spendText(text.length);
  }
  return text + (indent === '' ? '' : `\n${indent.repeat(depth)}`) + brackets.charAt(1);
}

const special: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
};
/* oxlint-disable no-control-regex -- JSON escapes them */
const always = /["\\\0-\x1f\u2028\u2029\ud800-\udfff]/gu;
const withHtml = /["\\\0-\x1f\u2028\u2029\ud800-\udfff<>&]/gu;
/* oxlint-enable no-control-regex */

export function jsonString(text: string, escapesHtml: boolean): string {
  return `"${replaceEach(text, escapesHtml ? withHtml : always, escapeCharacter)}"`;
}

function escapeCharacter(character: string): string {
  const code = character.charCodeAt(0);
  // A byte that was not valid UTF-8, see bytes.ts.
  if (code >= 0xd800 && code <= 0xdfff) return '\\ufffd';
  return special[character] ?? `\\u${code.toString(16).padStart(4, '0')}`;
}

/** Numbers become float64. Throws Fault. */
export function parseJson(text: string): unknown {
  spendParsing(text);
  return parsed(text);
}

const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const shortNumbers = Array.from({ length: 10 ** shortNumber }, (_, value) => new JsonNumber(String(value)));

/**
 * Numbers keep their digits, like Go's json.Number. A reviver could read the digits, but makes parsing ten times
 * slower. Instead, each number that might not print as written is replaced by its negated position in a list.
 */
export function parseJsonBody(text: string): unknown {
  spendParsing(text);
  const written: JsonNumber[] = [];
  const pieces: (string | number)[] = [];
  let copied = 0;
  jsonSize(text, (start, end) => {
    if (isPlainInteger(text, start, end)) return;
    const digits = text.slice(start, end);
    if (!jsonNumber.test(digits)) throw new Fault(notJson);
    pieces.push(text.slice(copied, start), -written.push(new JsonNumber(digits)));
    copied = end;
  });
  const root = [parsed(pieces.join('') + text.slice(copied))];
  replaceNumbers(root, (value) =>
    value < 0 ? written[-value - 1] : (shortNumbers[value] ?? new JsonNumber(String(value))),
  );
  return root[0];
}

/** Up to 15 digits, which a double holds exactly. */
function isPlainInteger(text: string, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (text.charCodeAt(at) < 0x30 || text.charCodeAt(at) > 0x39) return false;
  return end - start <= 15;
}

/** Iterative, because the sender controls the nesting depth. */
function replaceNumbers(root: unknown[], replacement: (value: number) => unknown): void {
  type Members = Record<string | number, unknown>;
  const open: object[] = [root];
  const visit = (parent: object, key: string | number): void => {
    const value = (parent as Members)[key];
    // The key already exists, so `__proto__` is an ordinary key here.
    if (typeof value === 'number') (parent as Members)[key] = replacement(value);
    else if (typeof value === 'object' && value !== null) open.push(value);
  };
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (Array.isArray(next)) for (let i = 0; i < next.length; i++) visit(next, i);
    else for (const key of Object.keys(next)) visit(next, key);
  }
}

const notJson = 'the string is not valid JSON';

function spendParsing(text: string): void {
  spendText(text.length);
  spendMemory(jsonSize(text));
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) throw new Fault(notJson);
    throw error;
  }
}
