// `yaml.marshal`. Writes the same text as Go's yaml.v2, and refuses the strings that would need escapes there.

import { formatFloat } from '#proxy/toolkit/template/formats/floats.ts';
import { JsonNumber } from '#proxy/toolkit/template/values.ts';
import { printValue, Unsupported, type Value } from './values.ts';
import { resolvePlain } from './yaml-reader.ts';

/** A string is folded at the first space after this column. */
const width = 80;

export function writeYaml(value: Value): string {
  return `${node(value, 0, 0)}\n`;
}

/** The node starts at `column`. Its other lines are indented by `indent`. */
function node(value: Value, column: number, indent: number): string {
  const lineBreak = `\n${' '.repeat(indent)}`;
  if (Array.isArray(value) || value instanceof Set) {
    return [...value].map((item) => `- ${node(item, indent + 2, indent + 2)}`).join(lineBreak) || '[]';
  }
  if (value instanceof Map) {
    const entries = [...value].map(([key, member]) => [keyText(key), member] as const);
    entries.sort(([a], [b]) => compareKeys(a, b));
    return entries.map(([key, member]) => entry(quoted(key), member, indent)).join(lineBreak) || '{}';
  }
  if (typeof value === 'string') return string(value, column, Math.max(indent, 2));
  if (!(value instanceof JsonNumber)) return String(value);
  const number = resolvePlain(value.text);
  if (!(number instanceof JsonNumber)) return value.text;
  const isInteger = number.text === value.text && /^-?\d{1,20}$/.test(value.text) && fitsInteger(BigInt(value.text));
  return isInteger ? value.text : formatFloat(Number(number.text), 'g', -1);
}

function fitsInteger(value: bigint): boolean {
  return value >= -(2n ** 63n) && value < 2n ** 64n;
}

function entry(key: string, value: Value, indent: number): string {
  const size = Array.isArray(value) ? value.length : value instanceof Map || value instanceof Set ? value.size : 0;
  if (size === 0) return `${key}: ${node(value, indent + key.length + 2, indent + 2)}`;
  const inner = value instanceof Map ? indent + 2 : indent;
  return `${key}:\n${' '.repeat(inner)}${node(value, inner, inner)}`;
}

function keyText(key: Value): string {
  const text = typeof key === 'object' && !(key instanceof JsonNumber) ? null : printValue(key, String);
  if (text === null || Buffer.byteLength(text) > 128 || text.includes('\n')) throw unsupported('an unusual key');
  return text;
}

/** Letters sort last, and numbers sort numerically. */
function compareKeys(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  const [left, right] = [a.slice(at), b.slice(at)];
  if (left === '' || right === '') return a.length - b.length;
  const [x, y] = [/^\p{L}/u.test(left), /^\p{L}/u.test(right)];
  if (x || y) return Number(x) - Number(y) || (left < right ? -1 : 1);
  const continues = (left[0] === '0' || right[0] === '0') && /[1-9]\d*$/.test(a.slice(0, at));
  const [m = '', n = ''] = [left, right].map((rest) => `${continues ? 1 : 0}${/^\d*/.exec(rest)?.[0] ?? ''}`);
  return Number(BigInt(m) - BigInt(n)) || m.length - n.length || (left < right ? -1 : 1);
}

function string(text: string, column: number, indent: number): string {
  const lineBreak = `\n${' '.repeat(indent)}`;
  if (text.includes('\n')) {
    if (/^[ \n]| \n| $|\n\n$/.test(text)) throw unsupported('spaces around a line break');
    const lines = printable(text)
      .replace(/\n$/, '')
      .replace(/\n(?!\n)/g, lineBreak);
    return `|${text.endsWith('\n') ? '' : '-'}${lineBreak}${lines}`;
  }
  let start = -column;
  return quoted(text).replace(/(?<!^'| ) (?! |'$)/g, (space, at: number) => {
    if (at - start <= width) return space;
    start = at + 1 - indent;
    return lineBreak;
  });
}

function quoted(text: string): string {
  const isTime = /^[-+]?\d[\d_]*(?::[0-5]?\d)+(?:\.[\d_]*)?$/.test(text) || isTimestamp(text);
  if (isTime || resolvePlain(printable(text)) !== text) return `"${text}"`;
  const needsQuotes = /^(?:---|\.\.\.|[ #,[\]{}&*!|>'"%@`]|[?-](?: |$))|:(?: |$)| #| $/.test(text);
  return needsQuotes ? `'${text.replaceAll("'", "''")}'` : text;
}

function isTimestamp(text: string): boolean {
  if (!/^\d{4}-\d\d?-\d\d?(?:$|[Tt ]+\d)/.test(text)) return false;
  const date = /^(\d{4}-\d\d-\d\d)(?:T(?:[01]\d|2[0-3])(?::[0-5]\d){2}(?:\.\d+)?(?:Z|[-+][01]\d:[0-5]\d))?$/.exec(
    text,
  )?.[1];
  if (date === undefined || new Date(date).toJSON()?.startsWith(date) !== true) throw unsupported('an unusual date');
  return true;
}

function printable(text: string): string {
  if (/[^\n -~\xa0-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd]/.test(text))
    throw unsupported('a character that needs an escape');
  return text;
}

function unsupported(what: string): Unsupported {
  return new Unsupported(`\`yaml.marshal\` got ${what}; use \`json.marshal\``);
}
