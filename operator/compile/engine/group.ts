// A sorted map for objects that claim the same port, host or Service. The first member does not depend on the order of
// insertion. Most groups have a single member, so two arrays need less memory than a Map.

export class Group<T> {
  private keys: string[] = [];
  private values: T[] = [];

  get size(): number {
    return this.keys.length;
  }

  set(key: string, value: T): void {
    const at = this.position(key);
    if (this.keys[at] === key) {
      this.values[at] = value;
    } else if (this.keys.length === 0) {
      // A growing empty array would reserve room for about twenty entries.
      this.keys = [key];
      this.values = [value];
    } else {
      this.keys.splice(at, 0, key);
      this.values.splice(at, 0, value);
    }
  }

  delete(key: string): void {
    const at = this.position(key);
    if (this.keys[at] !== key) return;
    this.keys.splice(at, 1);
    this.values.splice(at, 1);
  }

  copy(): Group<T> {
    const copy = new Group<T>();
    copy.keys = [...this.keys];
    copy.values = [...this.values];
    return copy;
  }

  first(): { readonly key: string; readonly value: T } | undefined {
    const key = this.keys[0];
    return key === undefined ? undefined : { key, value: this.values[0] as T };
  }

  *entries(): Generator<[key: string, value: T]> {
    for (const [at, key] of this.keys.entries()) yield [key, this.values[at] as T];
  }

  /** Binary search for the first key that is not smaller. */
  private position(key: string): number {
    let low = 0;
    let high = this.keys.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.keys[middle] as string) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
