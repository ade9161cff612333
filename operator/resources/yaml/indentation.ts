// YAML 1.2 wants the later lines of a quoted text, or of a list or map in brackets, to be indented more than their key.
// kubectl's parser has no such rule, and many manifests have a closing bracket right below its key. Leading spaces mean nothing
// in such lines, so this file adds the missing spaces. Every line keeps its number.

import { YAMLException } from 'js-yaml';

/** Parses YAML. If the parser reports a line with too little indentation, indents that line and parses again. */
export function withLooseIndentation<T>(text: string, parse: (text: string) => T): T {
  try {
    return parse(text);
  } catch (error) {
    if (!(error instanceof YAMLException) || error.reason !== 'deficient indentation') throw error;
    return parse(indented(text));
  }
}

/**
 * The most spaces that are added for each character of the text. The limit keeps time and memory linear, even if many short
 * lines follow a key that is indented by thousands of spaces.
 */
const maxGrowth = 8;

function indented(text: string): string {
  const pieces: string[] = [];
  let copied = 0;
  let allowance = 4096 + text.length * maxGrowth;
  for (const { start, end, column } of enclosedValues(text)) {
    // A line with `...` ends the document, even within quotes.
    const value = text.slice(start, end).replaceAll(/\n(?!\.{3}\s) */g, (lineStart) => {
      const missing = Math.max(0, column + 2 - lineStart.length);
      allowance -= missing;
      return allowance < 0 ? lineStart : lineStart + ' '.repeat(missing);
    });
    pieces.push(text.slice(copied, start), value);
    copied = end;
  }
  return pieces.join('') + text.slice(copied);
}

interface EnclosedValue {
  readonly start: number;
  readonly end: number;
  /** The column of the key or dash that the value belongs to. */
  readonly column: number;
}

/** Finds the values in quotes or brackets, up to the first value that is not closed, which the parser then reports. */
function* enclosedValues(text: string): Generator<EnclosedValue> {
  let column = -1;
  // In a plain or block scalar, the lines that are indented more than its key are only text.
  let isInScalar = false;
  for (let at = 0; at < text.length; at = after(/[^\n]*\n?/y, text, at)) {
    const lineStart = at;
    at = after(/ */y, text, at);
    if (after(lineEnd, text, at) !== -1 || (isInScalar && at - lineStart > column)) continue;
    for (let next = afterEntry(text, at); next !== -1; next = afterEntry(text, at))
      [column, at] = [at - lineStart, next];
    const start = after(properties, text, at);
    isInScalar = !isEnclosed(text, start) && after(lineEnd, text, start) === -1;
    if (!isEnclosed(text, start)) continue;
    const { end, isClosed } = enclosedEnd(text, start);
    if (isClosed && after(lineEnd, text, end) === -1) return;
    yield { start, end, column };
    if (!isClosed) return;
    at = end;
  }
}

/** Where the value begins if a dash, a question mark or a key is at `at`; otherwise -1. */
function afterEntry(text: string, at: number): number {
  const indicator = after(/[-?:](?=\s)[ \t]*/y, text, at);
  if (indicator !== -1) return indicator;
  const start = after(properties, text, at);
  const end = isEnclosed(text, start) ? enclosedEnd(text, start).end : after(plainText, text, start);
  return after(/[ \t]*:(?=\s)[ \t]*/y, text, end);
}

function isEnclosed(text: string, at: number): boolean {
  return /["'[{]/.test(text.charAt(at));
}

/** What may precede a value: the marker of a document, an anchor and a tag. */
const properties = /(?:(?<![^\n])---[ \t]*)?(?:[&!]\S*[ \t]*){0,2}/y;
const plainText = /[^]*?(?=:\s|(?<=\s)#|\n|$)/y;
const lineEnd = /[ \t]*(?:\n|$|(?<=^|\s)#)/y;

/** The end of what a sticky expression matches at `at`, or -1. */
function after(sticky: RegExp, text: string, at: number): number {
  sticky.lastIndex = at;
  return sticky.test(text) ? sticky.lastIndex : -1;
}

const quotedText = /"[^"\\]*(?:\\[^][^"\\]*)*"|'[^']*(?:''[^']*)*'(?!')/y;
/** Within brackets: white space, a comment, an indicator, an anchor or tag, or a plain scalar. */
const otherToken = /\s+|#[^\n]*|[[\]{},:?]|[&!][^\s,[\]{}]*|[^][^]*?(?=[[\]{},]|:\s|\s#|$)/y;

/**
 * Finds the end of the value in quotes or brackets at `start`. If the value is not closed, `end` is the probable place of
 * the mistake. Lines are only indented up to that place, so that the parser reports its error there.
 */
function enclosedEnd(text: string, start: number): { end: number; isClosed: boolean } {
  let [at, depth] = [start, 0];
  do {
    const first = text.charAt(at);
    if (first === '') return { end: start, isClosed: false };
    const isQuoted = first === '"' || first === "'";
    const end = after(isQuoted ? quotedText : otherToken, text, at);
    // After a forgotten quote, the next opening quote seems to close the text, and more text follows it.
    const isTorn = isQuoted && after(/[\s,:\]}]|$/y, text, end) === -1 && text.slice(at, end).includes('\n');
    if (end === -1 || isTorn) return { end: at, isClosed: false };
    depth += Number('[{'.includes(first)) - Number(']}'.includes(first));
    at = end;
  } while (depth > 0);
  return { end: at, isClosed: true };
}
