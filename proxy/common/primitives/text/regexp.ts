// The only importer of re2js. Patterns are untrusted, so matching must be linear in the text for any pattern. RE2
// guarantees that and has the syntax and semantics of Go's regexp, which Easegress objects were written for: no
// lookaround or backreferences. Patterns without special characters never reach the engine.
//
// There is one difference from Go: `.` also matches a line break. The inputs are decoded paths and query values, not
// lines, and `/admin/x%0a` must not slip past `^/admin/.*$` into a more permissive rule. `(?-s)` restores Go's
// behaviour.

import { RE2JS } from 're2js';
import { isWordCharacter, meteredSearch } from './metered-search.ts';
import { mayStartWith, requiredPrefixes } from './regexp-prefixes.ts';
import { isSimpleText, simpleRegexp, withoutVariableCount } from './simple-regexp.ts';
import { abridged } from './wording.ts';

/** Longer patterns are refused: the automaton grows with them. */
export const maxPatternLength = 4096;

/**
 * Maximum size of a pattern with its counted repetitions expanded. Without it, 4 KB could take hundreds of megabytes.
 */
const maxWrittenOut = 20_000;

const maxCached = 2048;

/**
 * Bytes of cached states per expression. Most need a few KB. One such as `a.{30}b$` has a state for every input and is
 * then matched without the cache, at about 35 ns per character and unit of `size`.
 */
const maxStateBytes = 64 * 1024;

/**
 * The budget for a series of matches, in characters of text times expression size: a third of a second in the worst
 * case. A hundred typical expressions stay within it on a path of 2,000 characters.
 */
export const maxEffort = 10_000_000;
let effort = 0;
let isMetered = false;
let isAccountShared = false;

/** Throws EffortError for texts that are too long for their expressions. */
function spend(steps: number): void {
  effort += steps;
  if (effort > maxEffort) throw new EffortError();
}

/** An instruction of metered-search.ts takes about half the time of a step. */
function spendVisits(visits: number): void {
  spend(visits / 2);
}

/** Above this size, the states of a count overflow their cache, and re2js is slower than a metered search. */
const maxCachedSize = 256;

/**
 * Starts a new matching budget, for another request or another decision. Each match is charged for its worst case, which
 * suits paths and headers. Callers that search whole bodies pass `meters`, and pay for the work that was done.
 */
export function beginEffort(meters = false): void {
  if (isAccountShared) return;
  effort = 0;
  isMetered = meters;
}

/** Runs `ask` under one budget, for a decision with several evaluations. Inside, beginEffort() does nothing. */
export function withSharedBudget<T>(ask: () => T): T {
  beginEffort();
  isAccountShared = true;
  try {
    return ask();
  } finally {
    isAccountShared = false;
  }
}

export class EffortError extends Error {
  constructor() {
    super(
      `the path or a value is too long for the regular expressions of the route: size times length may be at most ${maxEffort}`,
    );
    this.name = 'EffortError';
  }
}

/** All methods throw EffortError, see beginEffort(). */
export interface Regexp {
  readonly pattern: string;
  /** True when some part of `text` matches. */
  test(text: string): boolean;
  testWhole(text: string): boolean;
  /** Replaces every match, with Go's template syntax: `$1`, `$name`, `${name}`, `$$`. Unknown groups are empty. */
  replaceAll(text: string, replacement: string): string;
  /**
   * Like replaceAll(), but returns pieces that alternate between text from `replacement` and text from `source`, which
   * is as long as `text`.
   */
  replacedPieces(text: string, replacement: string, source: string): string[];
  /** The match positions from left to right, as in Go's FindAll. `maxMatches` limits their number; < 0 = all. */
  matches(text: string, maxMatches: number): [start: number, end: number][];
  /** The first group of the first match; null if there is no match or no group. */
  firstGroup(text: string): string | null;
  /** The first match, followed by its groups; null without a match. */
  groups(text: string): readonly (string | undefined)[] | null;
  readonly groupCount: number;
  readonly groupNames: Readonly<Record<string, number>>;
}

export class RegexpError extends Error {
  /** What is wrong, without the pattern. */
  readonly reason: string;

  constructor(pattern: string, reason: string) {
    super(`${quote(pattern)} is not a valid regular expression: ${reason}`);
    this.name = 'RegexpError';
    this.reason = reason;
  }
}

const cache = new Map<string, Regexp>();

