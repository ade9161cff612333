// Builds text directly as UTF-8 in a reusable buffer. It is meant for output with many short pieces, such as access log
// lines. If they were joined as strings, each piece would be an object to allocate, flatten, encode and collect.

/** Text that is known in advance, in a form that is copied eight bytes at a time. */
export interface FixedText {
  /** In bytes. */
  readonly length: number;
  /** Little-endian doubles. A copy might change a NaN, but valid UTF-8 never has the bits of one. */
  readonly words: readonly number[];
}

const wordBytes = 8;
/** Maximum UTF-8 bytes per UTF-16 code unit. */
const maxBytesPerUnit = 3;
const zero = 0x30;
const largestInt = 0x7fff_ffff;

export function fixed(text: string): FixedText {
  const padded = Buffer.from(text + '\0'.repeat(wordBytes));
  const length = padded.length - wordBytes;
  const words: number[] = [];
  for (let at = 0; at < length; at += wordBytes) words.push(padded.readDoubleLE(at));
  return { length, words };
}

export class TextBytes {
  /** Only the first `length` bytes are text. It is replaced when it has to grow. */
  bytes: Buffer;
  /** Decrease it to discard the most recently added text. */
  length = 0;
  protected view: DataView;
  private capacity: number;

  constructor(capacity: number) {
    this.bytes = Buffer.allocUnsafeSlow(capacity);
    this.view = new DataView(this.bytes.buffer);
    this.capacity = capacity;
  }

  fixed({ length, words }: FixedText): void {
    const at = this.reserve(length + wordBytes);
    const { view } = this;
    for (let i = 0; i < words.length; i++) view.setFloat64(at + i * wordBytes, words[i] as number, true);
    this.length = at + length;
  }

  /** Appends any text, unescaped. */
  utf8(text: string): void {
    const at = this.reserve(text.length * maxBytesPerUnit);
    this.length = at + this.bytes.write(text, at);
  }

  /** Uses the same format as String(). */
  number(value: number): void {
    if (!(value >= 0 && value <= largestInt && Number.isInteger(value))) return this.utf8(String(value));
    let count = 1;
    for (let bound = 10; value >= bound; bound *= 10) count++;
    this.digits(value, count);
  }

  /** The last `count` digits of a whole number below 2^31, with leading zeros. */
  digits(value: number, count: number): void {
    const at = this.reserve(count);
    const { bytes } = this;
    let rest = value | 0;
    for (let i = at + count - 1; i >= at; i--) {
      const tens = (rest / 10) | 0;
      bytes[i] = zero + rest - tens * 10;
      rest = tens;
    }
    this.length = at + count;
  }

  toString(): string {
    return this.bytes.toString('utf8', 0, this.length);
  }

  /** Makes room for `count` more bytes and returns the offset to write at. */
  protected reserve(count: number): number {
    if (this.length + count > this.capacity) this.grow(count);
    return this.length;
  }

  private grow(count: number): void {
    this.capacity = Math.max(this.length + count, this.capacity * 2);
    const larger = Buffer.allocUnsafeSlow(this.capacity);
    this.bytes.copy(larger, 0, 0, this.length);
    this.bytes = larger;
    this.view = new DataView(larger.buffer);
  }
}
