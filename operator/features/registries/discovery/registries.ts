// Runs a watcher for each ServiceRegistry and keeps the results in the store. Compile determines which registries are
// usable and which services pools name. Every replica does this, so a change of leader affects no pool.
//
//   compile ─▶ compiled() ─▶ watcher ─▶ address book ─▶ DiscoveredService in the store ─▶ compile ─▶ live endpoints

import { noMetadata } from '#operator/resources/object.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { type RegistryAccess, registriesIn } from '../compile/registry.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import { discoveredKey } from '../resources/discovered-service.ts';
import { serviceRegistryKind } from '../resources/service-registry.ts';
import type { ObjectEvent } from '#operator/control/sources/object-event.ts';
import type { Condition, ConditionInput } from '#operator/control/status/conditions.ts';
import type { Described } from '#operator/control/status/object-status.ts';
import type { KindStatus } from '#operator/control/status/status.ts';
import type { Store } from '#operator/control/store.ts';
import { AddressBook, type AddressBookOptions } from './addresses.ts';
import type { Driver } from './driver.ts';
import { type Drivers, drivers } from './drivers.ts';
import { TrackedRegistry } from './tracked-registry.ts';
import type { TransportOptions } from './transport.ts';
import { NamespaceBudget } from './namespace-budget.ts';
import { RegistryError } from './registry-error.ts';
import { describeRegistry, type FurtherCondition, remarksOf, registrySummary } from './status.ts';
import { RegistryWatcher, type Timing } from './watcher.ts';

export type Access = Pick<TransportOptions, 'spec' | 'credentials' | 'allows' | 'tenant'>;

export interface RegistriesOptions {
  /** The connect policy. `outside`: a tenant has supplied the address. By default everything is allowed. */
  readonly policy?: { allows(address: string, outside?: boolean): boolean };
  readonly drivers?: Drivers;
  readonly timing?: Partial<Timing>;
  readonly lookup?: AddressBookOptions['lookup'];
}

export interface RegistriesDeps extends RegistriesOptions {
  readonly store: Pick<Store, 'apply'>;
  /** Requests that the status of these objects be recomputed. */
  readonly refresh: (keys: readonly string[]) => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** Changes are collected for this long, so that a full read costs one compile. */
const gatherMs = 20;
const { kind } = serviceRegistryKind;

export class Registries implements KindStatus, AsyncDisposable {
  readonly kinds = [kind];
  readonly summary = registrySummary;
  /** The registries that can be used, by object key. */
  readonly accesses = new Map<string, Access>();
  /** By `namespace/name`. */
  readonly tracked = new Map<string, TrackedRegistry>();
  private readonly deps: RegistriesDeps;
  /** Endpoints unit → what it looks up. */
  private readonly lookups = new Map<string, readonly { readonly registry: string; readonly service: string }[]>();
  private readonly further = new Map<string, readonly FurtherCondition[]>();
  private readonly listeners = new Set<(key: string) => void>();
  private readonly closing = new Set<PromiseLike<void>>();
  /** By registry. */
  private changedServices = new Map<string, Set<string>>();
  private changedStates = new Set<string>();
  private cancel: (() => void) | null = null;
  private ended = false;

  constructor(deps: RegistriesDeps) {
    this.deps = deps;
  }

