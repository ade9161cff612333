// Cache of outgoing field names. How HTTP/2 encodes a name is only determined once per spelling.

import { ownValue } from '#proxy/common/primitives/mapping.ts';
import { validToken } from '#proxy/protocols/http/chars.ts';
import { staticNames } from '../hpack/static-table.ts';

export const outgoing = {
  /** Sent unchanged. */
  plain: 0,
  /** Sent as never-indexed, also for intermediaries (RFC 7541 7.1.3). */
  secret: 1,
  /** Connection-level or not to be forwarded, so it is removed (RFC 9113 8.2.2). */
  dropped: 2,
  contentLength: 3,
  date: 4,
  cookie: 5,
  te: 6,
  host: 7,
  invalid: 8,
} as const;

export interface OutgoingName {
  readonly use: number;
  /** Index in the static table, or 0. */
  readonly index: number;
  readonly name: string;
  /** Whether to add repeated values to the dynamic table. */
  readonly repeats: boolean;
}

const uses: Readonly<Record<string, number>> = {
  connection: outgoing.dropped,
  'keep-alive': outgoing.dropped,
  'proxy-connection': outgoing.dropped,
  'transfer-encoding': outgoing.dropped,
  upgrade: outgoing.dropped,
  'http2-settings': outgoing.dropped,
  expect: outgoing.dropped,
  te: outgoing.te,
  host: outgoing.host,
  cookie: outgoing.cookie,
  'content-length': outgoing.contentLength,
  date: outgoing.date,
  authorization: outgoing.secret,
  'proxy-authorization': outgoing.secret,
  'set-cookie': outgoing.secret,
};

/** Names whose values usually change with each message. */
const changing: ReadonlySet<string> = new Set([
  'content-length',
  'content-range',
  'etag',
  'last-modified',
  'location',
  'range',
  'age',
  'if-none-match',
  'if-modified-since',
  'x-request-id',
  'traceparent',
  'x-forwarded-for',
]);

/** Maximum number of cached spellings, because peers can choose them. */
const maxNames = 2048;
const names = new Map<string, OutgoingName>();
/** Size of the cache of field names, which is indexed by a few letters. A Map would have to hash the new strings of every message. */
const recentSlots = 256;
const recentSpellings: string[] = Array.from({ length: recentSlots }, () => '');
const recentNames: OutgoingName[] = Array.from({ length: recentSlots }, () => checkName(''));

export function outgoingName(name: string): OutgoingName {
  const { length } = name;
  if (length === 0 || length > 64) return checkName(name);
  const middle = name.charCodeAt(length >>> 1);
  const slot = (length * 5 + name.charCodeAt(0) * 31 + middle * 7 + name.charCodeAt(length - 1)) & (recentSlots - 1);
  if (recentSpellings[slot] === name) return recentNames[slot] as OutgoingName;
  let known = names.get(name);
  if (known === undefined) {
    known = checkName(name);
    if (names.size >= maxNames) return known;
    names.set(name, known);
  }
  recentSpellings[slot] = name;
  recentNames[slot] = known;
  return known;
}

function checkName(name: string): OutgoingName {
  const lower = name.toLowerCase();
  const use = validToken(name) ? (ownValue(uses, lower) ?? outgoing.plain) : outgoing.invalid;
  const repeats = (use === outgoing.plain || use === outgoing.date) && !changing.has(lower);
  return { use, index: staticNames.get(lower) ?? 0, name: lower, repeats };
}
