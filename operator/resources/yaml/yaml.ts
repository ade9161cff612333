// Parses YAML and JSON into plain values, one document at a time, so that a broken document does not affect the rest of
// its file. This is the only entry point to the parser. Nesting is limited to 100 levels, aliases may not expand to
// more than a file may hold, and a recursive alias is refused. Errors come with their line. documents.ts interprets the
// documents.

import {
  constructFromEvents,
  CORE_SCHEMA,
  dump,
  type Event,
  FAILSAFE_SCHEMA,
  mergeTag,
  parseEvents,
  YAMLException,
  DEFAULT_SCALAR_STYLE_RULES,
  SCALAR_STYLE,
  type ScalarStyleRule,
} from 'js-yaml';
import { listOf } from '#proxy/common/primitives/mapping.ts';
import { escapeControlsInLines } from '#proxy/common/primitives/text/control-characters.ts';
import { quoted, sizeText, someOf } from '#proxy/common/primitives/text/wording.ts';
import { keepLongNumbers } from '../pipeline/long-numbers.ts';
import { withoutMembers } from './egctl-export.ts';
import { withLooseIndentation } from './indentation.ts';
import { readAsKubectl, rememberReading } from './kubectl-reading.ts';
import { withoutRepeatedKeys } from './repeated-keys.ts';
import { jsonComment, pastedInto, type YamlMistake, explainParseError } from './yaml-reasons.ts';

export const maxFileBytes = 8 * 1024 * 1024;

export interface YamlDocument {
  /** The one-based line of its first content. */
  readonly line: number;
  readonly value: unknown;
  readonly source: YamlSource;
}

/** The text between two `---` markers, starting at `line`. With `...`, it can hold several documents. */
export interface YamlSource {
  readonly text: string;
  readonly line: number;
  readonly index: number;
}

export interface YamlProblem {
  readonly code: 'InvalidYaml' | 'FileTooLarge' | 'PastedCharacter' | 'RepeatedKey';
  readonly line: number;
  readonly message: string;
}

/** A document's text, parsed. Equal texts give the same object, so a caller may keep it. */
export type YamlPart =
  /** `offset`: lines before its first content. */
  | {
      readonly values: readonly unknown[];
      readonly offset: number;
      readonly problem: null;
      readonly doubt: YamlProblem | null;
    }
  | { readonly values: null; readonly problem: YamlProblem };

export interface YamlText {
  readonly documents: readonly YamlDocument[];
  readonly problems: readonly YamlProblem[];
  /** Text that parses but may not mean what was intended. */
  readonly doubts: readonly YamlProblem[];
  /** Keyed by text. Pass it to the next call, so that only changed parts are parsed again. */
  readonly parts: ReadonlyMap<string, YamlPart>;
}

export function readYaml(text: string, known: Pick<YamlText['parts'], 'get'> = new Map()): YamlText {
  const documents: YamlDocument[] = [];
  const problems: YamlProblem[] = [];
  const doubts: YamlProblem[] = [];
  const parts = new Map<string, YamlPart>();
  for (const { text: source, line } of split(withoutMembers(plainLines(text)))) {
    const part = known.get(source) ?? parts.get(source) ?? parsePart(source);
    parts.set(source, part);
    const placed = (problem: YamlProblem): YamlProblem => ({ ...problem, line: problem.line + line - 1 });
    if (part.problem !== null) {
      problems.push(placed(part.problem));
      continue;
    }
    if (part.doubt !== null) doubts.push(placed(part.doubt));
    for (const [index, value] of part.values.entries()) {
      if (value !== null) documents.push({ line: line + part.offset, value, source: { text: source, line, index } });
    }
  }
  return { documents, problems, doubts, parts };
}

/** The text of each document with its marker and comments. Joined, they are the whole text with LF line ends. */
export function documentTexts(text: string): string[] {
  return [...split(plainLines(text))].map((part) => part.text);
}

/** CR LF, CR and LF are equivalent line endings. Concatenated files can contain byte order marks in the middle. */
function plainLines(text: string): string {
  const lines = text.includes('\r') ? text.replace(/\r\n?/g, '\n') : text;
  return lines.includes('\ufeff') ? lines.replace(/^\ufeff/gm, '') : lines;
}

/** The library leaves direction marks as they are, and only double quotes allow escapes. */
const quoteControls: ScalarStyleRule = (layout) => {
  const { value } = layout.node;
  if (escapeControlsInLines(value) !== value) layout.style = SCALAR_STYLE.DOUBLE_QUOTED;
};
const scalarStyleRules = [...Object.values(DEFAULT_SCALAR_STYLE_RULES), quoteControls];

/** Writes one human-readable document, without line folding, aliases or raw control characters. */
export function writeYaml(value: unknown): string {
  return escapeControlsInLines(dump(value, { lineWidth: -1, noRefs: true, scalarStyleRules }));
}

