/**
 * `text.charCodeAt(index)` for loops that see strings of many origins. V8 has a dozen internal kinds of strings, and once
 * a call has seen more than a few of them, it looks up the method again for every character. `index` must be in range.
 */
export function charCode(text: string, index: number): number {
  return String.prototype.charCodeAt.call(text, index);
}
