// Values captured by a path pattern. There are few, so lookups are linear.

import type { PathPattern } from './pattern.ts';

export class Captures {
  readonly names: readonly string[];
  readonly values: readonly string[];
  private readonly segments: PathPattern['segments'];

  constructor({ names, segments }: PathPattern, values: readonly string[]) {
    this.names = names;
    this.values = values;
    this.segments = segments;
  }

  get(name: string): string | undefined {
    return this.values[this.names.indexOf(name)];
  }

  /** Returns the part of `text` at the capture's position. `text` must be as long as the path that matched. */
  within(text: string, name: string): string {
    let at = 0;
    let index = 0;
    for (const segment of this.segments) {
      const { length } = segment.kind === 'static' ? segment.text : (this.values[index] ?? '');
      if (segment.kind !== 'static' && this.names[index++] === name) return text.slice(at, at + length);
      at += length;
    }
    return '';
  }
}
