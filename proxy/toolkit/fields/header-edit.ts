import { dropContradictingSpellings } from '#proxy/protocols/exchange/copies.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { headerBytes } from '#proxy/common/primitives/paths/request-path.ts';
import type { HeaderEditSpec } from './header-edit-schema.ts';
import type { HeaderMap } from './header-schema.ts';

export type HeaderPair = readonly [name: string, value: string];

/** Values are encoded as UTF-8, one character per byte. */
export function headerPairs(headers: HeaderMap): HeaderPair[] {
  return Object.entries(headers).map(([name, value]) => [name, headerBytes(value)]);
}

export function setHeaders(headers: HeaderList, pairs: readonly HeaderPair[]): void {
  for (const [name, value] of pairs) headers.set(name, value);
}

export type HeaderEdit = (headers: HeaderList) => void;

export function compileHeaderEdit(spec: HeaderEditSpec): HeaderEdit {
  const removed = spec.del.map((name) => name.toLowerCase());
  const set = headerPairs(spec.set);
  const added = headerPairs(spec.add);
  return (headers) => {
    for (const name of removed) headers.delete(name);
    setHeaders(headers, set);
    for (const [name, value] of added) headers.append(name, value);
  };
}

/** Also removes a client's other spellings of the headers that are removed or set. */
export function compileRequestHeaderEdit(spec: HeaderEditSpec): HeaderEdit {
  const edit = compileHeaderEdit(spec);
  const removed = spec.del.map((name) => name.toLowerCase());
  const set = headerPairs(spec.set).map(([name, value]) => ({ lower: name.toLowerCase(), value }));
  return (headers) => {
    for (const lower of removed) dropContradictingSpellings(headers, lower);
    for (const { lower, value } of set) dropContradictingSpellings(headers, lower, value);
    edit(headers);
  };
}
