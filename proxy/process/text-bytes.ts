// Builds text directly as UTF-8, in memory that is used again. It is for output with many short pieces, such as lines of
// the access log. Joined as strings, each piece is an object that must be allocated, flattened, encoded and collected.

/** Text that is known in advance, in a form that is copied eight bytes at a time. */
export interface FixedText {
  /** In bytes. */
  readonly length: number;
  /** Little-endian doubles. A copy might change a NaN, but valid UTF-8 never has the bits of one. */
  readonly words: readonly number[];
}

const wordBytes = 8;
/** UTF-8 of one unit of a string. */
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
  /** Lowering it takes back what was added since. */
  length = 0;
  private view: DataView;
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

  /** Any text, as it is. */
  utf8(text: string): void {
    const at = this.reserve(text.length * maxBytesPerUnit);
    this.length = at + this.bytes.write(text, at);
  }

  /** As String() writes it. */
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

  /** Makes room for so many more bytes, and returns where they go. */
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
