// The requests of one route of one host on one listener, in one data thread, by the time when they began. Unlike the
// meters, which belong to units, these counts survive an edit that replaces or deletes the route.

import { addCounts, type Counts, type HostTraffic, noCounts } from '#proxy/common/contract/reports/host-traffic.ts';
import { stepSeconds } from '#proxy/common/contract/reports/traffic.ts';

/** Each of the last eight seconds has a slot, and so does each step (`stepSeconds`) of the last five minutes. */
const secondSlots = 8;
const stepSlots = 300 / stepSeconds + 1;
/** A slot holds the number of its second or step, and then these counts. */
const columns = ['requests', 'errors', 'abandoned', 'cached'] as const;
const slotSize = 1 + columns.length;

/** The counts of an active watch since they were last sent to the operator. */
export interface Tally {
  /** When the watched change was published. Like all times in this file, it is in seconds of the thread's clock. */
  changedAt: number;
  traffic: HostTraffic;
}

export class HostCounts {
  /** The authority as the client sent it, so `a.test` and `a.test:443` are counted separately. */
  readonly authority: string;
  readonly listener: string;
  /** The `routeKeyOf` the route, or -1 for requests that matched none. */
  readonly route: number;
  /** The next counts of the same authority, for another route or listener. */
  sibling: HostCounts | null = null;
  /**
   * The owner that served the last request, and the host's previous owner. Each is empty if there was no such owner.
   */
  owner = '';
  formerOwner = '';
  /** The last second in which these counts were looked up in the table. */
  foundAt = -1;
  /** Null unless the host is watched. */
  tallies: Tally[] | null = null;
  /** The counts of the latest second, which are not in the slots yet. */
  private second = 0;
  private readonly latest = noCounts();
  private readonly slots = new Uint32Array((secondSlots + stepSlots) * slotSize);

  constructor(authority: string, listener: string, route: number) {
    this.authority = authority;
    this.listener = listener;
    this.route = route;
  }

  /** The short way to count most requests. Returns false, and counts nothing, if the caller must use add(). */
  tryAddSuccess(second: number): boolean {
    if (second !== this.second || this.tallies !== null) return false;
    this.latest.requests++;
    return true;
  }

  add(second: number, counts: Readonly<Counts>): void {
    if (second < this.second) return this.store(second, counts);
    if (second > this.second) this.flush(second);
    addCounts(this.latest, counts);
  }

  /** Adds the counts of the seconds from `first` to `last`, as far as they are among the last eight. */
  sumSeconds(total: Counts, first: number, last: number): void {
    this.flush(this.second);
    for (let second = Math.max(0, first); second <= last; second++) this.read(total, second % secondSlots, second);
  }

  /** The counts of each step of the five minutes that end with the step of `second`, latest first. */
  steps(second: number): Counts[] {
    this.flush(this.second);
    const last = Math.floor(second / stepSeconds);
    return Array.from({ length: Math.min(stepSlots, last + 1) }, (_, age) => {
      const counts = noCounts();
      this.read(counts, secondSlots + ((last - age) % stepSlots), last - age);
      return counts;
    });
  }

  /** Allocates nothing, because the table asks all its entries when it sweeps. */
  requestsOfFiveMinutes(second: number): number {
    const first = Math.floor(second / stepSeconds) - stepSlots + 1;
    const { slots } = this;
    let sum = this.second >= first * stepSeconds ? this.latest.requests : 0;
    for (let at = secondSlots * slotSize; at < slots.length; at += slotSize)
      if ((slots[at] as number) >= first) sum += slots[at + 1] as number;
    return sum;
  }

  private read(total: Counts, slot: number, time: number): void {
    let at = slot * slotSize;
    if (this.slots[at] === time) for (const column of columns) total[column] += this.slots[++at] as number;
  }

  private flush(nextSecond: number): void {
    const { latest } = this;
    this.store(this.second, latest);
    latest.requests = latest.errors = latest.abandoned = latest.cached = latest.open = 0;
    this.second = nextSecond;
  }

  private store(second: number, counts: Readonly<Counts>): void {
    const step = Math.floor(second / stepSeconds);
    this.addToSlot(second % secondSlots, second, counts);
    this.addToSlot(secondSlots + (step % stepSlots), step, counts);
  }

  private addToSlot(slot: number, time: number, { requests, errors, abandoned, cached }: Readonly<Counts>): void {
    const { slots } = this;
    const at = slot * slotSize;
    const stored = slots[at] as number;
    if (stored > time) return;
    if (stored < time) slots.fill(0, at, at + slotSize)[at] = time;
    slots[at + 1] = (slots[at + 1] as number) + requests;
    slots[at + 2] = (slots[at + 2] as number) + errors;
    slots[at + 3] = (slots[at + 3] as number) + abandoned;
    slots[at + 4] = (slots[at + 4] as number) + cached;
  }
}
