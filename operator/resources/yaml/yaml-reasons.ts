// Explains why a text is not valid YAML, and what to write instead. The parser reports where it stopped, but the actual
// mistake may be one line above.
//
// Text pasted from web pages and word processors has characters that look like spaces, quotes or dashes but are
// ordinary letters to YAML. If they break the structure, the document is rejected. In a value they may be intended, so
// they are only reported.

import { tryJson } from '#proxy/common/primitives/mapping.ts';

export interface YamlMistake {
  /** One-based. */
  readonly line: number;
  readonly message: string;
}

/** `line`: the one-based line where the parser stopped. */
export function explainParseError(reason: string, line: number, source: string): YamlMistake {
  // The parser reports truncated input after its last line.
  const lines = source.trimEnd().split('\n');
  const at = Math.min(line, lines.length);
  const text = lines[at - 1] ?? '';
  if (reason === 'duplicated mapping key') return { line: at, message: repeatedKey };
  if (text.includes('{{')) return { line: at, message: template };
  return (vague.has(reason) ? mistakeNear(lines, at) : null) ?? { line: at, message: reasonOf(reason) };
}

const repeatedKey = 'the mapping already has the key of this line; remove one of them';
const template =
  'the file contains a template; render it first, for example with `helm template`, or put the value in quotes';

/** Looks for a mistake in the line where the parser stopped, or in the line before it. */
function mistakeNear(lines: readonly string[], at: number): YamlMistake | null {
  const here = mistakeIn(lines[at - 1] ?? '', lineMistakes);
  if (here !== null) return { line: at, message: here };
  let before = at - 1;
  while (before > 0 && /^ *$/.test(lines[before - 1] ?? '')) before--;
  const message = mistakeIn(lines[before - 1] ?? '', slipsWithEffect);
  return message === null ? null : { line: before, message };
}

function mistakeIn(text: string, slips: typeof lineMistakes): string | null {
  return slips.find(([form]) => form.test(text))?.[1] ?? null;
}

/** Spaces of other widths, no-break spaces and zero-width spaces. */
const spaces = String.raw`\u00a0\u1680\u2000-\u200d\u202f\u205f\u2060\u3000\ufeff`;
const quotes = '“”„‟‘’‚‛«»';
const dashes = '–—•·';
const fromElsewhere = new RegExp(`[${spaces}${quotes}${dashes}]`);

const wrongSpace =
  'this line has a no-break or other special space, as in text from a web page; replace it with a plain space';
const wrongQuote = 'this line has a typographic quote, as in text from a web page; use `"` at both ends of the value';
const wrongDash = 'this entry starts with a typographic dash or bullet, as in text from a web page; use `-`';

type Slip = readonly [form: RegExp, message: string];

