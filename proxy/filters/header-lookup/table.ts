// Reads and checks the table of a HeaderLookup, for both the operator and the proxy. Equal tables are parsed once.

import { parsedOnce } from '#proxy/common/primitives/parsed-once.ts';
import { CustomDataError, type Entry, entryPlace, readEntries } from '#proxy/toolkit/shared-data/custom-data.ts';

export type Table = ReadonlyMap<string, Entry>;

const readOnce = parsedOnce((text): Table | CustomDataError => {
  try {
    return readEntries(text);
  } catch (error) {
    if (error instanceof CustomDataError) return error;
    throw error;
  }
});

/** Returns the table, or an error phrased as the end of a sentence. */
export function readTable(text: string, setters: readonly { readonly etcdKey: string }[]): Table | string {
  const table = readOnce(text);
  if (table instanceof CustomDataError) return table.message;
  for (const { etcdKey } of setters) {
    for (const [name, entry] of table) {
      // oxlint-disable-next-line no-control-regex -- header values must not contain them (RFC 9110 5.5)
      if (!Object.hasOwn(entry, etcdKey) || !/[\0-\x1f\x7f]/.test(entry[etcdKey] ?? '')) continue;
      return `has an entry ${entryPlace(text, name)} whose \`${etcdKey}\` has line breaks, which no header can have`;
    }
  }
  return table;
}
