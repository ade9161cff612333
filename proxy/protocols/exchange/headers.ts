// The header list of a message: two parallel arrays, in the order and spelling in which the fields arrived. No map is
// built unless a caller needs one. Lookups compare lower-case names (RFC 9110 5.1) and are linear, which is faster than
// a map for the 5 to 20 fields of a real message. Duplicates are kept (RFC 9110 5.3).

/** Called after the field `name` was set or appended. */
export type HeaderWatcher = (headers: HeaderList, name: string) => void;

/** A spelling of a field name, with what the parser and the renderers of HTTP/1.1 derive from it. */
export interface FieldName {
  readonly text: string;
  readonly lower: string;
  /** What precedes the value in a head: the line break before the field, the name, a colon and a space. */
  readonly lineStart: string;
}

/** A field as it stood in an HTTP/1.1 head, in a list that is linked in the order of the head. */
export interface ReceivedField {
  readonly name: FieldName;
  readonly value: string;
  readonly head: string;
  /** This range of `head` is exactly a line break, the name, a colon, a space and the value. */
  readonly start: number;
  readonly end: number;
  next: ReceivedField | null;
}

export class HeaderList {
  /** Field names as received. Parallel to `values`. */
  readonly names: string[];
  /** Field values, without surrounding white space, one character per byte (latin1). */
  readonly values: string[];
  /**
   * The number of leading fields known to be valid in HTTP/1.1, because the parser checked them or they are valid by
   * construction. A sender need only validate the rest. This class maintains the count, and so must any code that
   * shortens the arrays or writes into them by index.
   */
  checked = 0;
  /**
   * This is a `#` field, which structured cloning skips, so that a list with a watcher can still be copied to another
   * thread.
   */
  #watcher: HeaderWatcher | null = null;
  #received: ReceivedField | null = null;
  #withheld: HeaderList | null = null;

  constructor(names: string[] = [], values: string[] = []) {
    this.names = names;
    this.values = values;
  }

  static of(...pairs: readonly (readonly [name: string, value: string])[]): HeaderList {
    const list = new HeaderList();
    for (const [name, value] of pairs) list.append(name, value);
    return list;
  }

  /**
   * The first field as it was received, from which a sender can copy unchanged lines (http/field-lines.ts). Code that
   * changes the list need not update the received fields.
   */
  get received(): ReceivedField | null {
    return this.#received;
  }

  set received(first: ReceivedField | null) {
    this.#received = first;
  }

  get length(): number {
    return this.names.length;
  }

  /** Index of the first field called `lower` (lower case) at or after `from`, or -1. */
  indexOf(lower: string, from = 0): number {
    const names = this.names;
    for (let i = from; i < names.length; i++) {
      if (sameName(names[i] as string, lower)) return i;
    }
    return -1;
  }

  has(lower: string): boolean {
    return this.indexOf(lower) !== -1;
  }

  /** Value of the first field called `lower`, or undefined. */
  get(lower: string): string | undefined {
    const i = this.indexOf(lower);
    return i === -1 ? undefined : this.values[i];
  }

  /** All values of fields called `lower`, in order. */
  getAll(lower: string): string[] {
    const found: string[] = [];
    for (let i = this.indexOf(lower); i !== -1; i = this.indexOf(lower, i + 1)) found.push(this.values[i] as string);
    return found;
  }

  /** All values of fields called `lower` as one list (RFC 9110 5.3); `` if there are none. */
  joined(lower: string): string {
    const first = this.indexOf(lower);
    if (first === -1) return '';
    return this.indexOf(lower, first + 1) === -1 ? (this.values[first] as string) : this.getAll(lower).join(', ');
  }

  append(name: string, value: string): void {
    this.names.push(name);
    this.values.push(value);
    if (this.#watcher !== null) this.#watcher(this, name);
  }

  /**
   * Sets the function to call when a field is set or appended, so that a derived field can follow the change. Clones
   * keep the watcher.
   */
  watch(watcher: HeaderWatcher | null): void {
    this.#watcher = watcher;
  }

  /** Appends a field that is valid in HTTP/1.1 by construction. Never use it for unvalidated text. No watcher is called. */
  appendValid(name: string, value: string): void {
    if (this.checked === this.names.length) this.checked++;
    this.names.push(name);
    this.values.push(value);
  }

  /** Replaces all fields with this name by a single field, at the position of the first. */
  set(name: string, value: string): void {
    const lower = name.toLowerCase();
    const first = this.indexOf(lower);
    if (first === -1) {
      this.append(name, value);
      return;
    }
    this.values[first] = value;
    if (first < this.checked) this.checked = first;
    this.removeFrom(lower, first + 1);
    if (this.#watcher !== null) this.#watcher(this, name);
  }

  /** The fields that withhold() has taken out, and that nobody has deleted since. */
  get withheld(): HeaderList | null {
    return this.#withheld;
  }

  /** Removes the fields with this name, but keeps them in `withheld`. */
  withhold(lower: string): void {
    const withheld = (this.#withheld ??= new HeaderList());
    const first = this.indexOf(lower);
    if (first === -1) return;
    for (const value of this.getAll(lower)) withheld.append(this.names[first] as string, value);
    this.removeFrom(lower, first);
  }

  delete(lower: string): void {
    if (this.#withheld !== null) this.#withheld.delete(lower);
    const first = this.indexOf(lower);
    if (first !== -1) this.removeFrom(lower, first);
  }

  clone(): HeaderList {
    const copy = new HeaderList(this.names.slice(), this.values.slice());
    copy.checked = this.checked;
    copy.#watcher = this.#watcher;
    copy.#received = this.#received;
    if (this.#withheld !== null) copy.#withheld = this.#withheld.clone();
    return copy;
  }

  private removeFrom(lower: string, start: number): void {
    const { names, values } = this;
    let to = start;
    for (let from = start; from < names.length; from++) {
      if (sameName(names[from] as string, lower)) continue;
      names[to] = names[from] as string;
      values[to] = values[from] as string;
      to++;
    }
    // Later fields have moved up. It is not worth counting how many of the removed ones were checked.
    if (to < names.length && start < this.checked) this.checked = start;
    // Setting `length` is a call out of compiled code.
    while (names.length > to) {
      names.pop();
      values.pop();
    }
  }
}

/** Go's spelling, such as `X-User-Id`. */
export function canonicalName(name: string): string {
  return name.toLowerCase().replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
}

/** True when `name`, in any case, is the lower-case name `lower`. */
export function sameName(name: string, lower: string): boolean {
  const last = name.length - 1;
  // The last letter distinguishes most names of equal length without allocating a string.
  if (name.length !== lower.length || (name.charCodeAt(last) | 0x20) !== (lower.charCodeAt(last) | 0x20)) return false;
  return name === lower || name.toLowerCase() === lower;
}
