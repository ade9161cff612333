// Limits the concurrent requests of a client across all data threads. A thread renews the slots of its requests while
// they run. The requests of a crashed thread are therefore forgotten once the client has had no other requests for
// `holdMs`.

import { type ClientMemory, ClientTable, type Place } from './client-table.ts';

export interface Timers {
  now(): number;
  timer(ms: number, run: () => void): () => void;
}

const renewMs = 10_000;
const counter = {
  holdMs: 3 * renewMs,
  reset: (state: Int32Array, at: number): void => void Atomics.store(state, at, 0),
};

export class InFlight {
  private readonly max: number;
  private readonly clients: ClientTable;
  private readonly clock: Timers;
  private readonly held = new Set<Place>();
  private cancel: (() => void) | null = null;

  constructor(max: number, owner: string, kit: ClientMemory & { readonly clock: Timers }) {
    this.max = max;
    this.clients = new ClientTable(counter, owner, kit);
    this.clock = kit.clock;
  }

  /** Returns the function that ends the request, or null if the client has too many. */
  enter(client: string, now: number): (() => void) | null {
    this.clients.find(client, now);
    const { state, at } = this.clients;
    if (Atomics.add(state, at, 1) >= this.max) {
      Atomics.sub(state, at, 1);
      return null;
    }
    const place = { state, at };
    this.clients.hold(place, now);
    this.held.add(place);
    this.cancel ??= this.clock.timer(renewMs, () => this.renew());
    return () => this.leave(place);
  }

  private leave(place: Place): void {
    if (!this.held.delete(place)) return;
    // The counter was reset if the whole process was suspended for longer than a slot is held.
    if (Atomics.sub(place.state, place.at, 1) <= 0) Atomics.add(place.state, place.at, 1);
    if (this.held.size > 0) return;
    this.cancel?.();
    this.cancel = null;
  }

  private renew(): void {
    const now = this.clock.now();
    for (const place of this.held) this.clients.hold(place, now);
    this.cancel = this.clock.timer(renewMs, () => this.renew());
  }
}
