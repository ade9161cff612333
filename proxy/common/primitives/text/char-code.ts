/**
 * A faster `text.charCodeAt(index)` for loops that read strings from many sources. V8 has a dozen internal kinds of
 * strings. Once a call site has seen more than a few kinds, V8 looks up the method again for every character. `index`
 * must be in range.
 */
export function charCode(text: string, index: number): number {
  return String.prototype.charCodeAt.call(text, index);
}
