// Reads and writes JSON like Go's encoding/json: keys are sorted, and `<`, `>` and `&` are escaped by default.

import { type NumberReading, parseWithDigits, printedAs } from '#proxy/common/primitives/exact-json.ts';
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
export function toJson(value: unknown, { escapesHtml, indent }: JsonStyle = compactJson): string {
  const copier = new Copier(indent);
  // V8 only uses its fast printer if both further arguments are undefined.
  const json = JSON.stringify(copier.copy(value, 0), undefined, indent || undefined);
  const text = withGoEscapes(json, escapesHtml, copier.isWellFormed);
  spendText(text.length);
  return text;
}

interface Layout {
  readonly keys: readonly string[];
  readonly sorted: string[];
  /** An object with the keys of `sorted`. */
  readonly blank: Dict;
  /** False if JavaScript lists the keys of `blank` in another order, as it does with integers. */
  readonly keepsOrder: boolean;
}

const layoutsPerDepth = 8;

/** Copies a value into one that JSON.stringify() prints as Go would. That is faster than joining the text piece by piece. */
class Copier {
  /** No string so far has a lone surrogate. */
  isWellFormed = true;
  private readonly indent: number;
  /** A lower bound for the length of the text. Values that contain the same list many times grow exponentially. */
  private length = 0;
  /** The latest layouts at each depth. The items of a list mostly have the same keys. */
  private readonly layouts: Layout[][] = [];

  constructor(indent: string) {
    this.indent = indent.length;
  }

  copy(value: unknown, depth: number): unknown {
    spend(1);
    this.count(depth * this.indent);
    if (typeof value === 'string') return this.counted(value);
    if (typeof value === 'object' && value !== null) return this.copyObject(value, depth);
    if (typeof value === 'boolean') return value;
    if (typeof value === 'bigint') return printedAs(value.toString());
    if (typeof value !== 'number') return null;
    if (!Number.isFinite(value)) throw new Fault('JSON cannot represent infinity or NaN');
    return Object.is(value, -0) ? printedAs('-0') : value;
  }

  private copyObject(value: object, depth: number): unknown {
    if (value instanceof JsonNumber)
      return typeof value.source === 'number' ? value.source : printedAs(this.counted(value.source));
    if (value instanceof Int) return printedAs(value.value.toString());
    if (value instanceof Uint8Array) return this.counted(Buffer.from(value).toString('base64'));
    if (value instanceof GoObject) {
      const text = value.toJSON();
      if (text === null) throw new Fault(`cannot write a value of type ${typeOf(value)} as JSON`);
      return this.counted(text);
    }
    if (depth >= maxDepth) throw new Fault(`maps and lists are nested more than ${maxDepth} levels deep`);
    if (Array.isArray(value)) return value.map((item) => this.copy(item, depth + 1));
    const members = (value instanceof GoMap ? Object.fromEntries(value.entries) : value) as Dict;
    const { sorted, blank, keepsOrder } = this.layoutOf(Object.keys(members), depth);
    // The keys exist already, so `__proto__` is an ordinary key here.
    const copy = { ...blank };
    for (const key of sorted) copy[this.counted(key)] = this.copy(members[key], depth + 1);
    return keepsOrder ? copy : new Proxy(copy, { ownKeys: () => sorted });
  }

  private layoutOf(keys: readonly string[], depth: number): Layout {
    const recent = (this.layouts[depth] ??= []);
    for (const layout of recent) if (areEqual(layout.keys, keys)) return layout;
    const sorted = keys.toSorted(compareTexts);
    const blank = Object.fromEntries(sorted.map((key) => [key, null]));
    const layout = { keys, sorted, blank, keepsOrder: areEqual(Object.keys(blank), sorted) };
    if (recent.unshift(layout) > layoutsPerDepth) recent.pop();
    return layout;
  }

  private counted(text: string): string {
    this.count(text.length);
    this.isWellFormed &&= text.isWellFormed();
    return text;
  }

  private count(characters: number): void {
    this.length += characters;
    if (this.length > maxText) spendText(this.length);
  }
}

function areEqual(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((key, i) => key === b[i]);
}

export function jsonString(text: string, escapesHtml: boolean): string {
  return withGoEscapes(JSON.stringify(text), escapesHtml, text.isWellFormed());
}

/** What Go escapes and JSON.stringify() does not. */
const always = ['\u2028', '\u2029'];
const withHtml = [...always, '<', '>', '&'];

/** `json` comes from JSON.stringify(). */
function withGoEscapes(json: string, escapesHtml: boolean, isWellFormed: boolean): string {
  // Lone surrogates are bytes that were not valid UTF-8, see bytes.ts.
  let text = isWellFormed
    ? json
    : replaceEach(json, /\\(?:\\|ud[89a-f]..)/g, (escape) => (escape === '\\\\' ? escape : '\\ufffd'));
  // A search for one character is many times faster than a search for a class.
  for (const character of escapesHtml ? withHtml : always) {
    if (!text.includes(character)) continue;
    const escape = `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
    text = replaceEach(text, new RegExp(character, 'g'), () => escape);
  }
  return text;
}

/** Numbers become float64. Throws Fault. */
export function parseJson(text: string): unknown {
  spendText(text.length);
  spendMemory(jsonSize(text));
  return parsed(() => JSON.parse(text));
}

const shortNumbers = Array.from({ length: 10 ** shortNumber }, (_, value) => new JsonNumber(value));
const asJsonNumbers: NumberReading = {
  fromDigits: (digits) => new JsonNumber(digits),
  fromDouble: (value) =>
    (Number.isInteger(value) && value >= 0 && value < shortNumbers.length && shortNumbers[value]) ||
    new JsonNumber(value),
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
