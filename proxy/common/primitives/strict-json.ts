// Parses JSON that a server will read too. A long text is measured first, because it can take thirty times its size in memory.

import { parseWithDigits } from './exact-json.ts';
import { type Mapping, tryJson } from './mapping.ts';
import { endOfString } from './schema/json-size.ts';

export const jsonLimits = { depth: 128, values: 500_000 } as const;
/** Longer integers are beyond all formats, and slow as bigints. */
const maxDigits = 100;

interface Outline {
  members: number;
  isTooDeep: boolean;
  hasLargeInteger: boolean;
}

export function parseStrictly(text: string): { readonly value: unknown } | { readonly fault: string } {
  if (text.length > jsonLimits.values && countPunctuation(text, ',[{') > jsonLimits.values)
    return { fault: `must not have over ${jsonLimits.values} values` };
  const value = tryJson(text);
  if (value === undefined) return { fault: 'must be valid JSON' };
  const outline: Outline = { members: 0, isTooDeep: false, hasLargeInteger: false };
  measure(value, 0, outline);
  if (outline.isTooDeep) return { fault: `must not be nested over ${jsonLimits.depth} levels` };
  // Only the last of two members with one name would be checked, and some servers read the first.
  if (maxMembersIn(text) > outline.members && countPunctuation(text, ':') > outline.members)
    return { fault: 'must not have a name twice in one object' };
  return { value: outline.hasLargeInteger ? parseWithDigits(text, { fromDigits: exactNumber }) : value };
}

/** `text` is a number in decimal. */
export function exactNumber(text: string): number | bigint {
  const value = Number(text);
  return Number.isSafeInteger(value) || text.length > maxDigits || !/^-?\d+$/.test(text) ? value : BigInt(text);
}

function measure(value: unknown, depth: number, outline: Outline): void {
  if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER) outline.hasLargeInteger = true;
  if (typeof value !== 'object' || value === null) return;
  if (depth === jsonLimits.depth) outline.isTooDeep = true;
  else if (Array.isArray(value)) for (const item of value) measure(item, depth + 1, outline);
  else {
    for (const name in value) {
      outline.members++;
      const member = (value as Mapping)[name];
      if (typeof member !== 'string') measure(member, depth + 1, outline);
    }
  }
}

/** Counts the colons after a quote or white space. That is exact for nearly all texts, and faster than finding the strings. */
function maxMembersIn(text: string): number {
  let count = 0;
  for (let at = text.indexOf(':'); at !== -1; at = text.indexOf(':', at + 1))
    if (text.charCodeAt(at - 1) <= 0x22) count++;
  return count;
}

/** How often these characters occur outside of strings. */
function countPunctuation(text: string, characters: string): number {
  let count = 0;
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at);
    if (character === '"') at = endOfString(text, at) - 1;
    else if (characters.includes(character)) count++;
  }
  return count;
}
