// Caches parse results by text. Ten thousand routes may share one filter, whose users, keys and tables would otherwise
// be parsed ten thousand times. Equal texts share one result for as long as it is referenced.

import { sha256Hex } from './crypto/digest.ts';

/** What `parse` returns must never be changed. */
export function parsedOnce<T extends object>(parse: (text: string) => T): (text: string) => T {
  const results = new Map<string, WeakRef<T>>();
  const forgotten = new FinalizationRegistry<string>((digest) => {
    if (results.get(digest)?.deref() === undefined) results.delete(digest);
  });
  return (text) => {
    const digest = sha256Hex(text);
    const known = results.get(digest)?.deref();
    if (known !== undefined) return known;
    const result = parse(text);
    results.set(digest, new WeakRef(result));
    forgotten.register(result, digest);
    return result;
  };
}
