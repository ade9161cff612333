// Parses YAML from templates and bodies with Go's types: 5 is an int, 5.0 a float64.
//
// Templates print text from requests. In quotes and blocks it cannot do harm (yaml-places.ts). Elsewhere a line break or a
// comma could start a new field, so an action may print whole maps and lists, but not add keys to a map of the template:
//
//   headers: {X-Name: [{{ .req.Header.Get "X-Name" }}]}     is rejected for `a], X-Admin: [yes`
//
// Values that fill whole lines and start with a key are allowed, such as `{{ .data.PIPELINE.moreHeaders }}`.

import {
  CORE_SCHEMA,
  FAILSAFE_SCHEMA,
  NOT_RESOLVED,
  constructFromEvents,
  defineScalarTag,
  mergeTag,
  nullCoreTag,
  parseEvents,
  YAMLException,
} from 'js-yaml';
import { readInt } from '../constants.ts';
import { Fault, LimitFault } from '../errors.ts';
import { maxDepth, spendMemory } from '../limits.ts';
import { parseAroundJson } from './yaml-json.ts';
import { type Inserted, placeValues } from './yaml-places.ts';

const maxAliases = 1000;

/** Memory for a value while it is parsed. Most of it is the parser's events; a quarter is retained. */
const nodeBytes = 144;
export const keptOfParsing = 1 / 4;

/** Each line, and each escape in quotes, is a separate piece while a scalar is assembled. */
const pieceBytes = 32;
const piece = /[\r\n\\]|''/g;

/** The parser has no limit or callback for the number of nodes, but it compares each node's depth with this value. */
const countingDepth = {
  valueOf(): number {
    spendMemory(nodeBytes);
    return maxDepth;
  },
  toString: () => String(maxDepth),
} as unknown as number;

