// Parser for the chunked coding (RFC 9112 7.1), without a buffer. Chunk extensions are validated strictly, because lenient
// parsers enable request smuggling, and then dropped, because they are hop-by-hop. The trailer section is parsed elsewhere.
// Responses may have white space in a size line, and may end lines with LF alone.
//
//   size ─▶ (extensions) ─▶ LF ─▶ data ─▶ CR ─▶ LF ─▶ size …           size 0: `last` after LF

import { classes, CR, HTAB, hexValues, isToken, isValue, LF, SP } from '#proxy/protocols/http/chars.ts';

export const chunkStep = { more: 0, bytes: 1, last: 2, failed: 3 } as const;
export type ChunkStep = (typeof chunkStep)[keyof typeof chunkStep];

const state = {
  size: 0,
  extensionName: 1,
  extensionNameRest: 2,
  extensionValue: 3,
  extensionToken: 4,
  quoted: 5,
  quotedPair: 6,
  quotedEnd: 7,
  sizeLf: 8,
  data: 9,
  dataCr: 10,
  dataLf: 11,
  space: 12,
} as const;

const maxDigits = 16;
/** Maximum total overhead of chunk lines, beyond 16 bytes plus twice the data of each chunk (CVE-2023-39326). */
const maxExcess = 16 * 1024;

const bareLf = 'bare LF in a chunk line';

const SEMICOLON = 59;
const EQUALS = 61;
const QUOTE = 34;
const BACKSLASH = 92;

export class ChunkReader {
  /** Where to continue. For `bytes`, also the length of the data before it. */
  offset = 0;
  size = 0;
  failText = '';
  /** Describes the syntax error that was tolerated in a response, or is `` if all chunks were valid. */
  flaw = '';
  private readonly isTolerant: boolean;
  private state: number = state.size;
  private left = 0;
  private digits = 0;
  private lineBytes = 0;
  private excess = 0;

  constructor(isTolerant: boolean) {
    this.isTolerant = isTolerant;
  }

  reset(): void {
    this.state = state.size;
    this.left = 0;
    this.digits = 0;
    this.lineBytes = 0;
    this.excess = 0;
  }

  next(data: Buffer, from: number): ChunkStep {
    const end = data.length;
    let i = from;
    while (i < end) {
      const byte = data[i] as number;
      switch (this.state) {
        case state.size: {
          const digit = hexValues[byte] as number;
          if (digit === 255) {
            if (this.digits === 0) return this.fail('invalid chunk size');
            if (byte === CR) this.state = state.sizeLf;
            else if (byte === SEMICOLON) this.state = state.extensionName;
            else if (this.toleratesInLine(byte)) break;
            else return this.fail('invalid chunk size');
          } else {
            this.left = this.left * 16 + digit;
            if (++this.digits > maxDigits || this.left > Number.MAX_SAFE_INTEGER)
              return this.fail('chunk is too large');
          }
          i++;
          break;
        }
        case state.sizeLf:
          if (byte !== LF) return this.fail('bare CR in a chunk line');
          i++;
          if (!this.endLine()) return this.fail('chunk extensions are too large');
          if (this.left === 0) {
            this.offset = i;
            return chunkStep.last;
          }
          this.state = state.data;
          break;
        case state.data: {
          const size = end - i;
          this.size = size < this.left ? size : this.left;
          this.left -= this.size;
          if (this.left === 0) this.state = state.dataCr;
          this.offset = i + this.size;
          return chunkStep.bytes;
        }
        case state.dataCr:
          if (byte === LF && this.isTolerant) {
            this.flaw = bareLf;
            this.state = state.dataLf;
            break;
          }
          if (byte !== CR) return this.fail('chunk is longer than its size');
          this.state = state.dataLf;
          i++;
          break;
        case state.dataLf:
          if (byte !== LF) return this.fail('bare CR after a chunk');
          this.state = state.size;
          i++;
          break;
        default:
          if (byte === LF && this.mayEndLine && this.toleratesInLine(byte)) break;
          if (!this.extension(byte)) return this.fail('invalid chunk extension');
          if (++this.lineBytes > maxExcess) return this.fail('chunk extensions are too large');
          i++;
      }
    }
    this.offset = end;
    return chunkStep.more;
  }

  /** Copies the following chunks into `whole` after `filled` bytes, while they fit. Returns the new fill level. */
  gather(data: Buffer, whole: Buffer, filled: number): number {
    let size = filled;
    for (;;) {
      const { offset, state: before, left, digits, lineBytes, excess } = this;
      const step = this.next(data, offset);
      if (step === chunkStep.more) return size;
      if (step !== chunkStep.bytes || size + this.size > whole.length) {
        this.offset = offset;
        this.state = before;
        this.left = left;
        this.digits = digits;
        this.lineBytes = lineBytes;
        this.excess = excess;
        return size;
      }
      for (let i = this.offset - this.size; i < this.offset; i++) whole[size++] = data[i] as number;
    }
  }

  /** Whether CR would be allowed in the current state of an extension. */
  private get mayEndLine(): boolean {
    const current = this.state;
    const isInToken = current === state.extensionNameRest || current === state.extensionToken;
    return isInToken || current === state.quotedEnd || current === state.space;
  }

  /**
   * Whether `byte` is a bare LF or white space that a response may have after a chunk size or an extension. If so,
   * switches to a state that reads the same byte again.
   */
  private toleratesInLine(byte: number): boolean {
    if (!this.isTolerant || (byte !== LF && byte !== SP && byte !== HTAB)) return false;
    this.flaw = byte === LF ? bareLf : 'white space after a chunk size';
    this.state = byte === LF ? state.sizeLf : state.space;
    return true;
  }

  /** `;name`, `;name=token` or `;name="quoted"`, without the "bad white space" of RFC 9112. */
  private extension(byte: number): boolean {
    const token = ((classes[byte] as number) & isToken) !== 0;
    switch (this.state) {
      case state.extensionName:
        this.state = state.extensionNameRest;
        return token;
      case state.extensionNameRest:
        if (token) return true;
        if (byte === EQUALS) this.state = state.extensionValue;
        else return this.extensionEnd(byte);
        return true;
      case state.extensionValue:
        this.state = byte === QUOTE ? state.quoted : state.extensionToken;
        return token || byte === QUOTE;
      case state.extensionToken:
        return token || this.extensionEnd(byte);
      case state.quoted:
        if (byte === QUOTE) this.state = state.quotedEnd;
        else if (byte === BACKSLASH) this.state = state.quotedPair;
        return byte === HTAB || ((classes[byte] as number) & isValue) !== 0;
      case state.quotedPair:
        this.state = state.quoted;
        return ((classes[byte] as number) & isValue) !== 0;
      default:
        return this.extensionEnd(byte);
    }
  }

  private extensionEnd(byte: number): boolean {
    if (byte === CR) this.state = state.sizeLf;
    else if (byte === SEMICOLON) this.state = state.extensionName;
    else return byte !== LF && this.toleratesInLine(byte);
    return true;
  }

  /** Returns false if the sender uses too much overhead for chunk lines. */
  private endLine(): boolean {
    this.excess += this.lineBytes + this.digits - 16 - 2 * this.left;
    if (this.excess < 0) this.excess = 0;
    this.digits = 0;
    this.lineBytes = 0;
    return this.excess <= maxExcess;
  }

  private fail(text: string): ChunkStep {
    this.failText = text;
    return chunkStep.failed;
  }
}
