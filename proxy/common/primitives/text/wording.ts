// Counts, sizes and long texts in messages.

/** `1 server`, `2 servers`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** `64 KiB`, `1.5 MiB`. */
export function sizeText(bytes: number): string {
  return bytes < 2 ** 20 ? `${Math.ceil(bytes / 1024)} KiB` : `${Number((bytes / 2 ** 20).toFixed(1))} MiB`;
}

/** Keeps `length` characters, and appends an ellipsis if there are more. */
export function abridged(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}

/** Like abridged(), but the ellipsis counts toward `maxLength`. */
export function truncated(text: string, maxLength: number): string {
  return text.length > maxLength ? `${text.slice(0, maxLength - 1)}…` : text;
}

/** The first `max` items, and `and 3 more` for the rest. */
export function someOf(items: readonly string[], max: number): string[] {
  return items.length > max ? [...items.slice(0, max), `and ${items.length - max} more`] : [...items];
}

/** Orders by code unit, which is the same in every locale. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** The start of a user's text, in quotes. */
export function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 80));
}
