// Stable handles for units by name. A handle exists while the unit exists or something refers to it. References to a missing
// unit therefore work as soon as the unit arrives.

export class References<S> {
  private readonly create: (name: string) => S;
  private readonly slots = new Map<string, S>();
  private readonly counts = new Map<string, number>();

  constructor(create: (name: string) => S) {
    this.create = create;
  }

  slot(name: string): S {
    return this.slots.getOrInsertComputed(name, () => this.create(name));
  }

  find(name: string): S | null {
    return this.slots.get(name) ?? null;
  }

  values(): Iterable<S> {
    return this.slots.values();
  }

  add(names: Iterable<string>): void {
    for (const name of names) this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  remove(names: Iterable<string>): void {
    for (const name of names) {
      const count = (this.counts.get(name) ?? 0) - 1;
      if (count > 0) this.counts.set(name, count);
      else this.counts.delete(name);
    }
  }

  /** Removes the handles among `names` that have no references and are not `inUse`. */
  sweep(names: Iterable<string>, inUse: (slot: S) => boolean): void {
    for (const name of names) {
      const slot = this.slots.get(name);
      if (slot !== undefined && !this.counts.has(name) && !inUse(slot)) this.slots.delete(name);
    }
  }

  get size(): number {
    return this.slots.size;
  }
}