  /** `listener` gets the key of each entry of `accesses` that is new, changed or gone. */
  onAccess(listener: (key: string) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  annotate(key: string, conditions: readonly FurtherCondition[]): void {
    if (conditions.length === 0) this.further.delete(key);
    else this.further.set(key, conditions);
    this.stateChanged(key.slice(kind.length + 1));
  }

  compiled(delta: CompileDelta): void {
    if (this.ended) return;
    const { upserts, removes } = delta;
    const touched = new Set<string>();
    // Additions come first, so that a service that moves to another unit is never forgotten.
    for (const { unit } of upserts) {
      if (unit.kind !== 'endpoints' || unit.content.discovery === undefined || this.lookups.has(unit.name)) continue;
      this.lookups.set(unit.name, unit.content.discovery);
      this.count(unit.name, 1, touched);
    }
    for (const name of removes) {
      this.count(name, -1, touched);
      this.lookups.delete(name);
    }
    for (const [key, access] of registriesIn(delta)) {
      const registry = key.slice(kind.length + 1);
      this.connect(registry, access);
      touched.add(registry);
      for (const listener of this.listeners) listener(key);
    }
    for (const registry of touched) {
      const { uses, watcher, book } = this.entry(registry);
      watcher?.want(new Set(uses.keys()));
      this.stateChanged(registry);
      if (watcher !== null || uses.size > 0) continue;
      book[Symbol.dispose]();
      this.tracked.delete(registry);
    }
  }

  describe(key: string, input: ConditionInput, stored: readonly Condition[]): Described | null {
    const tracked = this.tracked.get(key.slice(kind.length + 1));
    const further = (this.further.get(key) ?? []).map((each): Condition => {
      return { ...each, observedGeneration: input.generation };
    });
    const [counts, type] = [tracked?.watcher?.counts(), this.accesses.get(key)?.spec.type];
    let state = tracked?.state ?? null;
    if (state?.state === 'live' && counts !== undefined && type !== undefined) {
      const droppedFrom = [...new Set([...counts.droppedFrom, ...(tracked?.book.droppedFrom ?? [])])];
      state = { ...state, message: remarksOf(type, { ...counts, droppedFrom }) };
    }
    return describeRegistry({ ...input, previous: stored }, state, tracked?.uses.size ?? 0, further);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.ended = true;
    this.cancel?.();
    for (const tracked of this.tracked.values()) {
      this.stop(tracked);
      tracked.book[Symbol.dispose]();
    }
    await Promise.all(this.closing);
  }

  private count(unit: string, step: 1 | -1, touched: Set<string>): void {
    for (const { registry, service } of this.lookups.get(unit) ?? []) {
      const tracked = this.entry(registry);
      const { uses } = tracked;
      const count = (uses.get(service) ?? 0) + step;
      if (count > 0) uses.set(service, count);
      else if (uses.delete(service)) tracked.set(service, null);
      touched.add(registry);
    }
  }

  private entry(registry: string): TrackedRegistry {
    const known = this.tracked.get(registry);
    if (known !== undefined) return known;
    const { policy, lookup, clock, log } = this.deps;
    const book = new AddressBook({
      allows: (address) => policy?.allows(address) ?? true,
      changed: (service) => {
        this.changedServices.set(registry, (this.changedServices.get(registry) ?? new Set()).add(service));
        this.stateChanged(registry);
      },
      lookup,
      clock,
      log,
    });
    const namespace = registry.slice(0, registry.indexOf('/') + 1);
    const [, sibling] = [...this.tracked].find(([name]) => name.startsWith(namespace)) ?? [];
    const tracked = new TrackedRegistry(book, sibling?.budget ?? new NamespaceBudget(), clock);
    this.tracked.set(registry, tracked);
    return tracked;
  }

  private connect(registry: string, given: RegistryAccess | null): void {
    const tracked = this.entry(registry);
    this.stop(tracked);
    this.accesses.delete(`${kind}/${registry}`);
    if (given === null) return;
    const { spec, credentials, tenant } = given;
    const { policy, timing, clock, log } = this.deps;
    const access: Access = {
      spec,
      credentials,
      tenant,
      allows: (address) => policy?.allows(address, tenant === 'outside') ?? true,
    };
    this.accesses.set(`${kind}/${registry}`, access);
    tracked.watcher = new RegistryWatcher({
      ...access,
      driver: lazyDriver((this.deps.drivers ?? drivers)[spec.type]),
      name: registry,
      onInstances(service, instances, certain) {
        if (certain) tracked.set(service, instances);
      },
      refusalOf: (service, instances) => tracked.budget.refusalOf(tracked.book.listed(service), instances),
      onChange: () => this.stateChanged(registry),
      onFailure: (reason) => void tracked.failures.set(reason, (tracked.failures.get(reason) ?? 0) + 1),
      timing,
      clock,
      log,
    });
  }

  private stop(tracked: TrackedRegistry): void {
    const closed = tracked.watcher?.[Symbol.asyncDispose]().then(() => {
      if (closed !== undefined) this.closing.delete(closed);
    });
    if (closed !== undefined) this.closing.add(closed);
    tracked.watcher = null;
  }

  private stateChanged(registry: string): void {
    this.changedStates.add(`${kind}/${registry}`);
    this.soon();
  }

  private soon(): void {
    if (!this.ended) this.cancel ??= this.deps.clock.timer(gatherMs, () => this.flush());
  }

  private flush(): void {
    const { changedServices, changedStates } = this;
    this.cancel = null;
    this.changedServices = new Map();
    this.changedStates = new Set();
    const events: ObjectEvent[] = [];
    for (const [registry, services] of changedServices) {
      const book = this.tracked.get(registry)?.book;
      for (const service of services) {
        const key = discoveredKey(registry, service);
        const addresses = book?.addressesOf(service) ?? null;
        if (addresses !== null) events.push({ type: 'upsert', object: { ...key, ...noMetadata, spec: { addresses } } });
        else if (book?.has(service) !== true) events.push({ type: 'delete', key });
      }
    }
    this.deps.store.apply(events);
    for (const key of changedStates) this.tracked.get(key.slice(kind.length + 1))?.review();
    if (changedStates.size > 0) this.deps.refresh([...changedStates]);
  }
}

function lazyDriver(load: Drivers[keyof Drivers]): Pick<Driver, 'watch' | 'read'> {
  const loaded = (): Promise<Driver> =>
    load?.() ?? Promise.reject(new RegistryError('BadResponse', 'this build has no driver for the registry'));
  return {
    watch: async (transport, watch) => {
      const driver = await loaded();
      if (!transport.signal.aborted) await driver.watch(transport, watch);
    },
    read: async (transport, service) => (await loaded()).read(transport, service),
  };
}
