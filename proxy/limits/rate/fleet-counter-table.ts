// The counters of fleet-wide limits in one proxy, in memory that all its threads share: 5.6 MB at most. Data threads
// count requests in it, and the main thread exchanges the counts with the fleet.
//
//   header  |  a lock and a mark for each set  |  sets of 16 counters
//
// A counter has the same ID on all proxies. IDs of whole routes are even and have their own sets, so clients cannot
// crowd them out. A slot is only reused after its period has ended, so nobody gets a second allowance.

import { lock, unlock } from '#proxy/common/process/thread-lock.ts';
import { advance, allowanceOf, type FleetCounter, isFuturePeriod } from './allowance.ts';

const sets = 6144;
const routeSets = 512;
const slots = 16;
const slotWords = 14;
const header = { epoch: 0, receivedAt: 1 } as const;
const word = { limits: 4, proxies: 5, truncated: 6, seed: 7, locks: 8, marks: 8 + sets, slots: 8 + 2 * sets } as const;

export const maxFleetCounters = sets * slots;
export const fleetCounterTableKey = 'fleet counters';
/** One more word, to align the table at eight bytes. */
export const fleetCounterTableWords = word.slots + sets * slots * slotWords + 1;

/** After this long without a result, a proxy considers itself cut off. */
const staleMs = 3000;
/** Preserves the demand of a client between short periods. */
const keepMs = 2000;
/** The period that is assumed for a counter that only other proxies have used. */
const unknownPeriodMs = 31 * 86_400_000;

export function isRoute(id: number): boolean {
  return id % 2 === 0;
}

export class FleetCounterTable {
  private readonly words: Int32Array;
  private readonly floats: Float32Array;
  private readonly doubles: Float64Array;
  /** A copy of the counter between open() and close(). */
  private readonly counter: FleetCounter = {
    limit: 0,
    period: 0,
    end: 0,
    used: 0,
    usedElsewhere: 0,
    asked: 0,
    demand: 0,
    demandElsewhere: 0,
    claimed: 0,
    claimedElsewhere: 0,
  };
  private id = 0;
  private at = 0;

  constructor({ buffer, byteOffset }: Int32Array) {
    const start = byteOffset + (byteOffset % 8);
    this.words = new Int32Array(buffer, start, fleetCounterTableWords - 1);
    this.floats = new Float32Array(buffer, start, this.words.length);
    this.doubles = new Float64Array(buffer, start, this.words.length / 2);
  }

  initialize(epoch: number, seed: number): void {
    this.setEpoch(epoch);
    this.words[word.seed] = seed;
  }

  /** `epoch` is the wall clock minus the monotonic one. The main thread renews it, so that periods follow the calendar. */
  setEpoch(epoch: number): void {
    this.doubles[header.epoch] = epoch;
  }

  /** Converts monotonic milliseconds to milliseconds since 1970. */
  timeAt(now: number): number {
    return now + (this.doubles[header.epoch] ?? 0);
  }

  countLimit(change: 1 | -1): void {
    Atomics.add(this.words, word.limits, change);
  }

  get hasLimits(): boolean {
    return Atomics.load(this.words, word.limits) > 0;
  }

  /** The share of the slots whose period has not ended. */
  fill(now: number): number {
    if (!this.hasLimits) return 0;
    const time = this.timeAt(now);
    let used = 0;
    for (let at = firstOf(0); at < firstOf(sets); at += slotWords) if ((this.doubles[at / 2 + 1] ?? 0) > time) used++;
    return used / maxFleetCounters;
  }

  /** The last known size of the fleet. */
  get proxies(): number {
    return Math.max(1, Atomics.load(this.words, word.proxies));
  }

  set proxies(count: number) {
    Atomics.store(this.words, word.proxies, count);
  }

  /** `truncated`: the result had no room for all busy clients. */
  markResult(now: number, truncated: boolean): void {
    this.doubles[header.receivedAt] = now;
    Atomics.store(this.words, word.truncated, Number(truncated));
  }

  get truncated(): boolean {
    return Atomics.load(this.words, word.truncated) === 1;
  }

  isStale(now: number): boolean {
    return this.proxies > 1 && now - (this.doubles[header.receivedAt] ?? 0) > staleMs;
  }

