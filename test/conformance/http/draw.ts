// Random names, values and split points for a case, so that rows do not pass only for fixed inputs. The same seed gives
// the same bytes, so a failure can be reproduced.

const small = 'abcdefghijklmnopqrstuvwxyz';
const visible = `${small}ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789!#$%&'*+-.^_|~/?=@()`;

export class Draw {
  readonly seed: number;
  private state: number;

  constructor(seed: number) {
    this.seed = seed >>> 0;
    this.state = this.seed;
    // Similar seeds would otherwise start with similar numbers.
    for (let i = 0; i < 4; i++) this.below(2);
  }

  /** An integer from 0 to limit - 1. */
  below(limit: number): number {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * limit);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  word(): string {
    return this.text(small, 3 + this.below(8));
  }

  /** A field name without special meaning. */
  name(): string {
    const word = this.word();
    return this.pick([`X-${word}`, `x-${word}-${this.word()}`, `X-${word.toUpperCase()}`]);
  }

  value(): string {
    return this.text(visible, 1 + this.below(24));
  }

  /** `/word/word`. */
  path(): string {
    return `/${this.word()}/${this.word()}`;
  }

  /** A random body that includes bytes which often trip parsers. */
  body(): string {
    const bytes = Array.from({ length: 2 + this.below(40) }, () =>
      this.below(4) === 0 ? this.pick(['\r\n', '0', '\r\n\r\n', ':', 'GET / ']) : String.fromCharCode(this.below(256)),
    );
    return bytes.join('');
  }

  /** Randomises the letter case, since field names are case-insensitive (RFC 9110 5.1). */
  cased(name: string): string {
    return this.pick([name, name.toLowerCase(), name.toUpperCase()]);
  }

  /** Encodes `body` in randomly sized chunks, with the hex sizes in random letter case. */
  chunked(body: string, trailers = ''): string {
    let text = '';
    for (let at = 0; at < body.length;) {
      const size = 1 + this.below(Math.min(40, body.length - at));
      const digits = size.toString(16);
      text += `${this.pick([digits, digits.toUpperCase(), `0${digits}`])}\r\n${body.slice(at, at + size)}\r\n`;
      at += size;
    }
    return `${text}0\r\n${trailers}\r\n`;
  }

  /** Random offsets at which to split `length` bytes, in ascending order. */
  cuts(length: number): number[] {
    const places = Array.from({ length: Math.min(12, Math.max(0, length - 1)) }, () => 1 + this.below(length - 1));
    return [...new Set(places)].toSorted((a, b) => a - b);
  }

  private text(letters: string, length: number): string {
    let text = '';
    for (let i = 0; i < length; i++) text += letters[this.below(letters.length)];
    return text;
  }
}
