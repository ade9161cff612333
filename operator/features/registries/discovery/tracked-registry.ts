// The operator's data for one ServiceRegistry, and how current it is. It outlives the watcher, which is replaced when
// the object or its Secret changes.

import type { Clock } from '#proxy/common/process/clock.ts';
import type { AddressBook } from './addresses.ts';
import type { Instance } from './driver.ts';
import type { NamespaceBudget } from './namespace-budget.ts';
import type { FailureReason } from './registry-error.ts';
import { listOf } from './status.ts';
import type { RegistryState, RegistryWatcher } from './watcher.ts';

export class TrackedRegistry {
  /** Service → the number of endpoints units that name it. */
  readonly uses = new Map<string, number>();
  readonly failures = new Map<FailureReason, number>();
  readonly book: AddressBook;
  /** Shared with the other registries of the namespace. */
  readonly budget: NamespaceBudget;
  /** Null while the ServiceRegistry cannot be used. Its services then stay as they are. */
  watcher: RegistryWatcher | null = null;
  private readonly clock: Clock;
  private notLiveSince: number | null = null;

  constructor(book: AddressBook, budget: NamespaceBudget, clock: Clock) {
    this.book = book;
    this.budget = budget;
    this.clock = clock;
  }

  /** Null if the ServiceRegistry cannot be used. */
  get state(): RegistryState | null {
    const state = this.watcher?.state ?? null;
    const blocked = state?.state === 'live' ? this.book.blocked : [];
    if (blocked.length === 0) return state;
    const what = `no instance of ${listOf(blocked)} has an address that resolves and is allowed`;
    const remedy = 'register other addresses, or check DNS and `proxy.allowUpstreams` in the values of the chart';
    return { state: 'stale', reason: 'InstancesUnusable', message: `${what}; ${remedy}` };
  }

  /** How long pools have been using instances that may be outdated. */
  get staleMs(): number {
    return this.notLiveSince === null ? 0 : this.clock.now() - this.notLiveSince;
  }

  /** Call after `state` or `uses` may have changed. */
  review(): void {
    if (this.uses.size === 0 || this.state?.state === 'live') this.notLiveSince = null;
    else this.notLiveSince ??= this.clock.now();
  }

  /** Null forgets the service. */
  set(service: string, instances: readonly Instance[] | null): void {
    this.budget.replace(this.book.listed(service), instances ?? []);
    this.book.set(service, instances);
  }
}
