import { type ClientMemory, ClientTable } from './client-table.ts';
import type { Counters, Meter, Quota } from './meter.ts';

export class ClientLimiters implements Counters {
  private readonly meter: Meter;
  private readonly clients: ClientTable;

  constructor(meter: Meter, owner: string, memory: ClientMemory) {
    this.meter = meter;
    this.clients = new ClientTable(meter, owner, memory);
  }

  take(client: string, now: number): number {
    const { clients } = this;
    clients.find(client, now);
    const wait = this.meter.take(clients.state, clients.at, now);
    if (wait >= 0) clients.hold(clients, now);
    return wait;
  }

  retryAfter(now: number): number {
    return this.meter.retryAfter(this.clients.state, this.clients.at, now);
  }

  quota(now: number): Quota {
    return this.meter.quota(this.clients.state, this.clients.at, now);
  }
}
