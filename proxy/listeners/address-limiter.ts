// Enforces the connection limit per client address. A connection above the limit waits for a moment before it is closed:
// this or another thread may not have noticed yet that an earlier connection has ended, and clients that open one connection
// after the other do not exceed the limit.

import type { Socket } from 'node:net';
import { addressOf, type ServedConnection } from '#proxy/protocols/http/server-context.ts';
import type { AddressSlots } from './address-slots.ts';
import { PendingConnection } from './pending-connection.ts';

/** Longer than any pause of a thread. */
const timeoutMs = 1_000;
/** Limited, because each waiting connection uses a file descriptor. */
const maxWaiting = 64;

export interface AddressLimiterOwner {
  /** `rest`: data that was already read, or null. */
  begin(pending: PendingConnection, rest: Buffer | null): void;
  turnAway(pending: PendingConnection): void;
}

interface Wait {
  readonly rest: Buffer | null;
  readonly until: number;
}

export class AddressLimiter {
  private readonly shared: AddressSlots;
  private readonly scope: string;
  private readonly owner: AddressLimiterOwner;
  private slots: AddressSlots;
  /** Counters of the port, if it has its own limit. */
  private own: AddressSlots | null = null;
  private readonly waiting = new Map<PendingConnection, Wait>();
  private readonly held = new Map<ServedConnection, () => void>();

  /** `scope` identifies the port in `shared`, which has the counters of all ports. */
  constructor(shared: AddressSlots, scope: string, owner: AddressLimiterOwner) {
    this.shared = shared;
    this.slots = shared;
    this.scope = scope;
    this.owner = owner;
  }

  /** Limit of the port, for new connections. Undefined if only the limit for all ports applies. */
  setMax(max: number | undefined): void {
    if (max === undefined) {
      this.slots = this.shared;
      return;
    }
    this.own ??= this.shared.of(this.scope);
    this.own.setMax(max);
    this.slots = this.own;
  }

  enter(pending: PendingConnection, rest: Buffer | null): void {
    if (this.take(pending.socket)) {
      this.owner.begin(pending, rest);
    } else if (this.waiting.size < maxWaiting) {
      pending.socket.pause();
      this.waiting.set(pending, { rest, until: performance.now() + timeoutMs });
    } else {
      this.owner.turnAway(pending);
    }
  }

  /** Keeps the result of claim() for a connection that has no TCP socket. */
  hold(connection: ServedConnection, leave: () => void): void {
    this.held.set(connection, leave);
  }

  /** Called when the connection has been closed. */
  forget(connection: ServedConnection): void {
    if (connection instanceof PendingConnection) this.waiting.delete(connection);
    this.held.get(connection)?.();
    this.held.delete(connection);
  }

  /** Checks waiting connections again, because other threads may have closed some. */
  sweep(now: number): void {
    for (const [pending, { rest, until }] of this.waiting) {
      if (this.take(pending.socket)) {
        this.waiting.delete(pending);
        this.owner.begin(pending, rest);
      } else if (now > until) {
        this.waiting.delete(pending);
        this.owner.turnAway(pending);
      }
    }
  }

  /** Returns the function that frees the slot, or null if the address has reached its limit. */
  claim(address: string): (() => void) | null {
    const { slots } = this;
    if (!slots.limited) return () => {};
    if (!slots.take(address)) return null;
    return () => {
      slots.leave(address);
      if (this.waiting.size > 0) this.sweep(0);
    };
  }

  private take(socket: Socket): boolean {
    if (!this.slots.limited) return true;
    const leave = this.claim(addressOf(socket));
    if (leave !== null) socket.once('close', leave);
    return leave !== null;
  }
}