/** Throws RegexpError. Equal patterns share one automaton while they are in use. */
export function compile(pattern: string): Regexp {
  const known = cache.get(pattern);
  if (known !== undefined) return known;
  if (pattern.length > maxPatternLength) {
    throw new RegexpError(pattern, `it is longer than ${maxPatternLength} characters`);
  }
  const size = writtenOut(pattern);
  if (size > maxWrittenOut) throw new RegexpError(pattern, 'it is too large after expanding its repetitions');
  const regexp = new LinearRegexp(pattern, size, compileRe2(pattern));
  if (cache.size >= maxCached) {
    // Evict the oldest. Its holders keep it, but later compilations no longer share it.
    for (const oldest of cache.keys()) {
      cache.delete(oldest);
      break;
    }
  }
  cache.set(pattern, regexp);
  return regexp;
}

/**
 * The literal prefix of every match of a pattern that is anchored at the start (`^/api/v1/.*` gives `/api/v1/`),
 * otherwise ``. It lets a table of many patterns be searched by prefix. The result is conservative: the scan gives up
 * on alternatives, flags and unknown escapes.
 */
export function anchoredLiteral(pattern: string): string {
  if (pattern.charCodeAt(0) !== caret || pattern.includes('|')) return '';
  let literal = '';
  for (let i = 1; i < pattern.length; i++) {
    const c = pattern[i] as string;
    if (c === '\\') {
      const next = pattern[i + 1];
      // After an empty `\Q\E`, as after flags, a star applies to the preceding character.
      if (next === 'Q') return withoutLast(literal);
      if (next === undefined || !punctuation.includes(next)) return literal;
      literal += next;
      i++;
    } else if (optional.includes(c) || pattern.startsWith('(?', i)) {
      return withoutLast(literal); // the character before it may be missing
    } else if (special.includes(c)) {
      return literal;
    } else {
      literal += c;
    }
  }
  return literal;
}

export function quoteRegexp(text: string): string {
  return text.replaceAll(/[\\^$.|?*+()[\]{}]/g, String.raw`\$&`);
}

const caret = 0x5e;
const special = '\\^$.|?*+()[]{}';
const punctuation = '\\^$.|?*+()[]{}/-_~%@=&,:;!#"\'<> ';
const optional = '?*{';

class LinearRegexp implements Regexp {
  readonly pattern: string;
  /** Characters, with counted repetitions expanded. A match takes at most this times the text length. */
  private readonly size: number;
  private readonly re2: RE2JS;
  private readonly simple: RegExp | null;
  /** As `size`, for a match by `simple`. */
  private readonly simpleSize: number;
  private readonly literal: string;
  /** A text that starts with none of these prefixes cannot match, and is not charged to the budget. */
  private readonly prefixes: readonly string[];
  private readonly shape: 'anywhere' | 'start' | 'end' | 'whole' | 'none';
  private isBounded = false;
  private template = '';
  private parts: readonly TemplatePart[] = [];

  constructor(pattern: string, size: number, re2: RE2JS) {
    this.pattern = pattern;
    this.size = size;
    this.re2 = re2;
    const atStart = pattern.startsWith('^');
    const atEnd = pattern.endsWith('$') && !pattern.endsWith('\\$');
    const inner = pattern.slice(atStart ? 1 : 0, atEnd ? pattern.length - 1 : pattern.length);
    const literal = literalOf(inner);
    this.literal = literal ?? '';
    this.simple = literal === null ? simpleRegexp(pattern) : null;
    this.simpleSize = this.simple === null ? size : writtenOut(withoutVariableCount(pattern));
    this.prefixes = requiredPrefixes(re2.re2().prog);
    if (literal === null) this.shape = 'none';
    else if (atStart) this.shape = atEnd ? 'whole' : 'start';
    else this.shape = atEnd ? 'end' : 'anywhere';
  }

  test(text: string): boolean {
    switch (this.shape) {
      case 'anywhere':
        return text.includes(this.literal);
      case 'start':
        return text.startsWith(this.literal);
      case 'end':
        return text.endsWith(this.literal);
      case 'whole':
        return text === this.literal;
      case 'none':
        return mayStartWith(text, this.prefixes) && this.search(text);
      default:
        return this.shape satisfies never;
    }
  }

  private search(text: string): boolean {
    const simple = this.simple !== null && isSimpleText(text) ? this.simple : null;
    const size = simple === null ? this.size : this.simpleSize;
    // The engines are faster, so they get the first quarter of the budget.
    if (isMetered && (size > maxCachedSize || effort + text.length * size > maxEffort / 4))
      return this.metered(text, 0, -1) !== null;
    if (simple === null) return this.engine(text.length).test(text);
    spend(text.length * size);
    return simple.test(text);
  }

  testWhole(text: string): boolean {
    return this.shape === 'none' ? this.engine(text.length).testExact(text) : text === this.literal;
  }

  replaceAll(text: string, replacement: string): string {
    let out = '';
    this.replace(text, replacement, (written, start, end) => (out += written + text.slice(start, end)));
    return out;
  }

