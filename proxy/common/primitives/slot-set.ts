// A set for members that come and go with each request. A Set would rebuild its table all the time, and its former tables
// keep the deleted members alive until a full garbage collection. Here each member remembers its place in an array.

/** A member can be in one SlotSet only. */
export interface Slotted {
  /** Owned by the set. It starts as -1. */
  slot: number;
}

export class SlotSet<T extends Slotted> {
  private readonly slots: (T | null)[] = [];
  private readonly freeSlots: number[] = [];

  get size(): number {
    return this.slots.length - this.freeSlots.length;
  }

  has(member: T): boolean {
    return member.slot >= 0;
  }

  add(member: T): void {
    if (this.has(member)) return;
    member.slot = this.freeSlots.pop() ?? this.slots.length;
    this.slots[member.slot] = member;
  }

  delete(member: T): void {
    if (!this.has(member)) return;
    this.slots[member.slot] = null;
    this.freeSlots.push(member.slot);
    member.slot = -1;
  }

  /** Members may be added and deleted during the iteration. It may miss those that are added. */
  *[Symbol.iterator](): Iterator<T> {
    for (const member of this.slots) if (member !== null) yield member;
  }
}
