// Replaces strings in a byte stream. The result does not depend on chunk boundaries. Only bytes that may start a match
// are held back, so event streams are not delayed.

import type { ChunkTransform } from '#proxy/pipeline/bodies/transformed-body.ts';

/** Both have one character per byte. */
export interface Replacement {
  readonly text: string;
  readonly with: string;
}

/** Maximum growth of one chunk. A long replacement for a frequent string could otherwise exhaust memory. */
const maxAddedBytes = 8 * 1024 * 1024;

interface Search extends Replacement {
  /** The next position where the string starts, or may start once more bytes arrive. */
  at: number;
}

export class Replacer implements ChunkTransform {
  private searches: Search[];
  private readonly once: boolean;
  private held = '';

  constructor(replacements: readonly Replacement[], once: boolean) {
    this.searches = replacements
      .filter(({ text }) => text !== '')
      .map((one) => ({ text: lowerCase(one.text), with: one.with, at: -1 }));
    this.once = once;
  }

  chunk(data: Buffer): Buffer {
    return this.searches.length === 0 ? data : this.replace(this.held + data.toString('latin1'), false);
  }

  end(): Buffer {
    return this.replace(this.held, true);
  }

  private replace(input: string, isLast: boolean): Buffer {
    const lower = lowerCase(input);
    for (const search of this.searches) search.at = -1;
    let output = '';
    let from = 0;
    let next = this.earliest(lower, from, isLast);
    while (next !== undefined && next.at + next.text.length <= input.length) {
      output += input.slice(from, next.at) + next.with;
      from = next.at + next.text.length;
      if (output.length > from + maxAddedBytes) throw new RangeError('replacements add more than 8 MiB to one chunk');
      if (this.once) this.searches.splice(this.searches.indexOf(next), 1);
      next = this.earliest(lower, from, isLast);
    }
    const end = next?.at ?? input.length;
    this.held = input.slice(end);
    return Buffer.from(output + input.slice(from, end), 'latin1');
  }

  private earliest(input: string, from: number, isLast: boolean): Search | undefined {
    let first: Search | undefined;
    for (const search of this.searches) {
      if (search.at < from) search.at = input.indexOf(search.text, from);
      if (search.at === -1) search.at = isLast ? input.length : partialMatch(input, search.text, from);
      if (first === undefined || search.at < first.at) first = search;
    }
    return first;
  }
}

function partialMatch(input: string, text: string, from: number): number {
  let at = Math.max(from, input.length - text.length + 1);
  while (at < input.length && (input[at] !== text[0] || !text.startsWith(input.slice(at)))) at++;
  return at;
}

/** toLowerCase() alone would also change bytes of UTF-8 characters. */
function lowerCase(bytes: string): string {
  return /[\xc0-\xde]/.test(bytes)
    ? bytes.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase())
    : bytes.toLowerCase();
}
