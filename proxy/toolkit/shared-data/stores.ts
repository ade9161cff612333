// All shared data of a proxy, in its main thread: provides tables to data threads, and exchanges their data on the
// fleet topic `data`. Every five seconds it also reports a summary of each store, so that other proxies send what it
// lacks.

import { maxReportBytes } from '#proxy/common/contract/messages.ts';
import {
  dataLimits,
  type DataMessage,
  type DataOwner,
  type DataRecord,
  type TableRequest,
} from '#proxy/common/contract/reports/shared-data.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { scopeOfUnit } from '#proxy/common/contract/units/names.ts';
import { StoreReplica, type ReplicaDeps } from './replica.ts';

export interface SavedStore extends DataOwner {
  readonly era: number;
  readonly records: readonly DataRecord[];
}

export interface StoresDeps extends ReplicaDeps {
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Whether namespaces are tenants. */
  readonly isShared: boolean;
}

export interface Store {
  readonly owner: DataOwner;
  readonly replica: StoreReplica;
  /** When a filter last requested it or was known to use it. */
  usedAt: number;
  summaryAt: number;
  summaryEra: number;
  /** The key of the summary that no result has included yet. */
  summaryKey: string | null;
  /** When the fleet first echoed a summary, or last brought a new key. Null before that echo. */
  arrivedAt: number | null;
}

const summaryMs = 5000;
/** Other proxies answer a summary within two rounds of reports, and then send keys in every round until they are done. */
const quietMs = 1500;
/** A store that no filter has used for this long may be evicted for a new store. */
const idleMs = 20_000;

export class DataStores {
  private readonly deps: StoresDeps;
  private readonly stores = new Map<string, Store>();
  private summaries = 0;
  private receivedAt = -Infinity;
  /** Results repeat a report until it is replaced. */
  private compared = new Set<string>();

  constructor(deps: StoresDeps) {
    this.deps = deps;
  }

  all(): Store[] {
    return [...this.stores.values()];
  }

  /** Returns the memory of the table, or why there is none. */
  open({ values, ...owner }: TableRequest): SharedArrayBuffer | string {
    const store = this.storeOf(owner);
    if (typeof store === 'string') return store;
    store.usedAt = this.deps.now();
    store.replica.declare(values);
    return store.replica.memory;
  }

  /** Drops the data of filters that were removed long ago. */
  sweep(isUsed: (owner: DataOwner) => boolean): void {
    const now = this.deps.now();
    for (const [id, store] of this.stores) {
      // Without an operator and a state folder, nothing else frees the entries of deleted keys.
      store.replica.collect();
      if (isUsed(store.owner)) store.usedAt = now;
      else if (now - store.usedAt > dataLimits.keepMs) this.stores.delete(id);
    }
  }

  /** Whether the fleet has responded recently but has not yet confirmed all changes. */
  hasUnsharedChanges(): boolean {
    for (const { replica } of this.stores.values()) replica.collect();
    return this.deps.now() - this.receivedAt < 2 * summaryMs && this.all().some(({ replica }) => replica.unshared > 0);
  }

  /** Whether other proxies may still be sending the keys of this store. */
  isArriving({ arrivedAt }: Store): boolean {
    return arrivedAt === null || this.deps.now() - arrivedAt < quietMs;
  }

  /** The stores take turns until the report is full. */
  report(): Record<string, DataMessage> {
    const values: Record<string, DataMessage> = {};
    let queues = this.all().map((store) => this.messagesOf(store));
    for (let turn = 0, left = maxReportBytes; queues.length > 0 && left > 0; turn++) {
      queues = queues.filter((queue) => {
        const { done, value } = queue.next();
        if (done === true) return false;
        values[value[0]] = { ...value[1], turn };
        left -= JSON.stringify(value).length;
        return true;
      });
    }
    return values;
  }

  receive(values: Readonly<Record<string, DataMessage>>): void {
    this.receivedAt = this.deps.now();
    const compared = new Set<string>();
    for (const [key, message] of Object.entries(values)) {
      const store = this.stores.get(message.store);
      if (store === undefined) continue;
      if ('key' in message) {
        if (!store.replica.has(message.key) && store.arrivedAt !== null) store.arrivedAt = this.receivedAt;
        store.replica.receive(message);
      } else if (key === store.summaryKey) {
        store.summaryKey = null;
        store.arrivedAt ??= this.receivedAt;
      } else if (!key.startsWith(`${this.deps.proxy}/`)) {
        compared.add(key);
        if (this.compared.has(key)) continue;
        store.replica.compare(message);
        if (message.era < store.replica.era) store.summaryAt = -Infinity;
      }
    }
    this.compared = compared;
  }

  restore({ era, records, ...owner }: SavedStore): void {
    const store = this.storeOf(owner);
    if (typeof store === 'string') return;
    store.replica.reach(era);
    for (const record of records) store.replica.receive(record);
  }

  private *messagesOf(store: Store): Generator<readonly [key: string, message: DataMessage], void> {
    const { replica } = store;
    replica.collect();
    const now = this.deps.now();
    if (now - store.summaryAt >= summaryMs || store.summaryEra !== replica.era) {
      store.summaryEra = replica.era;
      store.summaryAt = now;
      store.summaryKey = `${this.deps.proxy}/${this.summaries++}`;
    }
    if (store.summaryKey !== null) yield [store.summaryKey, replica.summary()];
    for (const record of replica.outbox()) yield [shortDigest(`${record.store} ${record.key}`), record];
  }

  private storeOf(owner: DataOwner): Store | string {
    const id = shortDigest(JSON.stringify([owner.unit, owner.filter, owner.version]));
    const known = this.stores.get(id);
    if (known !== undefined) return known;
    const ofTenant = (other: DataOwner): boolean => scopeOfUnit(other.unit) === scopeOfUnit(owner.unit);
    if (this.deps.isShared && !this.makeRoom(dataLimits.storesPerTenant, ofTenant)) {
      return `at most ${dataLimits.storesPerTenant} filters of a namespace can have shared data`;
    }
    if (!this.makeRoom(dataLimits.stores, () => true)) {
      return `at most ${dataLimits.stores} filters of a proxy can have shared data`;
    }
    const replica = new StoreReplica(id, this.deps);
    const store = {
      owner,
      replica,
      usedAt: this.deps.now(),
      summaryAt: -Infinity,
      summaryEra: 0,
      summaryKey: null,
      arrivedAt: null,
    };
    this.stores.set(id, store);
    return store;
  }

  private makeRoom(max: number, counts: (owner: DataOwner) => boolean): boolean {
    const counted = [...this.stores].filter(([, { owner }]) => counts(owner));
    if (counted.length < max) return true;
    const [oldest] = counted.toSorted(([, a], [, b]) => a.usedAt - b.usedAt);
    return oldest !== undefined && this.deps.now() - oldest[1].usedAt > idleMs && this.stores.delete(oldest[0]);
  }
}
