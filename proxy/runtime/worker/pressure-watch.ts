// Measures what a data thread is short of: the container's memory, file descriptors, and its budget for clients. The
// result goes into `pressure`, on which listeners and pools act. Once a second, the main thread is told what was refused.
// The watch also limits garbage while memory is short, and pauses V8's top-tier compiler while CPU is short.

import { type MemoryUsage, openContainerMemory } from '#proxy/common/process/container-memory.ts';
import { pauseOptimizer } from '#proxy/common/node-internals/compiler-flags.ts';
import { lastRequest } from '#proxy/common/process/v8/at-rest.ts';
import { GarbageLimit, type Heap } from '#proxy/common/process/v8/garbage-limit.ts';
import { memoryFor } from '#proxy/common/process/memory-room.ts';
import type { Backlog, BacklogReport } from '#proxy/listeners/overload/backlog.ts';
import type { HandshakeScheduler } from '#proxy/listeners/overload/handshake-scheduler.ts';
import { recentMs, shortWaitMs } from '#proxy/listeners/overload/wait-queue.ts';
import type { ClientSlots } from '#proxy/listeners/client-slots.ts';
import { keptBytes, memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import {
  excessOf,
  ordinaryCalls,
  pressure,
  refusingShare,
  type Shortage,
  shortageOf,
} from '#proxy/protocols/exchange/pressure.ts';
import { type Swept, unwatchClock, watchClock } from '#proxy/protocols/http/clock.ts';
import type { ThreadLoads } from '#proxy/runtime/threads/thread-load.ts';
import { type IdleConnections, keptInPause } from '#proxy/upstream/connections/idle.ts';
import { originSockets } from '#proxy/upstream/connections/origin-memory.ts';
import { type PoolRefusals, takePoolRefusals } from '#proxy/upstream/resilience/shedding.ts';

/** The subject of a data thread's notices to the main thread. */
export const overloadNotice = 'overload';

export interface OverloadReport extends BacklogReport {
  readonly refusedHandshakes: number;
  readonly pools: readonly PoolRefusals[];
}

export interface PressureDeps {
  readonly index: number;
  readonly threads: number;
  /** No flag has set the budget for clients, so the budget changes with the container's memory limit. */
  readonly budgetFollowsLimit?: boolean;
  /** The file descriptors for clients and upstream servers together. Infinite if there is no limit. */
  readonly descriptors: number;
  readonly clients: ClientSlots;
  readonly loads: ThreadLoads;
  readonly backlog: Pick<Backlog, 'isOverloaded' | 'takeReport'>;
  readonly handshakes?: HandshakeScheduler;
  readonly idle: IdleConnections;
  readonly report: (report: OverloadReport) => void;
  /** Default: reads the container's cgroup. */
  readonly readMemory?: () => MemoryUsage;
  /** Default: the thread's own heap. */
  readonly heap?: Heap;
  /** Default: sets the flags of V8. */
  readonly pauseOptimizer?: (isPaused: boolean) => void;
}

/** Shares of the memory limit. The rest is for the growth between two garbage collections, and for the pages of code. */
export const shortMemoryShare = 0.8;
const criticalMemoryShare = 0.9;
/** Measured for an HTTPS request that waits for its backend, with both of its connections. */
const bytesOfCall = 52 * 1024;
/** In a longer overload, faster code is worth the CPU that compiling takes. */
const maxOptimizerPauseMs = 60_000;
/** Closing this many idle connections would delay a request that ends the pause by a few milliseconds. */
const maxClosedPerSweep = 256;

export class PressureWatch implements Swept, Disposable {
  private readonly deps: PressureDeps;
  private readonly readMemory: () => MemoryUsage;
  private readonly pauseOptimizer: (isPaused: boolean) => void;
  private readonly garbage: GarbageLimit;
  private reportedAt = 0;
  /** The last time at which the thread was not overloaded. */
  private calmAt = 0;
  /** True at first, because this thread may replace one that crashed during its pause. */
  private mayHavePaused = true;

  constructor(deps: PressureDeps) {
    this.deps = deps;
    this.readMemory = deps.readMemory ?? openContainerMemory();
    this.pauseOptimizer = deps.pauseOptimizer ?? pauseOptimizer;
    this.garbage = new GarbageLimit(deps.heap);
    watchClock(this);
  }

  sweep(now: number): void {
    const { index, threads, clients, descriptors, loads, idle } = this.deps;
    loads.publish(index, originSockets());
    const maxClients = clients.max || Number.POSITIVE_INFINITY;
    const sockets = clients.open + loads.originSockets;
    pressure.excessDescriptors = Math.max(excessOf(clients.open, maxClients), excessOf(sockets, descriptors));
    this.judgeMemory(now, this.readMemory());
    pressure.other =
      shortageOf('descriptors', clients.open, maxClients, threads) ??
      shortageOf('descriptors', sockets, descriptors, threads) ??
      budgetShortage();
    idle.closeOldest(pressure.memory === null ? excessOf(sockets, descriptors) / threads : idle.total);
    if (performance.now() - lastRequest.at >= keptInPause.afterMs)
      idle.closeOldest(Math.min(maxClosedPerSweep, idle.total - keptInPause.connections));
    const isOverloaded = this.deps.backlog.isOverloaded || this.deps.handshakes?.isOverloaded === true;
    this.pauseOptimizerInRush(now, isOverloaded);
    if (now - this.reportedAt >= recentMs) this.report(now);
  }

  [Symbol.dispose](): void {
    unwatchClock(this);
    if (this.mayHavePaused) this.pauseOptimizer(false);
    Object.assign(pressure, { memory: null, other: null, excessDescriptors: 0 });
  }

  private pauseOptimizerInRush(now: number, isOverloaded: boolean): void {
    if (!isOverloaded) this.calmAt = now;
    const isPaused = isOverloaded && now - this.calmAt < maxOptimizerPauseMs;
    // The pause is renewed in each sweep, because all threads share the flag and another thread may have cleared it.
    if (isPaused || this.mayHavePaused) this.pauseOptimizer(isPaused);
    this.mayHavePaused = isPaused;
  }

  private judgeMemory(now: number, { used, limit }: MemoryUsage): void {
    const { threads, budgetFollowsLimit } = this.deps;
    if (budgetFollowsLimit === true) resizeBudget(memoryFor(0, limit, threads));
    pressure.memory = null;
    if (used <= limit * shortMemoryShare) return;
    const callsIn = (bytes: number): number => Math.max(ordinaryCalls, bytes / bytesOfCall / threads);
    const isCritical = used > limit * criticalMemoryShare;
    // Calls that hold less than a twentieth of the memory are not the reason for the shortage.
    const leastCalls = callsIn(limit / 20);
    pressure.memory = { resource: 'memory', leastCalls, isCritical, maxHandshakes: callsIn((limit - used) / 4) };
    this.garbage.enforce(now, limit / threads, isCritical);
  }

  private report(now: number): void {
    this.reportedAt = now;
    const { hosts, waitMs: requestWaitMs } = this.deps.backlog.takeReport();
    const handshakes = this.deps.handshakes?.takeReport() ?? { waitMs: 0, refused: 0 };
    const waitMs = Math.max(requestWaitMs, handshakes.waitMs);
    const pools = takePoolRefusals();
    // Shorter waits are ordinary under a CPU quota, and nothing is refused after them.
    if (waitMs > shortWaitMs || pools.length > 0)
      this.deps.report({ waitMs, hosts, pools, refusedHandshakes: handshakes.refused });
  }
}

function resizeBudget(bytes: number): void {
  memoryBudget.share *= bytes / memoryBudget.limit;
  memoryBudget.limit = bytes;
}

function budgetShortage(): Shortage | null {
  const isShort = keptBytes() > memoryBudget.limit * refusingShare;
  return isShort ? { resource: 'budget', leastCalls: ordinaryCalls, isCritical: false } : null;
}
