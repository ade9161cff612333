// The requests and errors of one host on one listener, in one data thread. Unlike the meters, which belong to units, these
// counts survive an edit that replaces or deletes the host's routes.

import type { Counts, HostTraffic } from '#proxy/common/contract/reports/host-traffic.ts';
import { stepSeconds } from '#proxy/common/contract/reports/traffic.ts';

/** The last seconds have a slot each, and so have the steps of the last five minutes. */
const secondSlots = 8;
const stepSlots = 300 / stepSeconds + 1;
/** A slot holds the number of its second or step, the requests, and the errors. */
const slotSize = 3;

/** An active watch, and what it has counted since its last answer. */
export interface Tally {
  /** In seconds of the thread's clock, as are all times here. */
  readonly changedAt: number;
  traffic: HostTraffic;
}

export class HostCounts {
  /** As the client sent it, so `a.test` and `a.test:443` are counted apart. */
  readonly authority: string;
  readonly listener: string;
  /** The same authority on another listener. */
  sibling: HostCounts | null = null;
  /** The owner of the last request, and the different one before it. Empty if the host had none. */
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

  /** Adds a request without the table, if it is for this host, in the same second as the last one, and not watched. */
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
