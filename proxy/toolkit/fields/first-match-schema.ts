// A declaration for lists of which only the first matching entry applies. It warns about an entry that gets no requests.

import { listOf, type Mapping, mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';
import type { Dependency } from '#proxy/common/primitives/schema/dependency.ts';

/** The conditions of an entry, as written. A path must match one of `exact`, `prefix` and `regex`. */
export interface Requests {
  readonly exact: unknown;
  readonly prefix: unknown;
  readonly regex?: unknown;
  readonly methods?: unknown;
  /** The entry has further conditions, so other entries may get some of these requests. */
  readonly isNarrowed?: boolean;
}

/** The time is quadratic, so only this many entries are compared. */
const maxEntries = 100;

export function firstMatchWins(requestsOf: (entry: Mapping) => Requests, remedy: string): { dependency: Dependency } {
  return {
    dependency(_written, value) {
      const entries = mappingsIn(value).slice(0, maxEntries).map(requestsOf);
      for (const [index, entry] of entries.entries()) {
        const first = entries.slice(0, index).findIndex((earlier) => covers(earlier, entry));
        if (first !== -1)
          return `never applies its entry [${index}], because [${first}] matches those requests first; ${remedy}`;
      }
      return null;
    },
  };
}

function covers(wide: Requests, narrow: Requests): boolean {
  const [wideMethods, narrowMethods] = [new Set(listOf(wide.methods)), listOf(narrow.methods)];
  const prefix = textOf(wide.prefix);
  const isBelow = (path: unknown): boolean => !path || (prefix !== '' && textOf(path).startsWith(prefix));
  return (
    wide.isNarrowed !== true &&
    Boolean(narrow.exact || narrow.prefix || narrow.regex) &&
    isBelow(narrow.prefix) &&
    (narrow.exact === wide.exact || isBelow(narrow.exact)) &&
    (!narrow.regex || narrow.regex === wide.regex || prefix === '/') &&
    (wideMethods.size === 0 || (narrowMethods.length > 0 && narrowMethods.every((one) => wideMethods.has(one))))
  );
}
