// Caches parse results by text. Ten thousand routes may share one filter, whose users, keys and tables would otherwise
// be parsed ten thousand times. Equal texts share one result for as long as it is referenced.

import { WeakValueMap } from './collections.ts';
import { sha256Hex } from './crypto/digest.ts';

/** What `parse` returns must never be changed. */
export function parsedOnce<T extends object>(parse: (text: string) => T): (text: string) => T {
  const results = new WeakValueMap<T>();
  return (text) => results.getOrInsert(sha256Hex(text), () => parse(text));
}
