// A queue of timeouts with the same duration, such as one upstream's response timeouts, connect timeouts or idle
// timeouts. Insertion order is expiry order, so adding and removing are O(1) and one timer serves all entries. Removing
// an entry never cancels the timer, which finds nothing due and rearms. Use one queue per duration.

import type { Clock } from '#proxy/common/process/clock.ts';

/** Something with a deadline. The fields belong to the queue; an entry is in at most one queue at a time. */
export interface Deadline {
  due: number;
  previous: Deadline | null;
  next: Deadline | null;
  /** Called when the deadline has passed. The entry has already left the queue. */
  expire(): void;
}

export class DeadlineQueue {
  readonly ms: number;
  private readonly clock: Clock;
  private head: Deadline | null = null;
  private tail: Deadline | null = null;
  private cancelTimer: (() => void) | null = null;
  private sweeping = false;

  constructor(ms: number, clock: Clock) {
    this.ms = ms;
    this.clock = clock;
  }

  add(entry: Deadline): void {
    entry.due = this.clock.now() + this.ms;
    entry.previous = this.tail;
    entry.next = null;
    if (this.tail === null) this.head = entry;
    else this.tail.next = entry;
    this.tail = entry;
    // A sweep arms the timer for the first remaining entry, which is due before this entry.
    if (this.cancelTimer === null && !this.sweeping) this.arm(this.ms);
  }

  /** Does nothing for an entry that is not in the queue. */
  remove(entry: Deadline): void {
    if (entry.due === 0) return;
    entry.due = 0;
    if (entry.previous === null) this.head = entry.next;
    else entry.previous.next = entry.next;
    if (entry.next === null) this.tail = entry.previous;
    else entry.next.previous = entry.previous;
    entry.previous = null;
    entry.next = null;
  }

  now(): number {
    return this.clock.now();
  }

  /** Cancels the timer; entries no longer expire. */
  dispose(): void {
    this.cancelTimer?.();
    this.cancelTimer = null;
  }

  private arm(ms: number): void {
    this.cancelTimer = this.clock.timer(ms, () => {
      this.cancelTimer = null;
      this.sweep();
    });
  }

  private sweep(): void {
    const now = this.clock.now();
    this.sweeping = true;
    try {
      for (let entry = this.head; entry !== null && entry.due <= now; entry = this.head) {
        this.remove(entry);
        entry.expire();
      }
    } finally {
      this.sweeping = false;
      if (this.head !== null) this.arm(Math.max(1, Math.ceil(this.head.due - now)));
    }
  }
}
