// Interns strings, and values with equal text, because the units of ten thousand routes repeat the same few values. A
// table is cleared when it is full; values that are already shared stay shared. An entry stays after its last user has
// gone, so a table also limits the total length of its texts. Otherwise it would keep every former version of a long
// block list.

/** A table is also full when the total length of its texts exceeds `maxEntries` × `charactersPerEntry`. */
const charactersPerEntry = 1024;

/** A bounded cache whose keys are texts. */
export class TextTable<T> {
  private readonly maxEntries: number;
  private readonly entries = new Map<string, T>();
  private characters = 0;

  constructor(maxEntries = 1024) {
    this.maxEntries = maxEntries;
  }

  getOrInsert(text: string, create: () => T): T {
    const known = this.entries.get(text);
    if (known !== undefined) return known;
    const value = create();
    this.characters += text.length;
    if (this.entries.size >= this.maxEntries || this.characters > this.maxEntries * charactersPerEntry) {
      this.entries.clear();
      this.characters = text.length;
    }
    this.entries.set(text, value);
    return value;
  }
}

export class SharedTexts extends TextTable<string> {
  shared(text: string): string {
    return this.getOrInsert(text, () => text);
  }
}

/** Values of plain data. They must never be changed. */
export class SharedValues<T> extends TextTable<T> {
  shared(value: T): T {
    return this.getOrInsert(JSON.stringify(value), () => value);
  }
}

/** Replaces strings anywhere in plain data with their interned copies from `texts`. Keys are unchanged. */
export function shareTexts<T>(value: T, texts: SharedTexts): T {
  if (typeof value === 'string') return (value.length < shortest ? value : texts.shared(value)) as T;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) value[i] = shareTexts<unknown>(value[i], texts);
    return value;
  }
  const members = value as Record<string, unknown>;
  for (const name in members) {
    members[name] = shareTexts(members[name], texts);
  }
  return value;
}

/** V8 already interns the shortest strings. */
const shortest = 3;
