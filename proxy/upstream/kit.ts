// What the upstreams of a thread get from their surroundings, and the deadline queues that they share.

import type { Ejection } from '#proxy/threads/thread-messages.ts';
import { withdrawalMs } from './awaited.ts';
import { looksUntilStalled } from './call.ts';
import { type ConnectKit, connectTimeoutMs } from './connect.ts';
import type { ConnectPolicy } from './connect-policy.ts';
import { type Clock, DeadlineQueue } from './deadlines.ts';
import type { IdleConnections } from './idle.ts';
import type { SharedCounters } from './policies.ts';
import { idleTimeoutMs } from './pool.ts';
import { SilentEndpoints } from './silent.ts';

/** What an upstream uses besides its content. Nothing is global. */
export interface UpstreamKit extends Clock {
  /** [0, 1). */
  random(): number;
  readonly connectPolicy: ConnectPolicy;
  /** Of all upstreams together; none = each by itself. */
  readonly idle?: IdleConnections;
  /** Milliseconds without a byte of an answer's body; 0 or none = any time. */
  readonly bodyIdleMs?: number;
  /** An answer was broken off for that. */
  readonly onStalled?: () => void;
  /** Milliseconds without a byte until an answer's head, after its endpoint was withdrawn; 0 = any time, none = 30 s. */
  readonly withdrawnMs?: number;
  /** Index of the data thread. */
  readonly thread?: number;
  /** This thread has ejected an endpoint. */
  readonly onEjected?: (upstream: string, ejection: Ejection) => void;
  /** None = of this thread alone. */
  readonly common?: SharedCounters;
  /** None = the upstream has its own. */
  readonly shared?: UpstreamQueues;
}

/** What all upstreams of a thread may share: each is a queue of deadlines of one length. */
export interface UpstreamQueues {
  readonly connect: ConnectKit;
  readonly stalls: DeadlineQueue | null;
  readonly withdrawals: DeadlineQueue | null;
  readonly idle: DeadlineQueue;
  /** Timeouts that pools set, by milliseconds. Most pools use the same ones. */
  readonly byLength: Map<number, DeadlineQueue>;
  readonly silent: SilentEndpoints;
}

export function createQueues(kit: UpstreamKit): UpstreamQueues {
  const { bodyIdleMs = 0, withdrawnMs = 30_000 } = kit;
  return {
    connect: { policy: kit.connectPolicy, deadlines: new DeadlineQueue(connectTimeoutMs, kit) },
    stalls: bodyIdleMs > 0 ? new DeadlineQueue(bodyIdleMs / looksUntilStalled, kit) : null,
    withdrawals: withdrawnMs > 0 ? new DeadlineQueue(withdrawalMs(withdrawnMs), kit) : null,
    idle: new DeadlineQueue(idleTimeoutMs, kit),
    byLength: new Map(),
    silent: new SilentEndpoints(),
  };
}

/** Nothing in them expires any more. */
export function disposeQueues({ connect, stalls, withdrawals, idle, byLength }: UpstreamQueues): void {
  connect.deadlines.dispose();
  stalls?.dispose();
  withdrawals?.dispose();
  idle.dispose();
  for (const queue of byLength.values()) queue.dispose();
}

export function queueOf({ byLength }: UpstreamQueues, ms: number, clock: Clock): DeadlineQueue {
  const queue = byLength.get(ms) ?? new DeadlineQueue(ms, clock);
  byLength.set(ms, queue);
  return queue;
}
