// A sorted map for objects that claim the same port, host or Service. The first member does not depend on the order of
// insertion.

interface Member<T> {
  readonly key: string;
  readonly value: T;
}

export class Group<T> {
  /** Most groups have a single member, which is stored without a list to save memory. */
  private stored: Member<T> | Member<T>[] = [];

  get size(): number {
    return this.members.length;
  }

  set(key: string, value: T): void {
    const { members } = this;
    const at = position(members, key);
    const member = { key, value };
    members.splice(at, members[at]?.key === key ? 1 : 0, member);
    this.stored = members.length === 1 ? member : members;
  }

  delete(key: string): void {
    const { members } = this;
    const at = position(members, key);
    if (members[at]?.key !== key) return;
    members.splice(at, 1);
    this.stored = members;
  }

  copy(): Group<T> {
    const copy = new Group<T>();
    copy.stored = [...this.members];
    return copy;
  }

  first(): Member<T> | undefined {
    return this.members[0];
  }

  *entries(): Generator<[key: string, value: T]> {
    for (const { key, value } of this.members) yield [key, value];
  }

  private get members(): Member<T>[] {
    return Array.isArray(this.stored) ? this.stored : [this.stored];
  }
}

/** Binary search for the first member whose key is not smaller. */
function position(members: readonly Member<unknown>[], key: string): number {
  let low = 0;
  let high = members.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((members[middle] as Member<unknown>).key < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
