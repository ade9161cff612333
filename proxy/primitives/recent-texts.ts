// What was found out about texts lately, such as tokens that were checked. Holds a limited number of characters; the texts that
// were not asked for longest go first. The only door to `lru-cache`.

import { LRUCache } from 'lru-cache';

/** What an entry takes beside its text, in characters. */
const entrySize = 200;

export class RecentTexts<V extends object> {
  private readonly characters: number;
  /** Made with the first text: there may be ten thousand of us that never see one. */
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
    // Part of a longer text, such as the head of a request, would keep all of that alive.
    this.cache.set(Buffer.from(text).toString(), value, { size: text.length + valueSize + entrySize });
  }

  clear(): void {
    this.cache = null;
  }
}