/** Splits at every line that begins with `---`. No scalar may contain such a line (YAML 1.2.2, 9.1.2). */
function* split(text: string): Generator<{ text: string; line: number }> {
  const marker = /^---(?=[ \t\n]|$)/gm;
  let start = 0;
  let line = 1;
  for (let match = marker.exec(text); match !== null; match = marker.exec(text)) {
    if (match.index > start) {
      const part = text.slice(start, match.index);
      if (!isDirectives(part)) {
        yield { text: part, line };
        line += newlines(part);
        start = match.index;
      }
    }
  }
  if (start < text.length) yield { text: text.slice(start), line };
}

/** `%YAML 1.2` and comments precede the marker of the document that they belong to. */
function isDirectives(part: string): boolean {
  return part.startsWith('%') || /^(?:\s*(?:#[^\n]*)?\n)+%/.test(part.slice(0, 4096)) ? !/^[^%#\s]/m.test(part) : false;
}

function newlines(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count++;
  return count;
}

/** The number of leading lines that are empty, comments or bare markers. */
export function contentOffset(source: string): number {
  for (let offset = 0, start = 0; offset < 1000; offset++) {
    const end = source.indexOf('\n', start);
    if (!/^(?:---)?\s*(?:#.*)?$/.test(source.slice(start, end === -1 ? undefined : end))) return offset;
    if (end === -1) break;
    start = end + 1;
  }
  return 0;
}

const coreSchema = CORE_SCHEMA.withTags(mergeTag);

function parsePart(source: string): YamlPart {
  const comment = jsonComment(source);
  if (comment !== null) return { values: null, problem: { code: 'InvalidYaml', ...comment } };
  let loaded: Loaded;
  try {
    loaded = withLooseIndentation(source, load);
  } catch (error) {
    return { values: null, problem: { code: 'InvalidYaml', ...whatIsWrong(error, source) } };
  }
  const { values, repetition } = loaded;
  const found = values.filter((value) => value !== null);
  const problem = source.includes('*') ? expansionProblem(found) : null;
  if (problem !== null) return { values: null, problem };
  const { wrong, doubtful } = pastedInto(found, source);
  if (wrong !== null) return { values: null, problem: { code: 'InvalidYaml', ...wrong } };
  const doubt: YamlProblem | null = doubtful === null ? repetition : { code: 'PastedCharacter', ...doubtful };
  const exact = listOf(keepLongNumbers(values, source, () => loadAsText(source)));
  rememberReading(exact, readAsKubectl(loaded.events, loaded.source) ?? undefined);
  return { values: exact, offset: contentOffset(source), problem, doubt };
}

/** Reads every scalar as a string. Null if the source has a tag such as `!!int`, which asks for another type. */
function loadAsText(source: string): unknown {
  try {
    return withLooseIndentation(source, (text) => load(text, FAILSAFE_SCHEMA.withTags(mergeTag))).values;
  } catch (error) {
    if (error instanceof YAMLException) return null;
    throw error;
  }
}

interface Loaded {
  readonly values: unknown[];
  readonly repetition: YamlProblem | null;
  /** `events` refer to this text, which may have more indentation than the document. */
  readonly source: string;
  readonly events: Event[];
}

function load(source: string, schema = coreSchema): Loaded {
  const constructing = { source, schema, maxAliases: 10_000 };
  const all = parseEvents(source, { maxDepth: 100 });
  try {
    return { values: constructFromEvents(all, constructing), repetition: null, source, events: all };
  } catch (error) {
    if (!(error instanceof YAMLException) || error.reason !== 'duplicated mapping key') throw error;
    const { events, repeated } = withoutRepeatedKeys(all, source);
    const names = someOf([...new Set(repeated.map(({ name }) => quoted(name)))], 5).join(', ');
    const message = `the labels or annotations repeat ${names}, and the last value counts, as with kubectl; remove the others`;
    const line = newlines(source.slice(0, repeated[0]?.offset)) + 1;
    const values = constructFromEvents(events, constructing);
    return { values, repetition: { code: 'RepeatedKey', line, message }, source, events };
  }
}

function whatIsWrong(error: unknown, source: string): YamlMistake {
  if (error instanceof YAMLException) {
    const reason = typeof error.reason === 'string' ? error.reason : 'not readable';
    return explainParseError(reason, (error.mark?.line ?? 0) + 1, source);
  }
  // The parser's documentation says to catch every error. A range error on hostile input is a finding, not a crash.
  return { line: 1, message: error instanceof Error ? error.message : 'not readable' };
}

function expansionProblem(values: readonly unknown[]): YamlProblem | null {
  const sizes = new Map<object, number>();
  const size = (value: unknown): number => {
    if (typeof value === 'string') return value.length + 2;
    if (typeof value !== 'object' || value === null) return 4;
    const known = sizes.get(value);
    if (known !== undefined) return known;
    sizes.set(value, Infinity); // met again below itself: an alias into itself has no end
    let total = 2;
    for (const [key, member] of Object.entries(value))
      total += (Array.isArray(value) ? 1 : key.length + 3) + size(member);
    sizes.set(value, total);
    return total;
  };
  const total = values.reduce<number>((sum, value) => sum + size(value), 0);
  if (total <= maxFileBytes) return null;
  const message =
    total === Infinity
      ? 'an alias contains itself; write the value out'
      : `the aliases expand to more than ${sizeText(maxFileBytes)}; write out what they repeat`;
  return { code: 'FileTooLarge', line: 1, message };
}
