// An LRU cache of results by text, such as verified tokens. Its size is limited in characters, and the least recently
// used texts are evicted first.

import { LRUCache } from 'lru-cache';

/** The overhead of an entry, in characters. */
const entrySize = 200;

export class RecentTexts<V extends object> {
  private readonly characters: number;
  /** Created on first use, because there may be ten thousand instances that stay empty. */
  private cache: LRUCache<string, V> | null = null;

  constructor(characters: number) {
    this.characters = characters;
  }

  get(text: string): V | undefined {
    return this.cache?.get(text);
  }

  /** `valueSize`: characters in a value that may be large. */
  set(text: string, value: V, valueSize = 0): void {
    this.cache ??= new LRUCache<string, V>({ maxSize: this.characters });
    // Copy the text: a slice of a longer string, such as a request head, would keep that whole string alive.
    this.cache.set(Buffer.from(text).toString(), value, { size: text.length + valueSize + entrySize });
  }

  clear(): void {
    this.cache = null;
  }
}
