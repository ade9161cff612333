// Reads and writes JSON like Go's encoding/json: keys are sorted, and `<`, `>` and `&` are escaped by default.

import { type NumberReading, parseWithDigits } from '#proxy/common/primitives/exact-json.ts';
import { jsonSize, shortNumber } from '#proxy/common/primitives/schema/json-size.ts';
import { Fault } from '../errors.ts';
import { maxDepth, maxText, replaceEach, spend, spendMemory, spendText } from '../limits.ts';
import { compareTexts, type Dict, GoMap, GoObject, Int, JsonNumber, typeOf } from '../values.ts';

export interface JsonStyle {
  readonly escapesHtml: boolean;
  /** Indentation per level; `` writes everything on one line. */
  readonly indent: string;
}

export const compactJson: JsonStyle = { escapesHtml: true, indent: '' };

/** Throws Fault for values that JSON cannot represent. */
export function toJson(value: unknown, style: JsonStyle = compactJson): string {
  try {
    const text = write(value, style, 0);
    spendText(text.length);
    return text;
  } finally {
    layouts = [];
  }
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
  const line = style.indent === '' ? '' : `\n${style.indent.repeat(depth + 1)}`;
  const lastLine = line === '' ? '' : line.slice(0, -style.indent.length);
  let text = '';
  if (Array.isArray(value)) {
    for (const item of value) text = bounded(text + (text === '' ? '[' : ',') + line + write(item, style, depth + 1));
    return text === '' ? '[]' : `${text + lastLine}]`;
  }
  const members = (value instanceof GoMap ? Object.fromEntries(value.entries) : value) as Dict;
  const { sorted, labels } = layoutOf(Object.keys(members), style, depth);
  for (let i = 0; i < sorted.length; i++) {
    text = bounded(text + (labels[i] as string) + write(members[sorted[i] as string], style, depth + 1));
  }
  return text === '' ? '{}' : `${text + lastLine}}`;
}

/** Values that contain the same list many times grow exponentially. */
function bounded(text: string): string {
  if (text.length > maxText) spendText(text.length);
  return text;
}

interface Layout {
  readonly keys: readonly string[];
  readonly sorted: readonly string[];
  /** What precedes the value of each key in `sorted`. */
  readonly labels: readonly string[];
}

/** The latest layouts at each depth, during one call of toJson(). The items of a list mostly have the same keys. */
let layouts: Layout[][] = [];
const layoutsPerDepth = 8;

function layoutOf(keys: readonly string[], { escapesHtml, indent }: JsonStyle, depth: number): Layout {
  const recent = (layouts[depth] ??= []);
  for (const layout of recent) {
    if (layout.keys.length === keys.length && layout.keys.every((key, i) => key === keys[i])) return layout;
  }
  const [line, colon] = indent === '' ? ['', ':'] : [`\n${indent.repeat(depth + 1)}`, ': '];
  const sorted = keys.toSorted(compareTexts);
  const labels = sorted.map((key, i) => [i === 0 ? '{' : ',', line, jsonString(key, escapesHtml), colon].join(''));
  const layout = { keys, sorted, labels };
  if (recent.unshift(layout) > layoutsPerDepth) recent.pop();
  return layout;
}

// oxlint-disable-next-line no-control-regex -- JSON escapes them
const mayNeedEscape = /["\\\0-\x1f<>&\u2028\u2029\ud800-\udfff]/;
/** What Go escapes and JSON.stringify() does not. */
const always = /[\u2028\u2029]/g;
const withHtml = /[\u2028\u2029<>&]/g;

export function jsonString(text: string, escapesHtml: boolean): string {
  if (!mayNeedEscape.test(text)) return `"${text}"`;
  const quoted = text.isWellFormed() ? JSON.stringify(text) : withInvalidBytes(text);
  spend((quoted.length - text.length) / 8);
  return replaceEach(
    quoted,
    escapesHtml ? withHtml : always,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Lone surrogates are bytes that were not valid UTF-8, see bytes.ts. */
function withInvalidBytes(text: string): string {
  return replaceEach(JSON.stringify(text), /\\(?:\\|ud[89a-f]..)/g, (escape) =>
    escape === '\\\\' ? escape : '\\ufffd',
  );
}

/** Numbers become float64. Throws Fault. */
export function parseJson(text: string): unknown {
  spendText(text.length);
  spendMemory(jsonSize(text));
  return parsed(() => JSON.parse(text));
}

const shortNumbers = Array.from({ length: 10 ** shortNumber }, (_, value) => new JsonNumber(String(value)));
const asJsonNumbers: NumberReading = {
  fromDigits: (digits) => new JsonNumber(digits),
  fromDouble: (value) =>
    (Number.isInteger(value) && value >= 0 && value < shortNumbers.length && shortNumbers[value]) ||
    new JsonNumber(String(value)),
  onSize: spendMemory,
};

/** Numbers keep their digits, like Go's json.Number. Throws Fault. */
export function parseJsonBody(text: string): unknown {
  spendText(text.length);
  return parsed(() => parseWithDigits(text, asJsonNumbers));
}

function parsed(parse: () => unknown): unknown {
  try {
    return parse();
  } catch (error) {
    if (error instanceof SyntaxError) throw new Fault('the string is not valid JSON');
    throw error;
  }
}