const slipsWithEffect: readonly Slip[] = [
  [/^\s*(?:`{3,}|~{3,})/, 'this line is a Markdown code fence, not YAML; remove it'],
  [
    /^(?:<{7}|={7}|>{7}|\|{7})(?: |$)/,
    'this line is a git conflict marker; resolve the conflict and remove the markers',
  ],
  [new RegExp(`^ *[${spaces}]|[:,[{-][${spaces}]`), wrongSpace],
  [new RegExp(`^[^"]*"[^"]*[${quotes}][^"]*$|^[^']*'[^']*[${quotes}][^']*$`), wrongQuote],
  [/^[ -]*[\w"']+：/, 'this line has a full-width colon; use `:` followed by a space'],
];

const lineMistakes: readonly Slip[] = [
  ...slipsWithEffect,
  [new RegExp(`(?:^|[ :,[{])[${quotes}]`), wrongQuote],
  [new RegExp(`^ *[${dashes}] `), wrongDash],
  [/^\}?\s*\{/, 'another JSON value starts here; put a line `---` before it'],
];

const notClosed = 'a quote or bracket above is never closed; close it';
const noEntry = 'this line or one above is not of the form `key: value`; correct it, with a space after the colon';
const indented =
  'the indentation of this line does not match its neighbours, or its value needs quotes; correct either';

/** Parser messages that can have many causes. */
const vague: ReadonlyMap<string, string> = new Map([
  ['deficient indentation', notClosed],
  ['unexpected end of the stream within a single quoted scalar', notClosed],
  ['unexpected end of the stream within a double quoted scalar', notClosed],
  ['unexpected end of the stream within a flow collection', notClosed],
  ['missed comma between flow collection entries', 'a comma is missing between two entries in brackets; add it'],
  ['bad indentation of a mapping entry', indented],
  ['bad indentation of a sequence entry', indented],
  ['can not read a block mapping entry; a multiline key may not be an implicit key', noEntry],
  ['end of the stream or a document separator is expected', noEntry],
  ["expected ':' after a mapping key", noEntry],
]);

/** Parser messages that have a single cause. */
const reasons: Readonly<Record<string, string>> = {
  'tab characters must not be used in indentation': 'a tab indents this line; indent with spaces',
  ...fromAll(
    ['name of an alias node must contain at least one character', 'alias node should not have any properties'],
    'a value that starts with `*` is an alias; put it in quotes, or name an anchor as in `*base`',
  ),
  ...fromAll(
    ['name of an anchor node must contain at least one character', 'duplication of an anchor property'],
    'a value that starts with `&` is an anchor; put it in quotes, or write `&base` once before the value',
  ),
  'cannot merge mappings; the provided source object is unacceptable':
    '`<<` only merges mappings; use the alias of a mapping, as in `<<: *base`, or a list of aliases',
  'abnormal merge sequence size': '`<<` merges more than 100 mappings here; merge them in steps or write them out',
  'null byte is not allowed in input': 'this line contains a zero byte; remove it, or save the file as UTF-8 text',
  'the stream contains non-printable characters':
    'this line contains a control character; remove it, or write it as an escape in double quotes, such as "\\u0007"',
  'unknown escape sequence':
    'a backslash in double quotes starts an escape sequence; write `\\\\`, or use single quotes',
  "expected the node content, but found ','": 'there is no value before this comma; remove the comma',
};

function fromAll(said: readonly string[], explanation: string): Record<string, string> {
  return Object.fromEntries(said.map((reason) => [reason, explanation]));
}

const reasonsWithNames: readonly (readonly [form: RegExp, explain: (name: string) => string])[] = [
  [
    /^unidentified alias "(.*)"$/s,
    (name) =>
      `\`*${name}\` without quotes is an alias, but this document has no \`&${name}\` above it; put it in quotes, or add the anchor`,
  ],
  [
    /^aliases exceeded maxAliases \((\d+)\)$/,
    (max) => `the document has more than ${max} aliases; write out what they repeat, or split it with \`---\``,
  ],
  [
    /^merge keys exceeded maxTotalMergeKeys \((\d+)\)$/,
    (max) => `\`<<\` adds more than ${max} keys to the document; write them out, or split it with \`---\``,
  ],
  [
    /^nesting exceeded maxDepth \((\d+)\)$/,
    (max) => `mappings and lists are nested more than ${max} levels deep; close open brackets, or nest less`,
  ],
  [
    /^unknown (?:scalar|sequence|mapping) tag !<(.*)>$/s,
    (tag) => `the tag \`${tag}\` is not supported; remove it, or put a value that starts with \`!\` in quotes`,
  ],
];

function reasonOf(reason: string): string {
  for (const [form, explanation] of reasonsWithNames) {
    const found = form.exec(reason);
    if (found !== null) return explanation((found[1] ?? '').slice(0, 80));
  }
  return vague.get(reason) ?? reasons[reason] ?? reason;
}

export interface Pasted {
  /** A key that cannot be intended, because the document parses differently from how it looks. */
  readonly wrong: YamlMistake | null;
  /** A value that may be intended. */
  readonly doubtful: YamlMistake | null;
}

const asPasted: Pasted = { wrong: null, doubtful: null };
const wrongKeys: readonly (readonly [form: RegExp, message: string])[] = [
  [new RegExp(`^[${spaces}]|[${spaces}]$|:[${spaces}]`), wrongSpace],
  [new RegExp(`^[${quotes}].*[${quotes}]$`), wrongQuote],
  [new RegExp(`^[${dashes}] `), wrongDash],
];
const quotedValue = new RegExp(`^[${quotes}].*[${quotes}]$`);
const paddedValue = new RegExp(`^[${spaces}]|[${spaces}]$`);

/** Finds such characters in a document that parses. */
export function pastedInto(values: readonly unknown[], source: string): Pasted {
  if (!fromElsewhere.test(source)) return asPasted;
  const lines = source.split('\n');
  const texts = new Set<string>();
  const seen = new Set<object>();
  const waiting: unknown[] = [...values];
  while (waiting.length > 0) {
    const value = waiting.pop();
    if (typeof value === 'string') texts.add(value);
    if (typeof value !== 'object' || value === null || seen.has(value)) continue;
    seen.add(value);
    for (const [key, member] of Object.entries(value)) {
      const slip = wrongKeys.find(([form]) => form.test(key));
      if (slip !== undefined) return { wrong: { line: lineOf(key, lines), message: slip[1] }, doubtful: null };
      waiting.push(member);
    }
  }
  return { wrong: null, doubtful: doubtfulValue(texts, lines) };
}

function lineOf(text: string, lines: readonly string[]): number {
  return lines.findIndex((line) => line.includes(text)) + 1 || 1;
}

/** Finds the first suspicious value that is not in plain quotes. Plain quotes would show that it is intended. */
function doubtfulValue(texts: ReadonlySet<string>, lines: readonly string[]): YamlMistake | null {
  for (const [index, line] of lines.entries()) {
    const value = plainValue(line);
    const quoted = quotedValue.test(value);
    if ((!quoted && !paddedValue.test(value)) || !texts.has(value)) continue;
    const message = quoted
      ? 'the typographic quotes around this value are part of it; replace them with `"`, or put `"` around them if they are intended'
      : 'a no-break or other special space is part of this value; remove it, or put the value in `"` if it is intended';
    return { line: index + 1, message };
  }
  return null;
}

/** The text after `key: ` or `- `; `` if the line has neither. */
function plainValue(line: string): string {
  const start = /^ *(?:- +)*(?:[\w.$/-]+: +)?/.exec(line)?.[0] ?? '';
  if (start.trim() === '') return '';
  const comment = line.indexOf(' #', start.length);
  let end = comment === -1 ? line.length : comment;
  while (line[end - 1] === ' ') end--;
  return line.slice(start.length, end);
}

/** YAML would read a comment in JSON as part of a key or value, and the field after it would be lost. */
export function jsonComment(source: string): YamlMistake | null {
  if (!/^(?:---)?\s*(?:[{[]|\/[/*])/.test(source) || !/\/[/*]/.test(source)) return null;
  let first = -1;
  const token = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"?|\/\/.*|\/\*[^]*?(?:\*\/|$)/g;
  const rest = source.replace(token, (text, at: number) => {
    if (text.startsWith('"')) return text;
    if (first === -1) first = at;
    return '';
  });
  if (first === -1 || tryJson(rest.replace(/^---/, '')) === undefined) return null;
  const message = 'JSON has no comments; remove this one, or write YAML, where a comment starts with `#`';
  return { line: source.slice(0, first).split('\n').length, message };
}