  replacedPieces(text: string, replacement: string, source: string): string[] {
    const pieces: string[] = [];
    this.replace(text, replacement, (written, start, end) => pieces.push(written, source.slice(start, end)));
    return pieces;
  }

  /** Passes the result to `add` in steps: text from the replacement, then a range of `text`. */
  private replace(text: string, replacement: string, add: (written: string, start: number, end: number) => void): void {
    if (replacement !== this.template) {
      // A path has one replacement, so remembering the last one parses each once.
      this.parts = parseTemplate(replacement, this.re2.namedGroups());
      this.template = replacement;
    }
    const { parts } = this;
    const groups = parts.reduce<number>((most, part) => (typeof part === 'number' ? Math.max(most, part) : most), 0);
    const find = this.finder(text, Math.min(groups, this.groupCount));
    let copied = 0;
    let from = 0;
    // As in Go: an empty match directly after another match is not replaced, and each iteration advances by at least
    // one character.
    while (from <= text.length) {
      const found = find(from);
      if (found === null) break;
      const [start = 0, end = 0] = found;
      add('', copied, start);
      if (end > copied || start === 0) {
        for (const part of parts) {
          if (typeof part === 'string') add(part, 0, 0);
          else if (2 * part < found.length) add('', found[2 * part] ?? -1, found[2 * part + 1] ?? -1);
        }
      }
      copied = end;
      const step = (text.codePointAt(from) ?? 0) > 0xffff ? 2 : 1;
      from = from + step > end ? from + step : end;
    }
    add('', copied, text.length);
  }

  matches(text: string, maxMatches: number): [start: number, end: number][] {
    const find = this.finder(text, 0);
    const found: [start: number, end: number][] = [];
    let from = 0;
    let formerEnd = -1;
    while (from <= text.length && (maxMatches < 0 || found.length < maxMatches)) {
      const [start, end] = find(from) ?? [];
      if (start === undefined || end === undefined) break;
      // An empty match directly after another match is ignored.
      if (end > from || start !== formerEnd) found.push([start, end]);
      from = end > from ? end : from + ((text.codePointAt(from) ?? 0) > 0xffff ? 2 : 1);
      formerEnd = end;
    }
    return found;
  }

  firstGroup(text: string): string | null {
    const matcher = this.engine(text.length).matcher(text);
    return matcher.groupCount() > 0 && matcher.find() ? (matcher.group(1) ?? '') : null;
  }

  groups(text: string): readonly (string | undefined)[] | null {
    if (!mayStartWith(text, this.prefixes)) return null;
    if (this.simple !== null && isSimpleText(text)) {
      spend(text.length * this.simpleSize);
      return this.simple.exec(text);
    }
    const matcher = this.engine(text.length).matcher(text);
    if (!matcher.find()) return null;
    return Array.from({ length: matcher.groupCount() + 1 }, (_, group) => matcher.group(group) ?? undefined);
  }

  get groupCount(): number {
    return this.re2.groupCount();
  }

  get groupNames(): Readonly<Record<string, number>> {
    return this.re2.namedGroups();
  }

  /** Returns a search for the next match. It gives the start and end of the match, and of the first `groups` groups. */
  private finder(text: string, groups: number): (from: number) => number[] | null {
    if (isMetered) return (from) => this.metered(text, from, groups);
    const matcher = this.engine(0).matcher(text);
    return (from) => {
      // Each search may scan all the remaining text and still match only the next character.
      spend((text.length - from) * this.size);
      if (!matcher.find(from)) return null;
      const positions: number[] = [];
      for (let group = 0; group <= groups; group++) positions.push(matcher.start(group), matcher.end(group));
      return positions;
    };
  }

  private metered(text: string, from: number, groups: number): number[] | null {
    const { prog, prefix } = this.re2.re2();
    return meteredSearch(prog, text, { from, groups, prefix: prefix ?? '', spend: spendVisits });
  }

  private engine(characters: number): RE2JS {
    spend(characters * this.size);
    if (!this.isBounded) {
      this.isBounded = true;
      const { dfa } = this.re2.re2();
      dfa.stateBudget = maxStateBytes;
      dfa.memBudget = maxStateBytes;
    }
    return this.re2;
  }
}

type TemplatePart = string | number;

