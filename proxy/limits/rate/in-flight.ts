// Limits the concurrent requests of a client across all data threads. A thread renews the slots of its requests while
// they run. The requests of a crashed thread are therefore forgotten once the client has had no other requests for
// `holdMs`.

import type { Clock } from '#proxy/common/process/clock.ts';
import { type ClientMemory, ClientTable, type Slot } from './client-table.ts';

const renewMs = 10_000;
const counter = {
  holdMs: 3 * renewMs,
  reset: (state: Int32Array, at: number): void => void Atomics.store(state, at, 0),
};

export class InFlight {
  private readonly max: number;
  private readonly clients: ClientTable;
  private readonly clock: Clock;
  private readonly held = new Set<Slot>();
  private cancel: (() => void) | null = null;

  constructor(max: number, owner: string, deps: ClientMemory & { readonly clock: Clock }) {
    this.max = max;
    this.clients = new ClientTable(counter, owner, deps);
    this.clock = deps.clock;
  }

  /** Returns the function that ends the request, or null if the client has too many. */
  enter(client: string, now: number): (() => void) | null {
    this.clients.find(client, now);
    const { state, at } = this.clients;
    if (Atomics.add(state.words, at, 1) >= this.max) {
      Atomics.sub(state.words, at, 1);
      return null;
    }
    const slot = { state, at };
    this.clients.hold(slot, now);
    this.held.add(slot);
    this.cancel ??= this.clock.timer(renewMs, () => this.renew());
    return () => this.leave(slot);
  }

  private leave(slot: Slot): void {
    if (!this.held.delete(slot)) return;
    // The counter was reset if the whole process was suspended for longer than a slot is held.
    if (Atomics.sub(slot.state.words, slot.at, 1) <= 0) Atomics.add(slot.state.words, slot.at, 1);
    if (this.held.size > 0) return;
    this.cancel?.();
    this.cancel = null;
  }

  private renew(): void {
    const now = this.clock.now();
    for (const slot of this.held) this.clients.hold(slot, now);
    this.cancel = this.clock.timer(renewMs, () => this.renew());
  }
}
