// Data that all threads and proxies share for one filter, as it travels in the fleet topic `data`. Any two versions of a key can
// be joined, in any order and any number of times, so lost and repeated reports do no harm:
//
//   a put       has a stamp, and the later one wins together with the adds that were made to it
//   adds        are summed up by each proxy, and each sum has a count that says which version of it is newer
//   a delete    starts a new era of the whole store, and the later era wins

import { z } from 'zod';

export const dataLimits = {
  keys: 20_000,
  /** The total of all keys and values of a filter. */
  bytes: 4 * 1024 * 1024,
  keyBytes: 2048,
  valueBytes: 32 * 1024,
  /** Filters with shared data in a proxy, and in one namespace of a cluster. */
  stores: 256,
  storesPerTenant: 64,
  /** How long data stays after its filter is gone. */
  keepMs: 3_600_000,
  /** The size of the file in the state folder. */
  savedBytes: 16 * 1024 * 1024,
} as const;

/** Identifies the filter that owns the data. The name of the unit includes its namespace. */
export interface DataOwner {
  readonly unit: string;
  readonly filter: string;
  readonly version: string;
}

/** A data thread asks the main thread for the table of a filter. */
export interface TableRequest extends DataOwner {
  /** The values in the filter's spec. */
  readonly values: Readonly<Record<string, string>>;
}

/** Keys are divided among this many buckets, which proxies compare to find what they have missed. */
export const bucketCount = 64;

const count = z.int().nonnegative();
const short = z.string().max(64);
/** Origin (day and proxy), number of reports that it includes, sum. */
const part = z.tuple([short, count, short]);
export type Part = z.infer<typeof part>;

const common = {
  /** A digest of the filter's namespace, pipeline, name and `sharedData.version`. */
  store: short,
  era: count,
  /** The position in its store's queue. If a round is full, every store still gets its first turns. */
  turn: count,
};

export const dataRecord = z.object({
  ...common,
  /** Base64, like `base`. */
  key: z.string().max(Math.ceil(dataLimits.keyBytes / 3) * 4),
  /** Time and proxy of the put; empty if there was none. */
  stamp: short,
  base: z.string().max(Math.ceil(dataLimits.valueBytes / 3) * 4),
  /** Sorted by origin. */
  parts: z.array(part).max(4096),
  /** The total of all parts whose origin sorts before this one's. */
  folded: part.optional(),
});
export type DataRecord = z.infer<typeof dataRecord>;

/** A summary of a proxy's copy of a store: a checksum for each bucket, or none if it is empty. */
const dataSummary = z.object({ ...common, buckets: z.array(z.int()).max(bucketCount) });
export type DataSummary = z.infer<typeof dataSummary>;

export const dataMessage = z.union([dataRecord, dataSummary]);
export type DataMessage = z.infer<typeof dataMessage>;

export function joinMessages(a: DataMessage, b: DataMessage): DataMessage {
  return 'key' in a && 'key' in b ? { ...joinRecords(a, b), turn: Math.min(a.turn, b.turn) } : a;
}

export function joinRecords(a: DataRecord, b: DataRecord): DataRecord {
  if (a.era !== b.era) return a.era > b.era ? a : b;
  if (a.stamp !== b.stamp) return a.stamp > b.stamp ? a : b;
  const folded = a.folded === undefined || b.folded === undefined ? (a.folded ?? b.folded) : newer(a.folded, b.folded);
  const parts = new Map<string, Part>();
  for (const one of [...a.parts, ...b.parts]) {
    const [origin] = one;
    if (origin >= (folded?.[0] ?? '')) parts.set(origin, newer(one, parts.get(origin) ?? one));
  }
  return {
    ...a,
    base: a.base > b.base ? a.base : b.base,
    parts: [...parts.values()].toSorted(([x], [y]) => (x < y ? -1 : 1)),
    ...(folded === undefined ? {} : { folded }),
  };
}

function newer(a: Part, b: Part): Part {
  if (a[1] !== b[1]) return a[1] > b[1] ? a : b;
  return a.join() > b.join() ? a : b;
}

/** The question `data`. Its answer is a `dataPage`. */
export const dataQuestion = z.object({
  /** `namespace/name`. */
  pipeline: z.string(),
  filter: z.string(),
  put: z.record(z.string(), z.string()).optional(),
  clear: z.boolean().optional(),
});
export type DataQuestion = z.infer<typeof dataQuestion>;

export const dataPage = z.union([
  z.object({ data: z.record(z.string(), z.string()) }),
  // `isUnknown`: there is no such filter with shared data.
  z.object({ error: z.string(), isUnknown: z.boolean().optional() }),
]);
export type DataPage = z.infer<typeof dataPage>;
