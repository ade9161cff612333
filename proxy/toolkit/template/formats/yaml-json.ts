// Keeps long JSON out of the YAML parser, which is ten times slower than JSON.parse(). Where an action has printed JSON as a
// whole value, as in `body: {{ .x | toJson | toJson }}`, the parser gets a short stand-in instead. The result is the same.

import { parseWithDigits } from '#proxy/common/primitives/exact-json.ts';
import { Fault, LimitFault } from '../errors.ts';
import { maxDepth, spendMemory } from '../limits.ts';
import type { Inserted } from './yaml-places.ts';

const minLength = 256;
/** No template and no client can print a stand-in, because none ever sees this text. */
let secret = '';

/** Parses YAML. Throws Fault. */
type Parse = (text: string, inserted: readonly Inserted[]) => unknown;

/** Undefined if the YAML has no such value, or must be parsed as it is. With `asTexts`, only strings are set aside. */
export function parseAroundJson(
  text: string,
  { inserted, asTexts }: { readonly inserted: readonly Inserted[]; readonly asTexts: boolean },
  parse: Parse,
): unknown {
  if (!inserted.some(({ start, end }) => end - start >= minLength)) return undefined;
  secret ||= crypto.randomUUID();
  const setAside = new Map<unknown, string>();
  let shortened = '';
  let copied = 0;
  const moved = inserted.map(({ start, end, authored }) => {
    shortened += text.slice(copied, start);
    copied = end;
    const from = shortened.length;
    const value = text.slice(start, end);
    const isJson = value.length >= minLength && (asTexts ? /^"/ : /^["[{]/).test(value) && !hasLineBreak(value);
    const standIn = isJson && (end === text.length || text[end] === '\n') ? `${secret}-${start}` : null;
    if (standIn !== null) setAside.set(standIn, value);
    shortened += standIn === null ? value : `"${standIn}"`;
    return { start: from, end: shortened.length, authored };
  });
  if (setAside.size === 0) return undefined;
  try {
    const root = [parse(shortened + text.slice(copied), moved)];
    const places = [...placesOf(root, setAside, 0)];
    // A stand-in that is missing was a key, or a part of a longer text such as a block.
    if (new Set(places.map(({ json }) => json)).size < setAside.size || places.length > setAside.size) return undefined;
    for (const { parent, key, json, depth } of places) parent[key] = valueOf(setAside.get(json) ?? '', depth);
    return root[0];
  } catch (error) {
    if (error instanceof LimitFault) throw error;
    if (error instanceof Fault || error instanceof SyntaxError || error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Many times faster than a regular expression. */
function hasLineBreak(text: string): boolean {
  return text.includes('\n') || text.includes('\r');
}

interface Place {
  readonly parent: Record<string, unknown>;
  readonly key: string;
  readonly json: unknown;
  readonly depth: number;
}

function* placesOf(
  parent: object,
  standIns: ReadonlyMap<unknown, string>,
  depth: number,
  seen = new Set<object>(),
): Generator<Place> {
  // Aliases can name one map many times.
  if (seen.has(parent)) return;
  seen.add(parent);
  for (const [key, value] of Object.entries(parent) as [string, unknown][]) {
    if (typeof value === 'object' && value !== null) yield* placesOf(value, standIns, depth + 1, seen);
    else if (standIns.has(value)) yield { parent: parent as Place['parent'], key, json: value, depth };
  }
}

/** As in YAML, 5 is an int, and 5.0 a float64. Throws SyntaxError or RangeError for what only the YAML parser can judge. */
function valueOf(json: string, depth: number): unknown {
  if (json.startsWith('"')) return JSON.parse(json);
  return parseWithDigits(json, {
    fromDouble: (value) => (Number.isInteger(value) ? BigInt(value) : value),
    fromDigits(digits) {
      if (digits.length > 80 || !Number.isFinite(Number(digits))) throw new RangeError('the number is too large');
      const integer = /^-?\d+$/.test(digits) ? BigInt(digits) : null;
      return integer !== null && BigInt.asIntN(64, integer) === integer ? integer : Number(digits);
    },
    // Callers count a quarter of what parsing takes as retained, but half of this estimate is.
    onSize: (bytes) => spendMemory(2 * bytes),
    maxDepth: maxDepth - depth - 2,
  });
}
