// Limits the requests that a data thread begins in one turn of its event loop. The rest wait here, in one queue for each
// host, and the hosts share each turn by their measured CPU time. Turns therefore stay short under any load: begun work
// finishes, changes apply, and a quiet host hardly waits. docs/internals/decisions/0041-overload.md has the reasons.
//
//   admits()? ── yes ─▶ begins at once
//       └── no ─▶ queue of its host ─┬─ fits into the host's share of a turn ─▶ begin()
//                                    └─ has waited for 5 s, or for 200 ms while the host's clients give up ─▶ refuse()

import { lastRequest } from '#proxy/common/process/v8/at-rest.ts';
import { chargeTo } from '#proxy/protocols/exchange/cpu-meter.ts';
import { isBudgetShort } from '#proxy/protocols/exchange/memory-budget.ts';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { flushBatches } from '#proxy/protocols/http/write-batch.ts';
import { flushFrames } from '#proxy/protocols/http2/frame-writer.ts';
import { HostQueue, requestMs, sliceMs } from './host-queue.ts';
import { fewDepartures, givingUpMs, maxWaitMs, recentMs, shortWaitMs, type Work } from './wait-queue.ts';

export interface BacklogReport {
  /** The longest wait. */
  readonly waitMs: number;
  readonly hosts: readonly Pick<HostQueue, 'host' | 'refused' | 'usedMs'>[];
}

/**
 * A thread whose requests wait no longer than this still keeps up. Queueing and measuring all requests would add about a
 * third to the CPU time of the cheapest ones, such as the calls of a few hundred gRPC streams.
 */
const briefWaitMs = 2 * sliceMs;

export class Backlog {
  private readonly mayRefuse: boolean;
  private readonly now: () => number;
  private readonly later: (turn: () => void) => void;
  private readonly queues = new Map<string, HostQueue>();
  /** The queues that have waiting requests, or have been charged since the last turn. */
  private readonly active = new Set<HostQueue>();
  private isRehearsing = false;
  private isScheduled = false;
  private turnBeganAt = 0;
  private admittedMs = 0;
  /** When a turn last left requests waiting for longer than `briefWaitMs`. */
  private behindAt = Number.NEGATIVE_INFINITY;
  private overloadedAt = Number.NEGATIVE_INFINITY;
  private longestWaitMs = 0;

  /** `later` runs its argument at the end of the current turn of the event loop. */
  constructor(mayRefuse: boolean, now = () => performance.now(), later: (turn: () => void) => void = setImmediate) {
    this.mayRefuse = mayRefuse;
    this.now = now;
    this.later = later;
  }

  /** Whether a request that arrives `now` may begin at once. Otherwise the caller must add() it. */
  admits(now: number): boolean {
    if (!this.isScheduled) this.beginTurn(now);
    this.admittedMs += requestMs;
    return this.admittedMs <= sliceMs && now - this.turnBeganAt <= sliceMs;
  }

  get isBehind(): boolean {
    return this.now() - this.behindAt < recentMs;
  }

  /** The thread refuses requests, or has begun to lose waiting clients. */
  get isOverloaded(): boolean {
    return this.now() - this.overloadedAt < givingUpMs;
  }

  isInRush(host: string): boolean {
    return this.queues.get(host)?.isInRush(this.now()) === true;
  }

  /** `host` and `key` must come from the configuration, so that clients cannot create queues. */
  queueOf(host: string, key = host): HostQueue {
    let queue = this.queues.get(key);
    if (queue === undefined) this.queues.set(key, (queue = new HostQueue(host)));
    return queue;
  }

  add(queue: HostQueue, work: Work): void {
    if (queue.length === 0) this.active.add(queue);
    queue.push(work);
  }

  /** Charges a host for work on a running request. A measurement is bounded, because it may include a pause of the thread. */
  charge(queue: HostQueue, ms: number): void {
    if (queue.usedInTurnMs === 0) this.active.add(queue);
    queue.usedInTurnMs += Math.min(ms, sliceMs);
    queue.usedMs += Math.min(ms, sliceMs);
  }

  /** Until disposal, each turn begins one request and refuses the others, so that a warm-up runs that code. */
  rehearseOverload(): Disposable {
    this.isRehearsing = true;
    return {
      [Symbol.dispose]: () => {
        this.isRehearsing = false;
        this.behindAt = this.overloadedAt = Number.NEGATIVE_INFINITY;
      },
    };
  }

  /** Returns what has happened since the last call. */
  takeReport(): BacklogReport {
    const [now, waitMs] = [this.now(), this.longestWaitMs];
    const hosts = [];
    for (const [key, queue] of this.queues) {
      const { host, refused, usedMs } = queue;
      if (refused + usedMs > 0) hosts.push({ host, refused, usedMs });
      if (queue.isUnused(now)) this.queues.delete(key);
      queue.refused = queue.usedMs = 0;
    }
    this.longestWaitMs = 0;
    return { waitMs, hosts };
  }

