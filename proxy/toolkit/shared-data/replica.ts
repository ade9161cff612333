// The main thread's copy of one filter's shared data, with the state needed to merge it with the copies of other
// proxies (proxy/common/contract/reports/shared-data.ts). Data threads only see the resulting values, in the table.
//
//   table ──changed keys──▶ records ──▶ outbox ──▶ fleet          a key stays in the outbox until a result includes it
//     ▲                       │  ▲                   │
//     └────────values─────────┘  └───────join────────┘            summaries show what a proxy has missed

import { crc32 } from 'node:zlib';
import {
  bucketCount,
  dataLimits,
  type DataRecord,
  type DataSummary,
  joinRecords,
  type Part,
} from '#proxy/common/contract/reports/shared-data.ts';
import { sum } from './numbers.ts';
import { type Change, changes, createTableMemory, DataTable } from './table.ts';

export interface ReplicaDeps {
  /** Random, and regenerated each time the proxy starts. */
  readonly proxy: string;
  readonly wallClock: () => number;
}

const dayMs = 86_400_000;
/** If a key has more parts than this, its parts from before yesterday are folded into one. */
const foldAbove = 16;
/**
 * The suffix of the stamp of a tombstone (the record of a deleted key). It is part of the stored format.
 */
const deletedMark = '.deleted';
/** Estimated bytes of a tombstone, without its key. All tombstones together are limited to `dataLimits.bytes`. */
const tombstoneOverhead = 200;

export class StoreReplica {
  readonly memory = createTableMemory();
  readonly table = new DataTable(this.memory);
  era = 0;
  /** Increases with each change. */
  revision = 0;
  /** Records of other proxies that did not fit. */
  dropped = 0;
  readonly store: string;
  private readonly deps: ReplicaDeps;
  /** By base64 key. The sets use the same keys. */
  private readonly records = new Map<string, DataRecord>();
  private readonly checksums = new Int32Array(bucketCount);
  private readonly buckets = Array.from({ length: bucketCount }, () => new Set<string>());
  /** Deleted keys, oldest first. They are not part of the checksums, so each proxy can discard them independently. */
  private readonly tombstones = new Set<string>();
  private tombstoneBytes = 0;
  private readonly fresh = new Set<string>();
  private readonly repairs = new Set<string>();
  private declared: Readonly<Record<string, string>> | null = null;

  constructor(store: string, deps: ReplicaDeps) {
    this.store = store;
    this.deps = deps;
  }

  get unshared(): number {
    return this.fresh.size;
  }

  /** Applies the spec's values to keys without a value, and to keys whose declared value has changed. */
  declare(values: Readonly<Record<string, string>>): void {
    const former = this.declared;
    this.declared = values;
    for (const [name, value] of Object.entries(values)) {
      const [key, base] = [Buffer.from(name).toString('base64'), Buffer.from(value).toString('base64')];
      const known = this.records.get(key);
      // All proxies get the change. The mark shows that one of them has already applied it.
      const mark = `spec${crc32(value)}`;
      const hasChanged = former !== null && former[name] !== value && known?.stamp.endsWith(mark) !== true;
      if (hasChanged) {
        this.settle(key, { ...this.blank(key), base, stamp: this.stampAfter(known, mark) });
        if (this.records.has(key)) this.fresh.add(key);
      } else if (known === undefined) this.settle(key, { ...this.blank(key), base });
    }
  }

  /** All keys and values, as UTF-8 text. */
  texts(): Record<string, string> {
    this.collect();
    const decoded = (bytes: string): string => Buffer.from(bytes, 'latin1').toString();
    return Object.fromEntries(
      this.all()
        .filter(isLive)
        .map((record) => [decoded(bytesOf(record.key)), decoded(valueOf(record))]),
    );
  }

  /** Collects the changes that data threads have made. */
  collect(): void {
    for (const key of this.table.takeChangedKeys()) this.settle(btoa(key), null);
  }

  /** Deletes all keys, in all proxies. */
  clear(): void {
    this.reach(Math.max(this.deps.wallClock(), this.era + 1));
  }

  /** `key` is in base64. */
  has(key: string): boolean {
    return this.records.has(key);
  }

  all(): DataRecord[] {
    return [...this.records.values()];
  }

  summary(): DataSummary {
    return { store: this.store, era: this.era, turn: 0, buckets: this.records.size === 0 ? [] : [...this.checksums] };
  }

  /** Records that the fleet may lack, local changes first. */
  *outbox(): Generator<DataRecord> {
    for (const keys of [this.fresh, this.repairs]) for (const key of keys) yield this.records.get(key) as DataRecord;
  }

  receive(record: DataRecord): void {
    this.reach(record.era);
    if (record.era < this.era) return;
    const { key } = record;
    const text = serializeRecord(record);
    if (serializeRecord(this.records.get(key)) !== text) this.settle(key, record);
    if (serializeRecord(this.records.get(key)) === text) {
      this.fresh.delete(key);
      this.repairs.delete(key);
    } else if (this.fresh.delete(key)) {
      // Move it to the end of the queue, or busy keys would starve the others.
      this.fresh.add(key);
    } else if (this.tombstones.has(key)) this.repairs.add(key);
  }

