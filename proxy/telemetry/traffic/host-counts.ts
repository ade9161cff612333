// The requests and errors of one host on one listener, in one data thread. Unlike the meters, which belong to units, these
// counts survive an edit that replaces or deletes the host's routes.

import type { Counts, HostTraffic } from '#proxy/common/contract/reports/host-traffic.ts';
import { stepSeconds } from '#proxy/common/contract/reports/traffic.ts';

/** Each of the last eight seconds has a slot, and so does each step (`stepSeconds`) of the last five minutes. */
const secondSlots = 8;
const stepSlots = 300 / stepSeconds + 1;
/** A slot holds the number of its second or step, the requests, and the errors. */
const slotSize = 3;

/** The counts of an active watch since they were last sent to the operator. */
export interface Tally {
  /** When the watched change was published. Like all times in this file, it is in seconds of the thread's clock. */
  readonly changedAt: number;
  traffic: HostTraffic;
}

export class HostCounts {
  /** The authority as the client sent it, so `a.test` and `a.test:443` are counted separately. */
  readonly authority: string;
  readonly listener: string;
  /** The counts of the same authority on another listener. */
  sibling: HostCounts | null = null;
  /**
   * The owner that served the last request, and the host's previous owner. Each is empty if there was no such owner.
   */
  owner = '';
  formerOwner = '';
  /** Null unless the host is watched. */
  tallies: Tally[] | null = null;
  /** The counts of the current second, which are not in the slots yet. */
  private second = 0;
  private requests = 0;
  private errors = 0;
  private readonly slots = new Uint32Array((secondSlots + stepSlots) * slotSize);

  constructor(authority: string, listener: string) {
    this.authority = authority;
    this.listener = listener;
  }

  /**
   * The fast path, which needs no lookup in the table of hosts. Returns false, and counts nothing, unless the request
   * is for this host, falls in the same second as the last request, and the host is not watched.
   */
  tryAdd(authority: string, second: number, errors: number): boolean {
    if (second !== this.second || this.tallies !== null || authority !== this.authority) return false;
    this.requests++;
    this.errors += errors;
    return true;
  }

  /** `errors` is 0 or 1. */
  add(second: number, errors: number): void {
    if (second !== this.second) {
      this.flush();
      this.second = second;
    }
    this.requests++;
    this.errors += errors;
  }

  /** Adds the counts of the seconds from `first` to `last`, as far as they are among the last eight. */
  sumSeconds(total: Counts, first: number, last: number): void {
    this.sum(total, [0, secondSlots], first, last);
  }

  /** Adds the counts of the five minutes that end with the step of `second`. */
  sumFiveMinutes(total: Counts, second: number): void {
    const step = Math.floor(second / stepSeconds);
    this.sum(total, [secondSlots, secondSlots + stepSlots], step - stepSlots + 1, step);
  }

  private sum(total: Counts, [start, end]: readonly [number, number], first: number, last: number): void {
    this.flush();
    const { slots } = this;
    for (let at = start * slotSize; at < end * slotSize; at += slotSize) {
      const time = slots[at] as number;
      if (time < first || time > last) continue;
      total.requests += slots[at + 1] as number;
      total.errors += slots[at + 2] as number;
    }
  }

  private flush(): void {
    if (this.requests === 0) return;
    const step = Math.floor(this.second / stepSeconds);
    this.addToSlot(this.second % secondSlots, this.second);
    this.addToSlot(secondSlots + (step % stepSlots), step);
    this.requests = this.errors = 0;
  }

  private addToSlot(slot: number, time: number): void {
    const { slots } = this;
    const at = slot * slotSize;
    const isCurrent = slots[at] === time;
    slots[at] = time;
    slots[at + 1] = (isCurrent ? (slots[at + 1] as number) : 0) + this.requests;
    slots[at + 2] = (isCurrent ? (slots[at + 2] as number) : 0) + this.errors;
  }
}
