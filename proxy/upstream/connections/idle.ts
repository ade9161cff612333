// Limits idle connections per upstream, as its unit configures, and per data thread. Otherwise ten thousand Services
// used once would keep ten thousand connections. Above the thread's soft limit, connections idle for a second are
// closed, least recently used upstream first, so active traffic never loses its connections to others. Above the hard
// limit they are closed at any age.

import type { Deadline, DeadlineQueue } from '../resilience/deadlines.ts';

/**
 * The soft limit, below which nothing is evicted. A connection takes about 8 KB. Browsers send their requests in bursts,
 * so a few hundred Services need some thousand connections, and opening one costs more CPU than a request.
 */
export const freelyKept = 4096;
/** A thread keeps fewer once its requests have paused for `afterMs`, so that it gives their memory back when it rests. */
export const keptInPause = { connections: 1024, afterMs: 5000 } as const;
/** The hard limit, equal to a single upstream's default. */
export const maxIdleConnections = 10_240;
const restMs = 1000;
/** Evictions per newly idle connection. Two, so that a surplus shrinks. */
const maxEvictions = 2;

/** An idle connection. The fields belong to its budget. */
export interface IdleEntry extends Deadline {
  older: IdleEntry | null;
  newer: IdleEntry | null;
}

export interface IdleBounds {
  readonly freely: number;
  readonly maxIdle: number;
}

/** Called with +1 when a connection becomes idle and with -1 when it stops being idle. */
export type IdleCount = (change: 1 | -1) => void;

export class IdleConnections {
  total = 0;
  private readonly counted: IdleCount;
  private readonly bounds: IdleBounds;
  /** The least recently used upstream. Upstreams without idle connections are not in the list. */
  private first: IdleBudget | null = null;
  private last: IdleBudget | null = null;

  constructor(counted: IdleCount, bounds: IdleBounds = { freely: freelyKept, maxIdle: maxIdleConnections }) {
    this.counted = counted;
    this.bounds = bounds;
  }

  added(budget: IdleBudget, entry: IdleEntry): void {
    this.total++;
    this.counted(1);
    if (this.last !== budget) {
      this.unlink(budget);
      this.link(budget);
    }
    for (let closed = 0; closed < maxEvictions && this.total > this.bounds.freely; closed++) {
      const oldest = this.first?.oldest ?? null;
      if (oldest === null || (this.total <= this.bounds.maxIdle && entry.due - oldest.due < restMs)) return;
      oldest.expire();
    }
  }

  /** Closes up to `count` connections that have been idle for a second, during a shortage or a pause in the traffic. */
  closeOldest(count: number): void {
    for (let closed = 0; closed < count; closed++) {
      const { first } = this;
      const oldest = first?.oldest ?? null;
      if (first === null || oldest === null || first.idleMsOf(oldest) < restMs) return;
      oldest.expire();
    }
  }

  removed(budget: IdleBudget): void {
    this.total--;
    this.counted(-1);
    if (budget.total === 0) this.unlink(budget);
  }

  private link(budget: IdleBudget): void {
    budget.previous = this.last;
    if (this.last === null) this.first = budget;
    else this.last.next = budget;
    this.last = budget;
  }

  private unlink(budget: IdleBudget): void {
    const { previous, next } = budget;
    if (this.first === budget) this.first = next;
    else if (previous !== null) previous.next = next;
    if (this.last === budget) this.last = previous;
    else if (next !== null) next.previous = previous;
    budget.previous = null;
    budget.next = null;
  }
}

/** Bounds on idle connections that all pools of an upstream share. */
export class IdleBudget {
  readonly maxTotal: number;
  readonly maxPerEndpoint: number;
  total = 0;
  /** In order of age. */
  private first: IdleEntry | null = null;
  private last: IdleEntry | null = null;
  /** Idle timeouts, shared by all upstreams of a thread. */
  private readonly queue: DeadlineQueue;
  /** Links in the thread's list of upstreams. */
  previous: IdleBudget | null = null;
  next: IdleBudget | null = null;
  private readonly ofThread: IdleConnections | null;

  constructor(maxTotal: number, maxPerEndpoint: number, queue: DeadlineQueue, ofThread: IdleConnections | null = null) {
    this.maxTotal = maxTotal;
    this.maxPerEndpoint = maxPerEndpoint;
    this.queue = queue;
    this.ofThread = ofThread;
  }

  /** The connection that has been idle longest. An expired one is about to be removed. */
  get oldest(): IdleEntry | null {
    let entry = this.first;
    while (entry !== null && entry.due === 0) entry = entry.newer;
    return entry;
  }

  now(): number {
    return this.queue.now();
  }

  idleMsOf({ due }: IdleEntry): number {
    return this.now() - (due - this.queue.ms);
  }

  /** At the limit, evicts the oldest connection of all pools. */
  add(entry: IdleEntry): void {
    this.total++;
    this.queue.add(entry);
    entry.older = this.last;
    if (this.last === null) this.first = entry;
    else this.last.newer = entry;
    this.last = entry;
    if (this.total > this.maxTotal) this.oldest?.expire();
    this.ofThread?.added(this, entry);
  }

  /** Must be called once for each added entry. */
  remove(entry: IdleEntry): void {
    this.total--;
    this.queue.remove(entry);
    const { older, newer } = entry;
    if (older === null) this.first = newer;
    else older.newer = newer;
    if (newer === null) this.last = older;
    else newer.older = older;
    entry.older = null;
    entry.newer = null;
    this.ofThread?.removed(this);
  }
}
