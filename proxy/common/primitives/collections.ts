// Additions to the built-in lists and maps.

/** Appends any number of items. `list.push(...more)` overflows the stack at about 120,000. */
export function addAll<T>(list: T[], more: Iterable<T>): void {
  for (const one of more) list.push(one);
}

const emptyList: readonly never[] = Object.freeze([]);

/** A copy without spare capacity, for lists that are kept by the thousand. All empty ones are the same list. */
export function fitted<T>(list: readonly T[]): readonly T[] {
  return list.length === 0 ? emptyList : list.slice();
}

/** Deletes the entries that were inserted first, until at most `max` are left. */
export function evictOldest<K>(entries: Map<K, unknown> | Set<K>, max: number): void {
  if (entries.size <= max) return;
  for (const key of entries.keys()) {
    entries.delete(key);
    if (entries.size <= max) return;
  }
}

/**
 * Lets groups take turns: the first item of each group, then the second of each, and so on. If the result is cut, only
 * the largest groups lose items.
 */
export function inTurns<T>(items: Iterable<T>, groupOf: (item: T) => string): T[] {
  const rounds: T[][] = [];
  for (const group of Map.groupBy(items, groupOf).values()) {
    for (const [round, item] of group.entries()) (rounds[round] ??= []).push(item);
  }
  return rounds.flat();
}

/** Computes the result once for each object, and keeps it for as long as the object lives. */
export function memoized<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const results = new WeakMap<K, V>();
  return (key) => results.getOrInsertComputed(key, () => compute(key));
}

/** Keeps a value for as long as something else refers to it. */
export class WeakValueMap<V extends object> {
  private readonly values = new Map<string, WeakRef<V>>();
  private readonly forgotten = new FinalizationRegistry<string>((key) => {
    if (this.values.get(key)?.deref() === undefined) this.values.delete(key);
  });

  getOrInsert(key: string, create: () => V): V {
    const known = this.values.get(key)?.deref();
    if (known !== undefined) return known;
    const value = create();
    this.values.set(key, new WeakRef(value));
    this.forgotten.register(value, key);
    return value;
  }

  /** The values that have not been garbage-collected. */
  alive(): V[] {
    return [...this.values.values()].flatMap((reference) => reference.deref() ?? []);
  }
}

/** A map from strings to sets of strings. A single member is stored directly, because a Set is eight times as large. */
export class ManyMap {
  private readonly sets = new Map<string, string | Set<string>>();

  add(key: string, value: string): void {
    const known = this.sets.get(key);
    if (known === undefined) this.sets.set(key, value);
    else if (typeof known !== 'string') known.add(value);
    else if (known !== value) this.sets.set(key, new Set([known, value]));
  }

  remove(key: string, value: string): void {
    const known = this.sets.get(key);
    if (known === undefined) return;
    if (typeof known === 'string') {
      if (known === value) this.sets.delete(key);
      return;
    }
    known.delete(value);
    if (known.size <= 1) {
      const [left] = known;
      if (left === undefined) this.sets.delete(key);
      else this.sets.set(key, left);
    }
  }

  has(key: string): boolean {
    return this.sets.has(key);
  }

  /** Returns a copy, so the map may change during iteration. */
  of(key: string): readonly string[] {
    const known = this.sets.get(key);
    if (known === undefined) return [];
    return typeof known === 'string' ? [known] : [...known];
  }
}