  private beginTurn(now: number): void {
    if (!this.isScheduled) this.later(this.endTurn);
    this.isScheduled = true;
    this.turnBeganAt = lastRequest.at = now;
    // A thread that was behind a moment ago queues all requests, so that no host escapes the measurement of its cost.
    this.admittedMs = this.isRehearsing || now - this.behindAt < recentMs ? sliceMs : 0;
  }

  private readonly endTurn = (): void => {
    this.isScheduled = false;
    if (this.active.size === 0) return;
    const now = this.now();
    const busiest = this.shareSlice(now);
    chargeTo(null);
    flushInThisTurn();
    if (busiest.length === 0) return;
    if (busiest.some((queue) => queue.longestWaitMs(now) > briefWaitMs)) this.behindAt = now;
    this.beginTurn(now);
    if (this.mayRefuse) this.refuseOverdue(busiest, now);
  };

  /** Gives the hosts equal shares, and passes on what the smaller ones leave. Returns the hosts that need more. */
  private shareSlice(now: number): HostQueue[] {
    const active = [...this.active].sort((a, b) => a.length * a.costMs - b.length * b.costMs);
    const usedMs = active.reduce((sum, queue) => sum + queue.usedInTurnMs, 0);
    let leftMs = sliceMs;
    for (const [index, queue] of active.entries()) {
      const hosts = active.length - index;
      queue.fitShare(now - this.turnBeganAt, now);
      const equalMs = Math.min(leftMs / hosts, queue.maxShareMs);
      // Running work, such as a long download, cannot wait. If it makes turns long, the other hosts get more of each turn.
      const shareMs = Math.max(equalMs, (usedMs - queue.usedInTurnMs) / 2 / hosts);
      queue.usedInTurnMs = 0;
      if (queue.length === 0) this.active.delete(queue);
      leftMs -= Math.min(equalMs, this.beginShare(queue, shareMs, now));
    }
    return active.filter(({ length }) => length > 0);
  }

  /** Returns the part of the share that the host has used. */
  private beginShare(queue: HostQueue, shareMs: number, now: number): number {
    this.longestWaitMs = Math.max(this.longestWaitMs, queue.longestWaitMs(now));
    queue.review(now);
    // If all clients of earlier turns have left, as at the end of a load test, the host has caught up too.
    if (queue.longestWaitMs(now) < now - this.turnBeganAt && !queue.wasEmptiedByRefusals) queue.forgetDepartures();
    queue.wasEmptiedByRefusals = false;
    queue.creditMs = this.isRehearsing ? requestMs : queue.creditMs + shareMs;
    // The measured time also ends the share, because the average cost lags behind a host that becomes expensive.
    while (queue.length > 0 && queue.creditMs > 0 && queue.usedInTurnMs < shareMs) {
      queue.creditMs -= queue.costMs;
      queue.beginNext(now);
    }
    const unusedMs = Math.max(0, queue.creditMs);
    queue.creditMs -= unusedMs;
    if (queue.length > 0) return shareMs;
    queue.forgetDepartures();
    return shareMs - unusedMs;
  }

  private refuseOverdue(busiest: readonly HostQueue[], now: number): void {
    // Waiting requests hold memory and connections. If those ran out, the quiet hosts would be refused too.
    const lacksRoom = isBudgetShort() || pressure.memory?.isCritical === true || pressure.other?.isCritical === true;
    // Thousands of requests can become overdue at once. Refusing all in one turn would delay the quiet hosts.
    const deadline = this.now() + sliceMs;
    for (const queue of busiest) {
      const isHurried = lacksRoom || now - queue.gaveUpAt < givingUpMs;
      const limitMs = this.isRehearsing ? 0 : isHurried ? shortWaitMs : maxWaitMs;
      const waitMs = queue.longestWaitMs(now);
      if (waitMs > limitMs || (waitMs > shortWaitMs && queue.departures >= fewDepartures)) this.overloadedAt = now;
      // Refusals are gathered for a moment, so that those of one connection share a write.
      if (waitMs < limitMs + Math.min(limitMs, shortWaitMs / 2)) continue;
      while (queue.longestWaitMs(now) > limitMs && this.now() < deadline) {
        queue.refused++;
        queue.refuseOldest();
      }
      queue.wasEmptiedByRefusals = queue.length === 0;
    }
  }
}

/**
 * Queued work begins at the end of a turn, when Node defers the usual flush of its writes to the end of the next turn.
 * A tick that a microtask schedules runs after all microtasks, so this also sends the requests of asynchronous filters.
 */
function flushInThisTurn(): void {
  queueMicrotask(() => {
    process.nextTick(flushBatches);
    process.nextTick(flushFrames);
  });
}
