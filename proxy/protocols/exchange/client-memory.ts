// Per-client accounting of a thread's memory. Each connection has an account linked to that of its address, so an
// update costs two additions and no lookup. When memory is short, the requests of an address above its share of the
// budget are refused. When the whole budget is exceeded, the largest consumers are disconnected. The listener's sweep
// corrects the accounts; memory that can grow a lot within one event loop turn is reported immediately.

import { ProxyError } from './error.ts';
import { isMemoryShort, keptBytes, memoryBudget } from './memory-budget.ts';

/** The connection behind an account. */
export interface MemoryHolder {
  /** Closes the connection and frees its memory. */
  shed(cause: ProxyError): void;
}

/** Normal usage for any connection. A client that holds no more than this is never shed. */
const modestBytes = 256 * 1024;

/** One address, or one IPv6 /64, for as long as it has a connection. */
class ClientMemory {
  bytes = 0;
  connections = 0;
}

const clients = new Map<string, ClientMemory>();
/** The accounts that currently hold memory. */
const holders = new Set<ConnectionMemory>();

/** Addresses that have an account; for tests. */
export function clientsWithMemory(): number {
  return clients.size;
}

export class ConnectionMemory {
  private readonly holder: MemoryHolder;
  private readonly network: string;
  private readonly client: ClientMemory | null;
  private kept = 0;
  private bodies = 0;
  private ended = false;
  private closed = false;
  /** Created on demand, because few connections have close callbacks. */
  private whenClosed: (() => void)[] | null = null;

  /** `network` is empty when many clients share the connection; the per-address share then does not apply. */
  constructor(holder: MemoryHolder, network: string) {
    this.holder = holder;
    this.network = network;
    this.client = network === '' ? null : clientOf(network);
  }

  get shared(): boolean {
    return this.client === null;
  }

  /** The client's address exceeds its share while memory is short. Otherwise no share applies: many visitors may have one address. */
  get over(): boolean {
    return this.client !== null && this.client.bytes > memoryBudget.share && isMemoryShort();
  }

  get bytes(): number {
    return this.kept + this.bodies;
  }

  /** The total memory of this connection's client, which decides the order of shedding. */
  get weight(): number {
    return this.client === null ? this.bytes : this.client.bytes;
  }

  /** Adjusts the connection's usage; `bytes` may be negative. */
  add(bytes: number): void {
    this.kept += bytes;
    memoryBudget.connections += bytes;
    if (this.client !== null) this.client.bytes += bytes;
  }

  /** Like add(), for a fully buffered body, which the budget counts separately. */
  addBody(bytes: number): void {
    this.bodies += bytes;
    if (this.client !== null) this.client.bytes += bytes;
  }

  /** Sets the usage to the value that a sweep measured. */
  found(bytes: number): void {
    if (bytes !== this.kept) this.add(bytes - this.kept);
    if (this.bytes > 0) holders.add(this);
    else holders.delete(this);
  }

  /** Runs `fn` when the connection closes, or immediately if it is already closed. */
  onClosed(fn: () => void): void {
    if (this.closed) fn();
    else (this.whenClosed ??= []).push(fn);
  }

  /** Keeps the account of the client's address for work that outlives the connection, until the result is called. */
  retainAddress(): () => void {
    const { client, network } = this;
    if (client === null) return () => {};
    if (client.connections++ === 0 && !clients.has(network)) clients.set(network, client);
    return () => {
      if (--client.connections === 0 && clients.get(network) === client) clients.delete(network);
    };
  }

  /** Called when the connection has closed. */
  close(): void {
    this.closed = true;
    this.found(0);
    holders.delete(this);
    const { client } = this;
    if (client !== null && --client.connections === 0) clients.delete(this.network);
    for (const fn of this.whenClosed ?? []) fn();
    this.whenClosed = null;
  }

  get isGreedy(): boolean {
    return !this.ended && this.weight > modestBytes;
  }

  end(): void {
    this.ended = true;
    this.holder.shed(new ProxyError('Overloaded', 'out of memory for clients; this one uses the most'));
    this.found(0);
  }
}

function clientOf(network: string): ClientMemory {
  let client = clients.get(network);
  if (client === undefined) {
    client = new ClientMemory();
    clients.set(network, client);
  }
  client.connections++;
  return client;
}

let lookedAt = 0;

/**
 * Closes connections until the rest fit, starting with the largest connection of the address that holds most. Runs once
 * per `now`, because a closed connection may keep its memory until the next sweep. Returns the number closed.
 */
export function endGreediest(now: number): number {
  if (now === lookedAt) return 0;
  lookedAt = now;
  let excess = keptBytes() - memoryBudget.limit;
  let ended = 0;
  if (excess <= 0) return 0;
  const greedy = [...holders].filter(({ isGreedy }) => isGreedy);
  for (const memory of greedy.toSorted((a, b) => b.weight - a.weight || b.bytes - a.bytes)) {
    excess -= memory.bytes;
    memory.end();
    ended++;
    if (excess <= 0) break;
  }
  return ended;
}
