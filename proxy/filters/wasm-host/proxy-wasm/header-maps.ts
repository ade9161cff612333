// Heads and trailers as proxy-wasm sees them: lower-case names, and pseudo-headers for method, target and status. Setters throw
// for a value that could break the framing of a message.

import type { RequestHead, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import { checkedHost, checkedMethod, putHeader, replaceHeaders, setStatus } from '../messages.ts';
import type { Pairs } from './memory.ts';

export type HeaderMap = RequestHead | ResponseHead | { readonly headers: HeaderList };

const requestNames = [':authority', ':path', ':method', ':scheme'];

export function countOf(map: HeaderMap): number {
  if ('method' in map) return map.headers.length + requestNames.length - (map.headers.has('host') ? 1 : 0);
  return map.headers.length + ('status' in map ? 1 : 0);
}

export function pairsOf(map: HeaderMap): Pairs {
  const pseudo = 'method' in map ? requestNames : 'status' in map ? [':status'] : [];
  const { names, values } = map.headers;
  const fields = names.map((name, i) => [name.toLowerCase(), values[i] ?? ''] as const);
  return [
    ...pseudo.map((name) => [name, valueOf(map, name) ?? ''] as const),
    ...fields.filter(([name]) => name !== 'host' || !('method' in map)),
  ];
}

/** Repeated fields are joined, so that a check by the module sees all that a server will see. */
export function valueOf(map: HeaderMap, name: string): string | undefined {
  const lower = name.toLowerCase();
  if ('method' in map) {
    if (lower === ':authority' || lower === 'host') return map.authority;
    if (lower === ':path') return map.target;
    if (lower === ':method') return map.method;
    if (lower === ':scheme') return map.scheme;
  } else if (lower === ':status' && 'status' in map) return String(map.status);
  const { headers } = map;
  if (!headers.has(lower)) return undefined;
  return lower === 'cookie' ? headers.getAll(lower).join('; ') : headers.joined(lower);
}

export function putValue(map: HeaderMap, name: string, value: string, replaces: boolean): void {
  // Another length announces that the size will change. The gateway does not rely on it, and frames the body itself.
  if (sameName(name, 'content-length') && value !== map.headers.get('content-length'))
    map.headers.delete('content-length');
  if (!name.startsWith(':')) putHeader(map, name, value, replaces);
  else if (name === ':status' && 'status' in map) setStatus(map, Number(value));
  else if (!('method' in map)) throw new Error('it set a pseudo-header that this message cannot have');
  else if (name === ':authority') map.authority = checkedHost(value);
  else if (name === ':method') map.method = checkedMethod(value);
  else if (name === ':path') {
    if (value !== map.target && !/^\/[!-~\x80-\xff]*$/.test(value)) throw new Error('it set an invalid `:path`');
    map.target = value;
  } else if (name !== ':scheme') throw new Error('it set an unknown pseudo-header');
}

/** Pseudo-headers that `pairs` lacks keep their values. */
export function replacePairs(map: HeaderMap, pairs: Pairs): void {
  const keepsLength = pairs.some(([name]) => sameName(name, 'content-length'));
  replaceHeaders(map, '');
  if (!keepsLength) map.headers.delete('content-length');
  for (const [name, value] of pairs) putValue(map, name, value, false);
}
