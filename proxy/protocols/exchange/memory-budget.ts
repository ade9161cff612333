// A data thread's memory budget for traffic: partial heads, in-flight requests, bytes that a client has not read,
// buffered bodies and data queued for origins. Listeners and pools sum their connections at each sweep, so a request
// costs one comparison; buffered bodies are counted as they grow. Call overBudget() before accepting new work.
// client-memory.ts tracks the usage of each client.

import { pressure } from './pressure.ts';

/** Approximate overhead of an in-flight request, excluding its head and bodies. */
export const bytesOfRequest = 2048;

/** One per thread. */
export const memoryBudget = {
  /** Bytes; Infinity = unlimited. */
  limit: Number.POSITIVE_INFINITY,
  /** The bytes of that limit that one client address may use while memory is short (client-memory.ts). */
  share: Number.POSITIVE_INFINITY,
  /** Measured by the last sweep. */
  connections: 0,
  origins: 0,
  bodies: 0,
};

export function keptBytes(): number {
  return memoryBudget.connections + memoryBudget.origins + memoryBudget.bodies;
}

export function overBudget(): boolean {
  return keptBytes() > memoryBudget.limit;
}

export function isBudgetShort(): boolean {
  return keptBytes() > memoryBudget.limit * 0.75;
}

/** Three quarters of the budget are in use, or the container is near its memory limit. */
export function isMemoryShort(): boolean {
  return isBudgetShort() || pressure.memory !== null;
}

export interface BodyAccount {
  /** The client's address exceeds its share while memory is short. */
  readonly over: boolean;
  addBody(bytes: number): void;
}

/** Bytes of a body that is being buffered or has no consumer yet. */
export class HeldBytes {
  bytes = 0;
  private readonly account: BodyAccount | null;

  constructor(account: BodyAccount | null) {
    this.account = account;
  }

  add(bytes: number): void {
    this.bytes += bytes;
    memoryBudget.bodies += bytes;
    this.account?.addBody(bytes);
  }

  release(): void {
    memoryBudget.bodies -= this.bytes;
    this.account?.addBody(-this.bytes);
    this.bytes = 0;
    forgotten.unregister(this);
  }
}

/** A reader is not notified when its body is cancelled, so its bytes count until they are garbage-collected. */
const forgotten = new FinalizationRegistry((held: HeldBytes) => held.release());

/** The bytes count until `owner` is garbage-collected or they are released. */
export function holdBytes(owner: object, account: BodyAccount | null = null): HeldBytes {
  const held = new HeldBytes(account);
  forgotten.register(owner, held, held);
  return held;
}
