// Turns the instances of a registry into addresses for proxies. Host names are resolved here, every ten seconds, so that
// a proxy only gets addresses. A name keeps its last addresses while DNS fails.

import { isIP } from 'node:net';
import { lookupAddresses } from '#proxy/common/process/dns/lookup.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { createResolver, type Resolver } from '#proxy/common/primitives/net/resolver.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';
import type { DiscoveredAddress } from '../resources/discovered-service.ts';
import type { Instance } from './driver.ts';
import { maxInstances } from './instances.ts';

export interface AddressBookOptions {
  /** The connect policy. */
  readonly allows: (address: string) => boolean;
  /** Called when `addressesOf(service)` may have changed. */
  readonly changed: (service: string) => void;
  readonly lookup?: ((name: string) => Promise<readonly string[]>) | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

export class AddressBook implements Disposable {
  private readonly options: AddressBookOptions;
  private readonly resolver: Resolver;
  private readonly instances = new Map<string, readonly Instance[]>();
  /** Host name → the services that list it. */
  private readonly users = new Map<string, Set<string>>();
  private readonly resolved = new Map<string, readonly string[]>();
  /** Services for which `addressesOf` has had a result, with the number of their unusable instances. */
  private readonly unusable = new Map<string, number>();
  private readonly logThrottle = new Throttle();
  private namesChanged = false;

  constructor(options: AddressBookOptions) {
    this.options = options;
    this.resolver = createResolver({
      lookup: options.lookup ?? lookupAddresses,
      timer: (ms, run) => options.clock.timer(ms, run),
      changed: (names) => {
        for (const [name, addresses] of Object.entries(names)) {
          if (!this.users.has(name)) continue;
          this.resolved.set(name, oneFamilyOf(addresses));
          for (const service of this.users.get(name) ?? []) options.changed(service);
        }
      },
    });
  }

  /** Instances that do not resolve, or that the connect policy refuses. */
  get dropped(): number {
    return [...this.unusable.values()].reduce((sum, count) => sum + count, 0);
  }

  /** The services of the `dropped` instances. */
  get droppedFrom(): string[] {
    return [...this.unusable].flatMap(([service, count]) => (count > 0 ? service : []));
  }

  /** Services without any usable instance. Their pools keep their previous addresses. */
  get blocked(): string[] {
    const all = [...this.unusable].filter(([service, count]) => count > 0 && count >= this.listed(service).length);
    return all.map(([service]) => service).filter((service) => this.listed(service).length > 0);
  }

  listed(service: string): readonly Instance[] {
    return this.instances.get(service) ?? [];
  }

  /** Null forgets the service. */
  set(service: string, instances: readonly Instance[] | null): void {
    const before = namesIn(this.listed(service));
    const now = namesIn(instances ?? []);
    if (instances === null) this.instances.delete(service);
    else this.instances.set(service, instances);
    if (instances === null) this.unusable.delete(service);
    for (const name of now) this.users.set(name, (this.users.get(name) ?? new Set()).add(service));
    for (const name of before) {
      if (now.has(name)) continue;
      this.users.get(name)?.delete(service);
      if (this.users.get(name)?.size === 0) this.users.delete(name);
    }
    if (before.size + now.size > 0 && !this.namesChanged) {
      this.namesChanged = true;
      queueMicrotask(() => this.useNames());
    }
    this.options.changed(service);
  }

  has(service: string): boolean {
    return this.instances.has(service);
  }

  /** Null if the service is unknown, its first names are still being resolved, or none of its instances is usable. */
  addressesOf(service: string): readonly DiscoveredAddress[] | null {
    const instances = this.instances.get(service);
    if (instances === undefined) return null;
    const addresses: DiscoveredAddress[] = [];
    let unusable = 0;
    for (const { address, host: resolvedName, port, scheme, weight = 0, drained, tags = [] } of instances) {
      const isName = isIP(address) === 0;
      const host = isName ? address : resolvedName;
      const ips = isName ? this.resolved.get(address) : [address];
      // A partial first list would replace the complete list that proxies have.
      if (ips === undefined && !this.unusable.has(service)) return null;
      const allowed = ips?.filter(this.options.allows);
      if (allowed?.length === 0) unusable++;
      const common = { port, secure: scheme === 'https', weight, ...(drained && { drained }), tags };
      for (const ip of allowed ?? []) addresses.push({ ip, ...(host !== undefined && { host }), ...common });
    }
    const now = this.options.clock.now();
    if (unusable > (this.unusable.get(service) ?? 0) && this.logThrottle.allows(now)) {
      const fields = { service, instances: unusable };
      this.options.log.warn(fields, 'ignoring instances whose name does not resolve or whose address is not allowed');
    }
    this.unusable.set(service, unusable);
    return addresses.length === 0 && instances.length > 0 ? null : addresses.slice(0, maxInstances);
  }

  [Symbol.dispose](): void {
    this.resolver.dispose();
  }

  private useNames(): void {
    this.namesChanged = false;
    for (const name of this.resolved.keys()) if (!this.users.has(name)) this.resolved.delete(name);
    void this.resolver.use(this.users.keys());
  }
}

function namesIn(instances: readonly Instance[]): Set<string> {
  return new Set(instances.map(({ address }) => address).filter((address) => isIP(address) === 0));
}

/** Keeps the addresses of one IP family, preferably IPv4, so that no instance counts twice. */
function oneFamilyOf(addresses: readonly string[]): string[] {
  const ipv4 = addresses.filter((address) => isIP(address) === 4);
  return (ipv4.length > 0 ? ipv4 : addresses).toSorted();
}
