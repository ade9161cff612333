// Connects the shared data of filters to the main thread: the fleet topic `data`, the state folder, debug pages and metrics.

import { randomBytes } from 'node:crypto';
import { repeatContained } from '#proxy/common/process/clock.ts';
import {
  dataLimits,
  type DataMessage,
  type DataOwner,
  type DataPage,
  dataQuestion,
  type DataQuestion,
} from '#proxy/common/contract/reports/shared-data.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import type { Admin } from '#proxy/common/process/admin.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import { labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import { DataFile } from '#proxy/toolkit/shared-data/data-file.ts';
import type { StoreReplica } from '#proxy/toolkit/shared-data/replica.ts';
import { DataStores, type Store } from '#proxy/toolkit/shared-data/stores.ts';
import { changes, DataLimitError } from '#proxy/toolkit/shared-data/table.ts';
import { keyOfUnit } from '#proxy/common/contract/units/names.ts';
import { waitBeforeReady } from './bounded-wait.ts';
import type { Runtime } from './runtime.ts';

export interface SharedData {
  readonly stores: DataStores;
  /** Null without a state folder. */
  readonly file: DataFile | null;
}

const upkeepMs = 5000;
const maxWaitMs = 10_000;

/** Runs before data threads start, because the units from disk may use the data immediately. */
export async function openSharedData(
  { stateDir, isShared = false }: { readonly stateDir: string; readonly isShared?: boolean },
  log: Log,
): Promise<SharedData> {
  const proxy = randomBytes(6).toString('base64url');
  const stores = new DataStores({ proxy, isShared, now: () => performance.now(), wallClock: () => Date.now() });
  const file = stateDir === '' ? null : new DataFile(stateDir, stores, (fields, message) => log.warn(fields, message));
  await file?.load();
  return { stores, file };
}

export function manageSharedData(
  { runtime, sharedData: { stores, file } }: { readonly runtime: Runtime; readonly sharedData: SharedData },
  { metrics, admin }: { readonly metrics: Metrics; readonly admin: Admin },
): AsyncDisposable {
  let reporting = false;
  runtime.fleet.reports('data', () => {
    const values = stores.report();
    // An empty report withdraws the previous one.
    const withdrawal = reporting ? {} : null;
    reporting = Object.keys(values).length > 0;
    return reporting ? values : withdrawal;
  });
  // Fleet has checked the values against the schema of the topic.
  runtime.fleet.listens('data', ({ values }) => stores.receive(values as Readonly<Record<string, DataMessage>>));
  const isUsed = (owner: DataOwner): boolean => isInUse(runtime, owner);
  const used = (): Store[] => stores.all().filter(({ owner }) => isUsed(owner));
  registerPages(admin, used);
  runtime.fleet.answersTo('data', (input) => answer(dataQuestion.parse(input), used()));
  registerMetrics(metrics, stores, used);
  const upkeep = repeatContained(upkeepMs, () => {
    stores.sweep(isUsed);
    void file?.save();
  });
  return {
    async [Symbol.asyncDispose]() {
      clearInterval(upkeep);
      await file?.close();
    },
  };
}

/** A module that misses the fleet's data would take its keys for absent, and could sell a sold-out stock again. */
export function waitForSharedData(runtime: Runtime, { stores }: SharedData, log: Log): void {
  waitBeforeReady(runtime, log, {
    reason: 'waiting for the shared data of WebAssembly filters',
    maxMs: maxWaitMs,
    isLacking: () => stores.all().some((store) => isInUse(runtime, store.owner) && stores.isArriving(store)),
  });
}

/** Called after the last request. Gives the fleet a moment to receive this proxy's last changes. */
export async function handOverData({ stores }: SharedData, withinMs: number): Promise<void> {
  for (let waited = 0; waited < Math.min(withinMs, 1000) && stores.hasUnsharedChanges(); waited += 50) {
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

function isInUse({ units }: Runtime, { unit, filter, version }: DataOwner): boolean {
  const content = units.accepted.get(unit)?.content as PipelineContent | undefined;
  const spec = content?.filters.find(({ name }) => name === filter)?.spec;
  return spec !== undefined && ((spec['sharedData'] as { version?: string } | undefined)?.version ?? '') === version;
}

/** The pages that `easegress wasm` uses. */
function registerPages(admin: Admin, used: () => Store[]): void {
  const page =
    (change: (query: Readonly<Record<string, string>>) => Partial<DataQuestion>) =>
    (query: Readonly<Record<string, string>>): DataPage =>
      answer({ pipeline: query['pipeline'] ?? '', filter: query['filter'] ?? '', ...change(query) }, used());
  admin.debug(
    'data',
    page(() => ({})),
  );
  admin.action(
    'put-data',
    page(({ key = '', value = '' }) => ({ put: { [key]: value } })),
  );
  admin.action(
    'delete-data',
    page(() => ({ clear: true })),
  );
}

/** Returns the data, unless the question changes it. */
function answer({ pipeline, filter, put, clear = false }: DataQuestion, used: readonly Store[]): DataPage {
  const name = `${pipeline} ${filter}`;
  const replica = used.find(({ owner }) => titleOf(owner) === name)?.replica;
  if (replica === undefined) {
    const others = used.map(({ owner }) => titleOf(owner));
    return { error: `${name} has no shared data; these filters have: ${others.join(', ') || 'none'}`, isUnknown: true };
  }
  try {
    if (clear) replica.clear();
    for (const [key, value] of Object.entries(put ?? {})) {
      replica.table.update(Buffer.from(key).toString('latin1'), changes.put, () =>
        Buffer.from(value).toString('latin1'),
      );
    }
    return { data: clear || put !== undefined ? {} : replica.texts() };
  } catch (error) {
    if (error instanceof DataLimitError) return { error: error.message };
    throw error;
  }
}

function titleOf({ unit, filter }: DataOwner): string {
  return `${keyOfUnit(unit)} ${filter}`;
}

function registerMetrics(metrics: Metrics, stores: DataStores, used: () => Store[]): void {
  const byFilter = (read: (replica: StoreReplica) => number) => (): Sample[] =>
    used().map(({ owner: { unit, filter }, replica }) => [
      { pipeline: labelOf({ kind: 'pipeline', name: unit }), filter },
      read(replica),
    ]);
  metrics.gauge(
    { name: 'easegress_shared_data_keys', help: `Keys in the shared data of a filter, of ${dataLimits.keys} at most.` },
    byFilter(({ table }) => table.keys),
  );
  metrics.gauge(
    { name: 'easegress_shared_data_bytes', help: 'Size of the keys and values in the shared data of a filter.' },
    byFilter(({ table }) => table.bytes),
  );
  metrics.gauge(
    { name: 'easegress_shared_data_unshared_keys', help: 'Keys whose latest change the operator has not confirmed.' },
    byFilter((replica) => replica.unshared),
  );
  metrics.counter(
    { name: 'easegress_shared_data_dropped_total', help: 'Values from other proxies that found no room.' },
    byFilter((replica) => replica.dropped),
  );
  metrics.gauge(
    { name: 'easegress_shared_data_stores', help: 'Filters with shared data, including recently removed ones.' },
    () => stores.all().length,
  );
}