  /** Queues the buckets that differ from those of another proxy. */
  compare({ era, buckets }: DataSummary): void {
    this.reach(era);
    for (const [bucket, keys] of this.buckets.entries()) {
      if (era === this.era && this.checksums[bucket] === (buckets[bucket] ?? 0)) continue;
      for (const key of keys) if (!this.fresh.has(key)) this.repairs.add(key);
    }
  }

  /** Deletes all keys if `era` is later than the current era. */
  reach(era: number): void {
    if (era <= this.era) return;
    this.era = era;
    this.revision++;
    this.table.clear();
    this.checksums.fill(0);
    this.tombstoneBytes = 0;
    for (const collection of [this.records, this.fresh, this.repairs, this.tombstones, ...this.buckets])
      collection.clear();
    if (this.declared !== null) this.declare(this.declared);
  }

  private blank(key: string): DataRecord {
    return { store: this.store, era: this.era, turn: 0, key, stamp: '', base: '', parts: [] };
  }

  /** Merges a key's record with the threads' latest change and `received`, and publishes it to the threads. */
  private settle(key: string, received: DataRecord | null): void {
    const known = this.records.get(key);
    let own = known;
    let joined = known;
    const fits = this.table.settle(bytesOf(key), (value, change) => {
      if (change !== changes.none) own = this.changed(known ?? this.blank(key), value, change);
      joined = own === undefined || received === null ? (own ?? received ?? undefined) : joinRecords(own, received);
      if (joined === undefined) return value;
      return isLive(joined) ? valueOf(joined) : null;
    });
    if (!fits) this.dropped++;
    const next = fits ? joined : own;
    if (next === undefined || next === known) return;
    const kept = next.parts.length > foldAbove ? folded(next, dayText(this.today() - 1)) : next;
    if (own !== known || kept !== next) this.fresh.add(key);
    this.keep(kept, known);
  }

  private keep(record: DataRecord, former: DataRecord | undefined): void {
    if (former !== undefined) this.count(former, -1);
    this.count(record, 1);
    this.records.set(record.key, record);
    this.revision++;
    if (this.tombstoneBytes <= dataLimits.bytes) return;
    for (const key of this.tombstones) {
      if (this.tombstoneBytes <= 0.9 * dataLimits.bytes) break;
      this.count(this.records.get(key) as DataRecord, -1);
      for (const collection of [this.records, this.fresh, this.repairs]) collection.delete(key);
    }
  }

  /** Adds a record to its bucket or to the tombstones, or takes it out. */
  private count(record: DataRecord, step: 1 | -1): void {
    const { key } = record;
    const bucket = crc32(key) % bucketCount;
    const keys = isLive(record) ? this.buckets[bucket] : this.tombstones;
    if (step === 1) keys?.add(key);
    else keys?.delete(key);
    if (isLive(record))
      this.checksums[bucket] = (this.checksums[bucket] as number) + step * crc32(serializeRecord(record));
    else this.tombstoneBytes += step * (key.length + tombstoneOverhead);
  }

  /** Always later than the put that it replaces, even if that put came from a clock that is ahead. */
  private stampAfter(record: DataRecord | undefined, writer: string): string {
    const time = Math.max(this.deps.wallClock(), Number.parseInt(record?.stamp || '0', 10) + 1);
    return `${String(time).padStart(15, '0')}.${writer}`;
  }

  private changed(record: DataRecord, value: string | null, change: Change): DataRecord {
    if (value === null)
      return { ...this.blank(record.key), stamp: this.stampAfter(record, this.deps.proxy + deletedMark) };
    if (change === changes.put) {
      return { ...this.blank(record.key), stamp: this.stampAfter(record, this.deps.proxy), base: btoa(value) };
    }
    // A clock that is behind must not add to a part that has been folded.
    const origin = `${dayText(Math.max(this.today(), Number(record.folded?.[0] ?? 0)))}.${this.deps.proxy}`;
    const [, count, total] = record.parts.find(([name]) => name === origin) ?? [origin, 0, '0'];
    const part: Part = [origin, count + 1, sum(total, sum(value, valueOf(record), -1))];
    return joinRecords(record, { ...record, parts: [part] });
  }

  private today(): number {
    return Math.floor(this.deps.wallClock() / dayMs);
  }
}

function isLive({ stamp, parts, folded: old }: DataRecord): boolean {
  return !stamp.endsWith(deletedMark) || parts.length > 0 || old !== undefined;
}

function valueOf({ base, parts, folded: old }: DataRecord): string {
  const all = old === undefined ? parts : [old, ...parts];
  return all.reduce((value, [, , amount]) => sum(value, amount), bytesOf(base));
}

/** The parts of past days no longer change, so one total can replace them. */
function folded(record: DataRecord, before: string): DataRecord {
  const old = record.parts.filter(([origin]) => origin < before);
  if (old.length === 0) return record;
  const total = old.reduce(
    ([, count, amount], part): Part => [before, count + part[1], sum(amount, part[2])],
    record.folded ?? [before, 0, '0'],
  );
  return { ...record, folded: total, parts: record.parts.slice(old.length) };
}

function dayText(day: number): string {
  return String(day).padStart(6, '0');
}

function bytesOf(base64: string): string {
  return Buffer.from(base64, 'base64').toString('latin1');
}

function serializeRecord(record: DataRecord | undefined): string {
  return record === undefined
    ? ''
    : JSON.stringify([record.key, record.stamp, record.base, record.parts, record.folded]);
}
