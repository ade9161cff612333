// A bounded cache with string keys for the request path, where a hit may cost no more than the lookup in a Map. A full
// cache takes no new entries, because evicting would rebuild entries all the time if more keys are in use than fit. The
// cache is cleared after many misses, so that its entries follow the current traffic.

const maxMisses = 100_000;

export class TextCache<V> {
  private readonly entries = new Map<string, V>();
  private readonly maxEntries: number;
  private readonly create: (text: string) => V;
  private misses = 0;

  /** `create` gets an interned copy of the text. */
  constructor(maxEntries: number, create: (text: string) => V) {
    this.maxEntries = maxEntries;
    this.create = create;
  }

  /** Undefined if the text is new and the cache is full. */
  get(text: string): V | undefined {
    return this.entries.get(text) ?? this.add(text);
  }

  private add(text: string): V | undefined {
    if (this.entries.size >= this.maxEntries) {
      if (++this.misses < maxMisses) return undefined;
      this.misses = 0;
      this.entries.clear();
    }
    const key = interned(text);
    const value = this.create(key);
    this.entries.set(key, value);
    return value;
  }
}

/**
 * V8 keeps a single flat copy of each property key, and uses that copy for string literals too. Such copies are compared
 * by address, and unlike a slice, they keep no longer string in memory.
 */
export function interned(text: string): string {
  return Object.keys({ __proto__: null, [text]: true })[0] ?? text;
}