/** Go's Regexp.Expand: `$name` takes the longest run of letters, digits and `_`, so `$1x` is the group called `1x`. */
function parseTemplate(template: string, named: Readonly<Record<string, number>>): TemplatePart[] {
  const parts: TemplatePart[] = [];
  let text = '';
  let i = 0;
  while (i < template.length) {
    const dollar = template.indexOf('$', i);
    if (dollar === -1) {
      text += template.slice(i);
      break;
    }
    text += template.slice(i, dollar);
    i = dollar + 1;
    if (template[i] === '$') {
      text += '$';
      i++;
      continue;
    }
    const braced = template[i] === '{';
    let end = braced ? i + 1 : i;
    while (end < template.length && isWordCharacter(template.charCodeAt(end))) end++;
    const name = template.slice(braced ? i + 1 : i, end);
    if (name === '' || (braced && template[end] !== '}')) {
      text += '$'; // malformed: the dollar sign stands for itself
      continue;
    }
    i = braced ? end + 1 : end;
    const group = isNumber(name) ? Number(name) : named[name];
    if (group !== undefined) {
      parts.push(text, group);
      text = '';
    }
  }
  parts.push(text);
  return parts;
}

/** The size of a pattern with its counted repetitions expanded; arbitrary for an invalid pattern. */
export function writtenOut(pattern: string): number {
  // The length alone rules it out, and it may be a megabyte long.
  if (pattern.length > maxPatternLength) return pattern.length;
  /** Sizes of the open groups, starting with the whole pattern. */
  const open = [0];
  /** Size of the item that a following count would repeat. */
  let last = 0;
  let classes = 0;
  let groups = 0;
  const folds = /\(\?[a-z]*i/i.test(pattern);
  // Quoted text, an escape, a class, a count, a bracket or a character. An unterminated class consumes the rest,
  // because searching for the end of each one would take quadratic time.
  const piece = /\\Q(.*?)(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.?|[^\]\\])*(?:\]|$)|\{(\d+)(?:,(\d*))?\}|[^]/gs;
  for (const [text, quoted, least, maxMatches] of pattern.matchAll(piece)) {
    if (text === '(') {
      groups++;
      open.push(0);
      last = 0;
      continue;
    }
    if (text === ')') last = open.length > 1 ? (open.pop() as number) : 0;
    else if (least !== undefined) last *= Math.max(0, Number(maxMatches || least) - 1);
    else last = quoted === undefined ? 1 : quoted.length;
    if (quoted === undefined) classes += classCost(text, folds);
    open[open.length - 1] = (open.at(-1) as number) + last;
  }
  return open.reduce((sum, size) => sum + size, Math.round(classes) + groups);
}

/** `\pL` has hundreds of ranges and takes as long to parse as this many characters. */
const unicodeClass = 32;
/** Case folding visits every code point of a range. This many cost as much as one character. */
const foldedAtOnce = 32;

/** The cost of parsing a class, in characters. A following count does not multiply it. */
function classCost(piece: string, folds: boolean): number {
  if (piece.length < 2) return 0;
  let cost = unicodeClass * (piece.match(/\\p/gi)?.length ?? 0);
  if (!piece.startsWith('[')) return cost;
  cost += piece.length;
  if (!folds) return cost;
  for (const [, hex, end = ''] of piece.matchAll(/-(?:\\x\{(\w*)\}|([^]))/gu)) {
    cost += (hex === undefined ? (end.codePointAt(0) ?? 0) : Number.parseInt(hex, 16) || 0) / foldedAtOnce;
  }
  return cost;
}

export function compileRe2(pattern: string): RE2JS {
  // In the bundle, the first access loads re2js. If that fails, the pattern is not to blame.
  const flags = RE2JS.DOTALL;
  try {
    return RE2JS.compile(pattern, flags);
  } catch (error) {
    const reason = error instanceof Error ? error.message.replace('error parsing regexp: ', '') : 'unknown';
    // Hide the flag that was prepended to the user's pattern.
    throw new RegexpError(pattern, reason.replace('`(?s)', '`'));
  }
}

/** The text that `pattern` stands for when it has no operator, else null. */
function literalOf(pattern: string): string | null {
  let literal = '';
  for (let i = 0; i < pattern.length; i++) {
    const c = pattern[i] as string;
    if (c === '\\') {
      const next = pattern[i + 1];
      if (next === undefined || !punctuation.includes(next)) return null;
      literal += next;
      i++;
    } else if (special.includes(c)) {
      return null;
    } else {
      literal += c;
    }
  }
  return literal;
}

function withoutLast(text: string): string {
  const last = text.charCodeAt(text.length - 1);
  return text.slice(0, last >= 0xdc00 && last <= 0xdfff ? -2 : -1);
}

function isNumber(name: string): boolean {
  for (let i = 0; i < name.length; i++) {
    const c = name.charCodeAt(i);
    if (c < 0x30 || c > 0x39) return false;
  }
  return name.length < 6;
}

function quote(pattern: string): string {
  return `"${abridged(pattern, 80)}"`;
}