/** May start an empty item or pair, for which the parser builds nodes without that comparison. */
const emptyNode = /-[ \t]*[\r\n#]|\?\s/g;

/** Integers of Go's yaml.v3, including `0x1f`, `0o17`, `017` and `1_000`. */
const intTag = defineScalarTag<bigint | number>('tag:yaml.org,2002:int', {
  implicit: true,
  implicitFirstChars: Array.from('-+0123456789'),
  resolve(source) {
    const value = source.length <= 80 ? readInt(source) : null;
    if (value === null) return NOT_RESOLVED;
    return BigInt.asIntN(64, value) === value ? value : Number(value);
  },
  identify: () => false,
});

const typed = CORE_SCHEMA.withTags(mergeTag, intTag);
const texts = FAILSAFE_SCHEMA.withTags(mergeTag, nullCoreTag);

export interface YamlOptions {
  /** Returns all scalars as strings, exactly as written. */
  readonly asTexts?: boolean;
  /** What actions have printed, in order. */
  readonly inserted?: readonly Inserted[];
}

/** Returns the first document, or null. Throws Fault. */
export function parseYaml(text: string, { asTexts = false, inserted = [] }: YamlOptions = {}): unknown {
  const parse = (source: string, values: readonly Inserted[]): unknown => parseDocument(source, values, asTexts);
  return parseAroundJson(text, { inserted, asTexts }, parse) ?? parse(text, inserted);
}

function parseDocument(text: string, inserted: readonly Inserted[], asTexts: boolean): unknown {
  if (inserted.length > 0) spendMatches(text, piece, pieceBytes);
  const { text: source, free } = inserted.length === 0 ? { text, free: [] } : placeValues(text, inserted);
  let documents: unknown[];
  try {
    const events = meteredEvents(source);
    if (free.length > 0) checkKeys(source, events, free);
    documents = constructFromEvents(events, { source, schema: asTexts ? texts : typed, maxAliases });
  } catch (error) {
    if (error instanceof Fault) throw error;
    if (error instanceof YAMLException && error.reason.includes('maxDepth'))
      throw new LimitFault(`the YAML is nested more than ${maxDepth} levels deep`);
    if (error instanceof YAMLException && error.reason.includes('maxAliases'))
      throw new LimitFault(`the YAML has more than ${maxAliases} aliases`);
    // The parser may throw anything. Its message quotes the text, which may contain secrets.
    throw new Fault(`invalid YAML${lineOf(error)}`);
  }
  if (source.includes('*')) spendAliases(documents[0], new Map());
  return documents[0] ?? null;
}

/** Charges each alias of a map or list like a copy, because whatever prints or walks it has that work. Returns the bytes. */
function spendAliases(value: unknown, sizes: Map<object, number>): number {
  if (typeof value !== 'object' || value === null) return nodeBytes + (typeof value === 'string' ? value.length : 0);
  const known = sizes.get(value);
  if (known !== undefined) {
    spendMemory(known);
    return known;
  }
  // An alias inside its own anchor never ends.
  sizes.set(value, Number.POSITIVE_INFINITY);
  const size = Object.values(value).reduce((sum: number, member) => sum + spendAliases(member, sizes), nodeBytes);
  sizes.set(value, size);
  return size;
}

/** The parser's events, within the limit of withMemory(). Throws LimitFault, or whatever the parser throws. */
export function meteredEvents(source: string): Events {
  spendMatches(source, piece, pieceBytes);
  spendMatches(source, emptyNode, 2 * nodeBytes);
  return parseEvents(source, { maxDepth: countingDepth });
}

function spendMatches(text: string, pattern: RegExp, bytes: number): void {
  pattern.lastIndex = 0;
  while (pattern.test(text)) spendMemory(bytes);
}

/** Line of a top-level key or list index in valid YAML. Null for a key that is escaped or merged in. */
export function lineOfEntry(source: string, entry: string | number): number | null {
  let depth = 0;
  let index = -1;
  for (const event of parseEvents(source, { maxDepth })) {
    if (event.type === documentEvent) continue;
    if (event.type === popEvent) {
      depth--;
      continue;
    }
    if (depth === 1) {
      index++;
      const start = 'start' in event ? event.start : 'valueStart' in event ? event.valueStart : event.anchorStart;
      const key = index % 2 === 0 && 'valueEnd' in event ? source.slice(start, event.valueEnd) : null;
      if (start >= 0 && (entry === index || entry === key)) return source.slice(0, start).split(/\r\n?|\n/).length;
    }
    if ('start' in event) depth++;
  }
  return null;
}

function lineOf(error: unknown): string {
  const mark = (error as { mark?: { line?: unknown } } | null)?.mark;
  return typeof mark?.line === 'number' ? ` (line ${mark.line + 1})` : '';
}

type Events = ReturnType<typeof parseEvents>;

interface Open {
  readonly start: number;
  readonly isMap: boolean;
  /** Number of nodes so far; in a map, every other node is a key. */
  count: number;
}

function checkKeys(source: string, events: Events, free: readonly Inserted[]): void {
  const inserted = free.toReversed();
  const open: Open[] = [];
  let documents = 0;
  for (const event of events) {
    if (event.type === documentEvent) {
      if (++documents > 1) throw new Fault('a value starts another YAML document');
      open.push({ start: 0, isMap: false, count: 0 });
    } else if (event.type === popEvent) {
      open.pop();
    } else {
      const parent = open.at(-1);
      const start = 'start' in event ? event.start : 'valueStart' in event ? event.valueStart : event.anchorStart;
      if (
        parent?.isMap === true &&
        parent.count % 2 === 0 &&
        isForeign(source, inserted, { key: start, map: parent.start })
      ) {
        throw new Fault('a value adds a field to the YAML; put it in quotes or pass it through `toJson`');
      }
      if (parent !== undefined) parent.count++;
      if ('start' in event) open.push({ start, isMap: event.type === mappingEvent, count: 0 });
    }
  }
}

const documentEvent = 1;
const mappingEvent = 3;
const popEvent = 6;

/** True if an action printed a key but not its map. `inserted` is a stack with the next value on top. */
function isForeign(source: string, inserted: Inserted[], { key, map }: { key: number; map: number }): boolean {
  // An empty key, which no template needs.
  if (key === -1) return true;
  // Keys arrive in text order, so values that end before this key are no longer needed.
  while ((inserted.at(-1)?.end ?? Number.POSITIVE_INFINITY) <= key) inserted.pop();
  const found = inserted.at(-1);
  if (found === undefined || key < found.start || map >= found.start || found.authored.includes(':')) return false;
  if (key > found.start || !fillsLines(source, found)) return true;
  // The author inserts whole lines here.
  inserted.pop();
  return false;
}

function fillsLines(source: string, { start, end }: Inserted): boolean {
  let before = start - 1;
  while (source[before] === ' ') before--;
  return (before < 0 || source[before] === '\n') && (end === source.length || source[end] === '\n');
}
