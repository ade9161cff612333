// Finds the members of a JSON object or array in its bytes, without parsing their values. Parsing and writing it again would
// round large numbers and reorder keys, which changes seeds and defeats prompt caches. Nested values are not validated.

import { type Mapping, tryJson } from '#proxy/common/primitives/mapping.ts';

export interface Member {
  /** `` in an array. */
  readonly name: string;
  /** The byte range of the member's value. */
  readonly start: number;
  readonly end: number;
}

const [quote, backslash, comma, colon, openBrace, openBracket] = Buffer.from('"\\,:{[');
/** Far above the fields or tools of any request. */
export const maxMembers = 4096;

/** Null if no object or array with at most `max` members starts at `from`. `end` is after it and any white space. */
export function membersOf(
  bytes: Buffer,
  from = 0,
  max = maxMembers,
): { readonly members: Member[]; readonly end: number } | null {
  let at = afterSpace(bytes, from);
  const open = bytes[at] ?? 0;
  if (open !== openBrace && open !== openBracket) return null;
  const members: Member[] = [];
  at = afterSpace(bytes, at + 1);
  // In ASCII, `}` is `{` + 2, and `]` is `[` + 2.
  while (bytes[at] !== open + 2) {
    if (members.length > 0 && (bytes[at++] !== comma || members.length === max)) return null;
    let name: unknown = '';
    if (open === openBrace) {
      at = afterSpace(bytes, at);
      const end = bytes[at] === quote ? valueEnd(bytes, at) : at;
      const text = end === at ? '\\' : bytes.toString('utf8', at + 1, end - 1);
      name = text.includes('\\') ? valueAt(bytes, { start: at, end }) : text;
      at = afterSpace(bytes, end);
      if (bytes[at++] !== colon) return null;
    }
    const start = afterSpace(bytes, at);
    const end = valueEnd(bytes, start);
    if (typeof name !== 'string' || end === start) return null;
    members.push({ name, start, end });
    at = afterSpace(bytes, end);
  }
  return { members, end: afterSpace(bytes, at + 1) };
}

/** Parses the value of one member of a JSON object. Undefined if it is missing or invalid. */
export function valueAt(bytes: Buffer, member: Pick<Member, 'start' | 'end'> | undefined): unknown {
  return member && tryJson(bytes.toString('utf8', member.start, member.end));
}

export function memberNamed(bytes: Buffer, wanted: string, from = 0): Member | undefined {
  return membersOf(bytes, from)?.members.findLast(({ name }) => name === wanted);
}

/** The object in `bytes` with the members of `set`, and without those in `remove`. Names match in any letter case. */
export function withMembers(bytes: Buffer, set: Mapping, remove: readonly string[]): Buffer {
  const dropped = new Set([...Object.keys(set), ...remove].map((name) => name.toUpperCase()));
  const kept = (membersOf(bytes)?.members ?? []).filter(({ name }) => !dropped.has(name.toUpperCase()));
  const texts = [
    ...kept.map(({ name, start, end }) => `${JSON.stringify(name)}:${bytes.toString('utf8', start, end)}`),
    ...Object.entries(set).map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`),
  ];
  return Buffer.from(`{${texts.join()}}`);
}

export function valueEnd(bytes: Buffer, start: number): number {
  let depth = 0;
  for (let at = start; at < bytes.length; at++) {
    const byte = bytes[at] ?? 0;
    if (byte === quote) at = stringEnd(bytes, at);
    else if (byte === openBrace || byte === openBracket) depth++;
    else if (byte === 0x7d || byte === 0x5d) depth--;
    else if (depth === 0 && (byte === comma || byte <= 0x20)) return at;
    else continue;
    if (depth <= 0) return at + 1 + depth;
  }
  return bytes.length;
}

/** The position of the closing quote. */
function stringEnd(bytes: Buffer, start: number): number {
  for (let at = nextQuote(bytes, start); at !== -1; at = nextQuote(bytes, at)) {
    let before = at - 1;
    while (bytes[before] === backslash) before--;
    if ((at - before) % 2 === 1) return at;
  }
  return bytes.length;
}

/** Scans the first bytes in a loop, because calling `indexOf` costs more than that for short strings. */
function nextQuote(bytes: Buffer, after: number): number {
  const near = Math.min(after + 16, bytes.length);
  for (let at = after + 1; at < near; at++) if (bytes[at] === 0x22) return at;
  return bytes.indexOf(0x22, near);
}

function afterSpace(bytes: Buffer, from: number): number {
  let at = from;
  while ((bytes[at] ?? 0xff) <= 0x20) at++;
  return at;
}