  /** Locks the counter until close(), and creates it if necessary. Null if there is no room; nothing is locked then. */
  open(id: number, now: number): FleetCounter | null {
    const set = setOf(id);
    const time = this.timeAt(now);
    lock(this.words, word.locks + set);
    this.id = id;
    this.at = this.slotOf(id, set, time);
    if (this.at === -1) {
      unlock(this.words, word.locks + set);
      return null;
    }
    this.load();
    advance(this.counter, time);
    return this.counter;
  }

  /** How many requests this proxy may admit in the period of the open counter. */
  allowance(now: number): number {
    const { counter, id, words } = this;
    const stale = this.isStale(now);
    const unshared = this.truncated && counter.demand === 0;
    // Multiples of the golden ratio are spread evenly over any run of periods.
    const dither = ((Math.imul(counter.end / counter.period, 0x9e3779b9) + (words[word.seed] ?? 0)) >>> 0) / 2 ** 32;
    const optimistic = !isRoute(id) && !stale && !unshared;
    return allowanceOf(counter, { time: this.timeAt(now), proxies: this.proxies, stale, optimistic, dither });
  }

  close(): void {
    const { counter, at, words, floats, doubles } = this;
    const set = setOf(this.id);
    doubles[at / 2 + 1] = counter.end;
    doubles[at / 2 + 2] = counter.period;
    words[at + 6] = counter.asked;
    words[at + 7] = counter.limit;
    words[at + 8] = counter.used;
    words[at + 9] = counter.usedElsewhere;
    words[at + 10] = counter.claimed;
    words[at + 11] = counter.claimedElsewhere;
    floats[at + 12] = counter.demand;
    floats[at + 13] = counter.demandElsewhere;
    if (counter.asked > 0) words[word.marks + set] = 1;
    unlock(words, word.locks + set);
  }

  /** IDs of the counters that have had requests since `asked` was reset. */
  takeAsked(): number[] {
    const { words, doubles } = this;
    const ids: number[] = [];
    for (let set = 0; set < sets; set++) {
      if (words[word.marks + set] === 0) continue;
      lock(this.words, word.locks + set);
      words[word.marks + set] = 0;
      for (let at = firstOf(set); at < firstOf(set + 1); at += slotWords) {
        if (words[at + 6] !== 0) ids.push(doubles[at / 2] ?? 0);
      }
      unlock(words, word.locks + set);
    }
    return ids;
  }

  private load(): void {
    const { counter, at, words, floats, doubles } = this;
    counter.end = doubles[at / 2 + 1] ?? 0;
    counter.period = doubles[at / 2 + 2] ?? 0;
    counter.asked = words[at + 6] ?? 0;
    counter.limit = words[at + 7] ?? 0;
    counter.used = words[at + 8] ?? 0;
    counter.usedElsewhere = words[at + 9] ?? 0;
    counter.claimed = words[at + 10] ?? 0;
    counter.claimedElsewhere = words[at + 11] ?? 0;
    counter.demand = floats[at + 12] ?? 0;
    counter.demandElsewhere = floats[at + 13] ?? 0;
  }

  /** A new counter takes the slot that has been unused the longest, so that shares outlast a pause in traffic. */
  private slotOf(id: number, set: number, time: number): number {
    const { doubles } = this;
    let free = -1;
    let oldest = Math.max(1, time - keepMs);
    for (let at = firstOf(set); at < firstOf(set + 1); at += slotWords) {
      if (doubles[at / 2] === id) return at;
      let end = doubles[at / 2 + 1] ?? 0;
      if (isFuturePeriod(end, doubles[at / 2 + 2] || unknownPeriodMs, time)) end = 0;
      if (end >= oldest) continue;
      oldest = end;
      free = at;
    }
    if (free === -1) return -1;
    this.words.fill(0, free, free + slotWords);
    doubles[free / 2] = id;
    return free;
  }
}

function setOf(id: number): number {
  const bits = id >>> 1;
  return (id & 1) === 0 ? bits % routeSets : routeSets + (bits % (sets - routeSets));
}

function firstOf(set: number): number {
  return word.slots + set * slots * slotWords;
}
