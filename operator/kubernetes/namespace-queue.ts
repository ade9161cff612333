// A queue of work with a limited number of places. Namespaces take turns, and none gets all places, so that one tenant's
// slow work cannot delay that of the others.

export interface Places {
  readonly total: number;
  readonly perNamespace: number;
}

export class NamespaceQueue<T extends { readonly namespace: string }> {
  private readonly places: Places;
  private readonly work: (item: T) => Promise<void>;
  /** By namespace, in the order of their turns. */
  private readonly waiting = new Map<string, Set<T>>();
  /** The items of each namespace that go before its others. They are in `waiting` too. */
  private readonly urgent = new Map<string, Set<T>>();
  /** The namespace of each piece of work that is running. */
  readonly running = new Map<Promise<void>, string>();

  /** `work` must not reject. */
  constructor(places: Places, work: (item: T) => Promise<void>) {
    this.places = places;
    this.work = work;
  }

  add(item: T): void {
    this.waiting.getOrInsertComputed(item.namespace, () => new Set()).add(item);
    this.next();
  }

  /** Moves a waiting item ahead of the others of its namespace. */
  hurry(item: T): void {
    if (this.waiting.get(item.namespace)?.has(item) === true)
      this.urgent.getOrInsertComputed(item.namespace, () => new Set()).add(item);
  }

  /** Work that has begun continues. */
  delete(item: T): void {
    for (const lists of [this.waiting, this.urgent]) {
      const items = lists.get(item.namespace);
      if (items?.delete(item) === true && items.size === 0) lists.delete(item.namespace);
    }
  }

  private next(): void {
    // The loop also visits the namespaces that it moves to the end.
    for (const [namespace, items] of this.waiting) {
      if (this.running.size >= this.places.total) return;
      const [item] = this.urgent.get(namespace) ?? items;
      const taken = [...this.running.values()].filter((each) => each === namespace).length;
      if (item === undefined || taken >= this.places.perNamespace) continue;
      this.delete(item);
      if (this.waiting.delete(namespace)) this.waiting.set(namespace, items);
      const running = this.work(item).finally(() => {
        this.running.delete(running);
        this.next();
      });
      this.running.set(running, namespace);
    }
  }
}
