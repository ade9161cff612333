// What a data thread is short of. The sweeps of the thread and of its listeners measure it four times a second, and
// listeners, pools and the accounts of clients give way accordingly. A shortage of CPU is handled separately, in
// proxy/listeners/overload/backlog.ts.

/** `memory` is that of the container, and `budget` the thread's memory for clients. */
export type Resource = 'connections' | 'descriptors' | 'memory' | 'budget';

export const resourceNames: Readonly<Record<Resource, string>> = {
  connections: 'connections',
  descriptors: 'file descriptors',
  memory: 'memory',
  budget: 'memory for clients',
};

/** A reason to refuse new calls to the backends that hold most. */
export interface Shortage {
  readonly resource: Resource;
  /** If those backends have fewer calls on this thread in total, refusing them would not help. */
  readonly leastCalls: number;
  /** The resource is about to run out, so smaller backends give way too. */
  readonly isCritical: boolean;
  /**
   * For memory: the limit on unfinished TLS handshakes of a port, which follows the free memory. A handshake holds about
   * as much memory as a waiting request, but belongs to no pool that could refuse it.
   */
  readonly maxHandshakes?: number;
}

/** One per thread. */
export const pressure = {
  memory: null as Shortage | null,
  /** A shortage of file descriptors, or else of the budget for clients. */
  other: null as Shortage | null,
  /** The ports that are short of connections, by port number. Only requests that arrive on these ports give way. */
  ports: new Map<number, Shortage>(),
  /** The number of file descriptors that the whole process should free by closing idle connections. */
  excessDescriptors: 0,
};

/** Above this share of a limit on connections or descriptors, idle connections are closed. */
const closingShare = 0.85;
/** Above this share, closing idle connections has not been enough. The share also applies to the budget for clients. */
export const refusingShare = 0.9;
/** A thread with this many calls to one backend is still in ordinary use. */
export const ordinaryCalls = 64;

/** How many idle connections should close if `used` of `limit` connections or descriptors are in use. */
export function excessOf(used: number, limit: number): number {
  return Math.max(0, used - Math.ceil(limit * closingShare));
}

/** For connections and descriptors, whose limits all `threads` share. Null if there are enough. */
export function shortageOf(resource: Resource, used: number, limit: number, threads: number): Shortage | null {
  if (used <= limit * refusingShare) return null;
  return { resource, leastCalls: Math.max(ordinaryCalls, limit / 10 / threads), isCritical: used >= limit };
}
