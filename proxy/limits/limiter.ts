// One limiter: time is cut into cycles that are counted from its creation, and each cycle has so many permissions.
// A request takes the next free permission, of the current or a coming cycle, if that is not further away than the
// time-out allows. Permissions that a cycle does not use are lost.
//
// All data threads share one limiter, so its state is four words in shared memory, changed without a lock:
//   0, 1  time of creation in milliseconds, low 30 bits and the rest, each plus one (0 = not set)
//   2     number of the permission that is handed out next, modulo 2^32; permission p belongs to cycle p / perCycle
//   3     cycle in which one was handed out last, modulo 2^32
// Comparing numbers modulo 2^32 is safe within 2^31 of each other; word 3 tells when word 2 is older than that. Word 3
// itself comes round after 2^32 idle cycles (49 days of 1 ms): within about one cycle of that moment a permission may
// be refused that is free, which heals by itself.

import { type Counters, type Meter, type Quota, refused } from './meter.ts';

export const limiterSlots = 4;
/** Place of words 2 and 3. */
const wordsAt = 2;

export interface LimiterPolicy {
  /** Milliseconds. */
  readonly timeout: number;
  /** Milliseconds, at least 1. */
  readonly period: number;
  readonly perCycle: number;
}

const low30 = 2 ** 30;
/** Cycles by which another thread's clock reading may be ahead of ours. Words further apart are old, not ahead. */
const maxLead = 1024;

/** The arithmetic of one policy. The two words that count permissions may stand anywhere in shared memory. */
export class Permissions implements Meter {
  /** Cycles without a request after which nothing is left of the ones before. */
  private readonly cycles: number;
  private readonly period: number;
  private readonly perCycle: number;
  /** Permissions of the current and the coming cycles that may be given away at once. */
  private readonly most: number;
  /** After so many cycles without a request the first word says nothing any more. */
  private readonly staleAfter: number;
  private readonly createdAt: number;

  constructor(policy: LimiterPolicy, createdAt: number) {
    this.period = policy.period;
    this.perCycle = policy.perCycle;
    // A queue of 2^30 requests is none, so cutting it there keeps all distances comparable.
    this.cycles = Math.min(Math.floor(policy.timeout / policy.period) + 1, Math.floor(low30 / policy.perCycle) + 1);
    this.most = this.perCycle * this.cycles;
    this.staleAfter = Math.max(this.cycles, Math.floor(low30 / this.perCycle));
    this.createdAt = createdAt;
  }

  /** With cycles that count from the first time that any thread has used `state`. */
  static since(policy: LimiterPolicy, state: Int32Array, now: number): Permissions {
    return new Permissions(policy, creationTime(state, Math.floor(now)));
  }

  get holdMs(): number {
    return this.period * (this.cycles + 1);
  }

  take(state: Int32Array, at: number, now: number): number {
    const { perCycle } = this;
    const cycle = this.cycleAt(state, at, now);
    for (;;) {
      const next = Atomics.load(state, at);
      const ahead = this.reserved(next, Atomics.load(state, at + 1), cycle);
      if (ahead >= this.most) return refused;
      // Before the permission is taken, so that no thread compares a fresh number with an old cycle.
      if (Atomics.load(state, at + 1) !== (cycle | 0)) Atomics.store(state, at + 1, cycle | 0);
      const taken = (Math.imul(cycle, perCycle) + ahead + 1) | 0;
      if (Atomics.compareExchange(state, at, next, taken) !== next) continue;
      return ahead < perCycle ? 0 : this.untilCycle(cycle + Math.floor(ahead / perCycle), now);
    }
  }

  retryAfter(state: Int32Array, at: number, now: number): number {
    const cycle = this.cycleAt(state, at, now);
    const over = this.reserved(Atomics.load(state, at), Atomics.load(state, at + 1), cycle) - this.most;
    return over < 0 ? 0 : this.untilCycle(cycle + Math.floor(over / this.perCycle) + 1, now);
  }

  quota(state: Int32Array, at: number, now: number): Quota {
    const cycle = this.cycleAt(state, at, now);
    const taken = this.reserved(Atomics.load(state, at), Atomics.load(state, at + 1), cycle);
    const resetMs = this.untilCycle(cycle + Math.max(1, Math.floor(taken / this.perCycle)), now);
    return { remaining: Math.max(0, this.perCycle - taken), resetMs };
  }

  reset(state: Int32Array, at: number, now: number): void {
    const cycle = this.ownCycle(now);
    Atomics.store(state, at + 1, cycle | 0);
    Atomics.store(state, at, Math.imul(cycle, this.perCycle));
  }

  private untilCycle(cycle: number, now: number): number {
    return Math.max(0, this.createdAt + cycle * this.period - now);
  }

  private ownCycle(now: number): number {
    return Math.max(0, Math.floor((now - this.createdAt) / this.period));
  }

  /** Never before the cycle that another thread has seen already: clocks are read a moment before they are used. */
  private cycleAt(state: Int32Array, at: number, now: number): number {
    const own = this.ownCycle(now);
    const behind = (own - Atomics.load(state, at + 1)) | 0;
    return behind < 0 && behind >= -maxLead ? own - behind : own;
  }

  /** Permissions of `cycle` and the coming ones that are given away already. */
  private reserved(next: number, seen: number, cycle: number): number {
    const idle = (cycle - seen) | 0;
    if (idle >= this.staleAfter || idle < -maxLead) return 0;
    return Math.max(0, (next - Math.imul(cycle, this.perCycle)) | 0);
  }
}

/** One limiter for all requests. */
export class Limiter implements Counters {
  private readonly meter: Meter;
  private readonly state: Int32Array;

  constructor(meter: Meter, state: Int32Array) {
    this.meter = meter;
    this.state = state;
  }

  take(_client: string, now: number): number {
    return this.meter.take(this.state, wordsAt, now);
  }

  retryAfter(now: number): number {
    return this.meter.retryAfter(this.state, wordsAt, now);
  }

  quota(now: number): Quota {
    return this.meter.quota(this.state, wordsAt, now);
  }
}

/** The time set by the first thread. A race may mix two threads' words, which only shifts the cycles for all. */
function creationTime(state: Int32Array, now: number): number {
  Atomics.compareExchange(state, 0, 0, (now % low30) + 1);
  Atomics.compareExchange(state, 1, 0, Math.floor(now / low30) + 1);
  return (Atomics.load(state, 1) - 1) * low30 + Atomics.load(state, 0) - 1;
}
