// Keeps one route owner from filling a queue that all owners share. The first half of the queue is unrestricted, so
// nothing is counted while its reader keeps up. In the second half, an owner may take no more than it leaves free.

export class QueueShares {
  private readonly capacity: number;
  /** What each owner has added to the second half since the last batch left. */
  private readonly taken = new Map<string, number>();

  /** In any unit, such as items or bytes. */
  constructor(capacity: number) {
    this.capacity = capacity;
  }

  /** Whether the owner may add `amount` to a queue that holds `used`. If so, the amount is charged to it. */
  take(owner: string, amount: number, used: number): boolean {
    const free = this.capacity - used - amount;
    if (free * 2 >= this.capacity) return true;
    const taken = (this.taken.get(owner) ?? 0) + amount;
    if (taken > free) return false;
    this.taken.set(owner, taken);
    return true;
  }

  /** To be called when a batch leaves the queue. */
  renew(): void {
    if (this.taken.size > 0) this.taken.clear();
  }
}
