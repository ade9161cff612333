// Interns strings, and values with equal text, because the units of ten thousand routes repeat the same few values. The
// table is cleared when it is full; values that are already shared stay shared.

export class SharedTexts {
  private readonly max: number;
  private readonly texts = new Map<string, string>();

  constructor(max = 1024) {
    this.max = max;
  }

  shared(text: string): string {
    const known = this.texts.get(text);
    if (known !== undefined) return known;
    if (this.texts.size >= this.max) this.texts.clear();
    this.texts.set(text, text);
    return text;
  }
}

/** Values of plain data. They must never be changed. */
export class SharedValues<T> {
  private readonly max: number;
  private readonly values = new Map<string, T>();

  constructor(max = 1024) {
    this.max = max;
  }

  shared(value: T): T {
    const text = JSON.stringify(value);
    const known = this.values.get(text);
    if (known !== undefined) return known;
    if (this.values.size >= this.max) this.values.clear();
    this.values.set(text, value);
    return value;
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
