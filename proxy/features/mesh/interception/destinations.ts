// What a sidecar knows about its Pod and about the addresses that the application dials (units/mesh-unit.ts). It asks the
// operator for an address when it first sees it, and then gets all changes. The answers are units, so they outlast an
// outage of the operator and a restart of the sidecar.

import { maxDestinations, type MeshContent, type MeshPart } from '#proxy/common/contract/units/mesh-unit.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import type { Staged } from '#proxy/runtime/worker/staged.ts';
import type { ThreadPart } from '#proxy/runtime/worker/thread-feature.ts';
import { addressOfDestination, destinationUnit } from '#proxy/common/contract/units/names.ts';

export type Destination = MeshPart<'serviceAddress' | 'podAddress' | 'outside'>;

interface Subscription {
  /** Looked up again after each change of units. */
  destination: Destination | undefined;
  /** The number of open connections to the address. It is only evicted when there are none. */
  users: number;
  readonly waiting: Set<(destination: Destination) => void>;
}

export class Destinations implements ThreadPart {
  /** Null until the operator has sent it. */
  pod: MeshPart<'pod'> | null = null;
  onPodChange: () => void = () => {};
  private readonly namespace: string;
  private readonly report: (addresses: readonly string[]) => void;
  private networks: CidrSet | null = null;
  private readonly units = new Map<string, Destination>();
  /** By address, least recently used first. */
  private readonly subscriptions = new Map<string, Subscription>();
  private isReportDue = false;

  constructor(namespace: string, report: (addresses: readonly string[]) => void) {
    this.namespace = namespace;
    this.report = report;
  }

  get addresses(): string[] {
    return [...this.subscriptions.keys()];
  }

  mayBeInMesh(address: string): boolean {
    return this.networks?.has(address) ?? true;
  }

  find(address: string): Destination | undefined {
    return this.subscriptions.get(address)?.destination;
  }

  /**
   * Calls `onKnown` once the address is known, which may be at once. Returns a function that releases the address,
   * or null if too many other addresses are in use.
   */
  use(address: string, onKnown: (destination: Destination) => void): (() => void) | null {
    if (!this.subscriptions.has(address)) {
      if (!this.makeRoom()) return null;
      this.reportSoon();
    }
    const subscription = this.subscribe(address);
    this.subscriptions.delete(address);
    this.subscriptions.set(address, subscription);
    subscription.users++;
    if (subscription.destination === undefined) subscription.waiting.add(onKnown);
    else onKnown(subscription.destination);
    return () => {
      subscription.users--;
      subscription.waiting.delete(onKnown);
    };
  }

  prepare(unit: AnyUnit): Promise<Staged> | null {
    if (unit.kind !== 'mesh') return null;
    return Promise.resolve({ commit: () => this.set(unit.name, unit.content), discard() {} });
  }

  remove(name: string): void {
    if (this.units.delete(name)) this.refresh(name);
  }

  private set(name: string, content: MeshContent): void {
    if (content.type === 'networks') this.networks = new CidrSet(content.networks);
    else if (content.type === 'pod') {
      this.pod = content;
      this.onPodChange();
    } else if (content.type !== 'summary') {
      this.units.set(name, content);
      // After a restart, the units from disk say which addresses were in use.
      if (this.subscriptions.size < maxDestinations) this.subscribe(addressIn(name));
      this.refresh(name);
    }
  }

  /** Runs after the whole change is committed, so that the routes of the destination exist. */
  private refresh(unit: string): void {
    const address = addressIn(unit);
    queueMicrotask(() => {
      const subscription = this.subscriptions.get(address);
      if (subscription === undefined) return;
      const destination = (subscription.destination = this.lookUp(address));
      if (destination === undefined) return;
      for (const onKnown of subscription.waiting) onKnown(destination);
      subscription.waiting.clear();
    });
  }

  private lookUp(address: string): Destination | undefined {
    return this.units.get(destinationUnit(address, this.namespace)) ?? this.units.get(destinationUnit(address));
  }

  private subscribe(address: string): Subscription {
    return this.subscriptions.getOrInsertComputed(address, () => ({
      destination: this.lookUp(address),
      users: 0,
      waiting: new Set(),
    }));
  }

  private makeRoom(): boolean {
    if (this.subscriptions.size < maxDestinations) return true;
    const unused = [...this.subscriptions].find(([, { users }]) => users === 0);
    return unused !== undefined && this.subscriptions.delete(unused[0]);
  }

  private reportSoon(): void {
    if (this.isReportDue) return;
    this.isReportDue = true;
    setImmediate(() => {
      this.isReportDue = false;
      this.report(this.addresses);
    });
  }
}

function addressIn(unit: string): string {
  return addressOfDestination(unit);
}
