// Finds the first line and the fields of a head (or trailer section) and validates every byte in the same pass (RFC 9112 2
// to 5). A head in a single chunk becomes one string, with the values as slices. A split head is collected, and
// scanning continues where it stopped, so that each byte is scanned once. The parser interprets the fields.
//
//   start ─▶ method ─▶ target ─▶ version ─▶ line start ─▶ name ─▶ white space ─▶ value ─┐
//   status line ───────────────────────────────▲  ▲────────────────────────────────────┘  └─▶ end

import { skipLetters, skipPrintable, wholeView } from '#proxy/common/primitives/text/printable-bytes.ts';
import type { FieldName, ReceivedField } from '#proxy/protocols/exchange/headers.ts';
import type { Detail } from '#proxy/protocols/exchange/error.ts';
import { classes, COLON, CR, HTAB, isTarget, isToken, isValue, LF, SP } from './chars.ts';
import { readFieldName } from './field-names.ts';
import { type ParserLimits, targetTooLongMessage, tooManyBytesMessage, tooManyFieldsMessage } from './limits.ts';

const state = {
  start: 0,
  startLf: 1,
  method: 2,
  target: 3,
  version: 4,
  status: 5,
  firstLf: 6,
  lineStart: 7,
  name: 8,
  space: 9,
  value: 10,
  valueLf: 11,
  endLf: 12,
} as const;

export const section = { request: state.start, response: state.status, trailers: state.lineStart } as const;
export type Section = (typeof section)[keyof typeof section];

export const scan = { more: 0, done: 1, failed: 2 } as const;
export type Scan = (typeof scan)[keyof typeof scan];

const maxMethodBytes = 64;
/** Entries in `spans` before the first field: start, end of the method, end of the target, end of the first line. */
const firstSpan = 4;

/** Shared positions for heads in a single chunk, the usual case. They are consumed before the next head is scanned. */
let sharedSpans = new Int32Array(firstSpan + 4 * 128);
/**
 * The field names of the last complete section. Like `sharedSpans`, they are consumed before the next head is scanned.
 */
let sharedNames: readonly FieldName[] = [];
/** Initial capacity for the fields of a split section. */
const usualFields = 32;

export class HeadScanner {
  /** The section with one character per byte. Positions in `spans` are relative to its start. */
  text = '';
  spans: Int32Array = sharedSpans;
  fields = 0;
  /** The target has bytes that the sender should have percent-encoded. */
  beyondAscii = false;
  /** Minor version of HTTP/1. */
  minor = 1;
  /** Where the caller continues to read in the last chunk. */
  offset = 0;
  failStatus = 0;
  failText: Detail = '';
  /** After a failure: the bytes of the section that came before the last chunk, if any. */
  refusedStart: Buffer | null = null;
  limits: ParserLimits;
  private state: number = state.start;
  private pos = 0;
  /** A tab follows the colon of some field. */
  private hasTabs = false;
  private pending: Buffer | null = null;
  private pendingLength = 0;

  constructor(limits: ParserLimits) {
    this.limits = limits;
  }

  /** Whether the section has started, not counting a preceding empty line. */
  get started(): boolean {
    if (this.state === state.method) return this.pos > this.methodStart();
    return this.state > state.method && this.pos > 0;
  }

  reset(next: Section): void {
    this.state = next;
    this.pos = 0;
    this.fields = 0;
    this.beyondAscii = false;
    this.hasTabs = false;
  }

  /** Buffered bytes of an incomplete section. */
  get buffered(): number {
    return this.pending === null ? 0 : this.pending.length;
  }

  /** Discards the section. */
  drop(): number {
    const bytes = this.buffered;
    this.pending = null;
    this.refusedStart = null;
    return bytes;
  }

  /** Positions of the first byte of the method, and of the ends of method, target and first line. */
  methodStart(): number {
    return this.spans[0] as number;
  }

  methodEnd(): number {
    return this.spans[1] as number;
  }

  targetEnd(): number {
    return this.spans[2] as number;
  }

  lineEnd(): number {
    return this.spans[3] as number;
  }

  nameOf(index: number): FieldName {
    return sharedNames[index] as FieldName;
  }

  valueOf(index: number): string {
    const at = firstSpan + 4 * index;
    return this.text.slice(this.spans[at + 2] as number, this.spans[at + 3] as number);
  }

  /**
   * Describes a field's line so that a sender can copy it. Returns null unless exactly one space follows the colon.
   * Must not be used for trailers.
   */
  receivedField(index: number, value: string): ReceivedField | null {
    const { spans, text } = this;
    const at = firstSpan + 4 * index;
    if (spans[at + 2] !== (spans[at + 1] as number) + 2 || this.hasTabs) return null;
    const start = (spans[at] as number) - 2;
    return { name: this.nameOf(index), value, head: text, start, end: spans[at + 3] as number, next: null };
  }

  /** Whether there is a tab between the value of field `index` and the end of its line. */
  tabBehind(index: number): boolean {
    const from = this.spans[firstSpan + 4 * index + 3] as number;
    return this.text.slice(from, this.text.indexOf('\r', from)).includes('\t');
  }

  feed(data: Buffer, offset: number): Scan {
    const limit = this.limits.maxHeaderBytes;
    if (this.pending !== null) return this.feedPending(this.pending, data, offset);
    const size = data.length - offset;
    const result = this.run(data, offset, size > limit ? limit : size);
    if (result === scan.done) {
      this.offset = offset + this.pos;
    } else if (result === scan.more) {
      this.offset = data.length;
      if (size >= limit) return this.refuseSize();
      if (size > 0) this.keep(data, offset);
    }
    return result;
  }

  private feedPending(pending: Buffer, data: Buffer, offset: number): Scan {
    const limit = this.limits.maxHeaderBytes;
    const before = this.pendingLength;
    const take = Math.min(data.length - offset, limit - before);
    let buffer = pending;
    if (before + take > buffer.length) {
      buffer = Buffer.allocUnsafeSlow(Math.min(limit, Math.max(buffer.length * 2, before + take)));
      pending.copy(buffer, 0, 0, before);
      this.pending = buffer;
    }
    data.copy(buffer, before, offset, offset + take);
    this.pendingLength = before + take;
    const result = this.run(buffer, 0, this.pendingLength);
    if (result === scan.done) {
      this.offset = offset + this.pos - before;
      this.pending = null;
    } else if (result === scan.more) {
      this.offset = offset + take;
      if (this.pendingLength >= limit) return this.refuseSize();
    } else {
      this.refusedStart = buffer.subarray(0, before);
    }
    return result;
  }

  private keep(data: Buffer, offset: number): void {
    const size = data.length - offset;
    this.pending = Buffer.allocUnsafeSlow(Math.min(this.limits.maxHeaderBytes, Math.max(512, size * 2)));
    data.copy(this.pending, 0, offset);
    this.pendingLength = size;
    this.spans = sharedSpans.slice(0, firstSpan + 4 * Math.max(usualFields, this.fields + 1));
  }

  private refuseSize(): Scan {
    return this.fail(431, tooManyBytesMessage(this.limits));
  }

  private fail(status: number, text: Detail): Scan {
    this.failStatus = status;
    this.failText = text;
    this.pending = null;
    return scan.failed;
  }

  /** Continues at `pos` in the section that starts at `base` and has `size` bytes so far. */
  private run(buf: Buffer, base: number, size: number): Scan {
    if (this.pending === null) this.spans = sharedSpans;
    while (this.pos < size && this.state < state.lineStart) {
      const next = this.first(buf, base, base + this.pos, base + size);
      if (next < 0) return scan.failed;
      this.pos = next - base;
    }
    if (this.pos === size) return scan.more;
    const view = wholeView(buf);
    const start = buf.byteOffset + base;
    const result = this.scanFields(view, start, start + size);
    if (result !== scan.done) return result;
    // Text and names are taken at once, because the next read may overwrite the bytes.
    this.text = buf.toString('latin1', base, base + this.pos);
    const { spans } = this;
    const names: FieldName[] = [];
    for (let at = firstSpan, last = firstSpan + 4 * this.fields; at < last; at += 4)
      names.push(readFieldName(view, start + (spans[at] as number), start + (spans[at + 1] as number)));
    sharedNames = names;
    return result;
  }

  /** Scans the field lines. The bytes of the section that have arrived so far are in `view`, from `base` to `end`. */
  private scanFields(view: DataView, base: number, end: number): Scan {
    let spans = this.spans;
    let i = base + this.pos;
    let current = this.state;
    let span = firstSpan + 4 * this.fields;
    const lastSpan = firstSpan + 4 * this.limits.maxFields;
    let room = Math.min(spans.length, lastSpan);
    // Each iteration reads one field line. The first iteration starts in the state in which the last chunk ended.
    while (i < end && current !== state.endLf) {
      if (current === state.lineStart) {
        const byte = view.getUint8(i);
        if (byte === CR) {
          i++;
          current = state.endLf;
          break;
        }
        if (byte === SP || byte === HTAB) return this.fail(400, 'folded line');
        if (((classes[byte] as number) & isToken) === 0) return this.fail(400, 'invalid field name');
        if (span === room) {
          if (span === lastSpan) return this.fail(431, tooManyFieldsMessage(this.limits));
          spans = this.widen();
          room = Math.min(spans.length, lastSpan);
        }
        spans[span] = i - base;
        current = state.name;
      }
      if (current === state.name) {
        i = skipLetters(view, i, end);
        while (i < end && ((classes[view.getUint8(i)] as number) & isToken) !== 0) i++;
        if (i === end) break;
        if (view.getUint8(i) !== COLON) return this.fail(400, 'invalid field name');
        spans[span + 1] = i - base;
        i++;
        current = state.space;
      }
      if (current === state.space) {
        for (; i < end; i++) {
          const byte = view.getUint8(i);
          if (byte === HTAB) this.hasTabs = true;
          else if (byte !== SP) break;
        }
        if (i === end) break;
        spans[span + 2] = i - base;
        current = state.value;
      }
      if (current === state.value) {
        i = skipPrintable(view, i, end);
        while (i < end && ((classes[view.getUint8(i)] as number) & isValue) !== 0) i++;
        if (i === end) break;
        if (view.getUint8(i) !== CR) return this.fail(400, 'control character in a field value');
        let last = i;
        const first = base + (spans[span + 2] as number);
        // The only bytes of a value that are not above SP are SP and HTAB.
        while (last > first && view.getUint8(last - 1) <= SP) last--;
        spans[span + 3] = last - base;
        span += 4;
        i++;
        current = state.valueLf;
        if (i === end) break;
      }
      if (view.getUint8(i) !== LF) return this.fail(400, 'bare CR');
      i++;
      current = state.lineStart;
    }
    this.fields = (span - firstSpan) >> 2;
    this.state = current;
    this.pos = i - base;
    if (i === end) return scan.more;
    if (view.getUint8(i) !== LF) return this.fail(400, 'bare CR');
    this.pos++;
    return scan.done;
  }

  /** Doubles the capacity for fields. */
  private widen(): Int32Array {
    const wider = new Int32Array(firstSpan + 2 * (this.spans.length - firstSpan));
    wider.set(this.spans);
    if (this.pending === null) sharedSpans = wider;
    this.spans = wider;
    return wider;
  }

  /** The states of the first line. Returns the new position, or -1 after a failure. */
  private first(buf: Buffer, base: number, from: number, end: number): number {
    const spans = this.spans;
    let i = from;
    switch (this.state) {
      case state.start:
        // One empty line before a request is tolerated (RFC 9112 2.2).
        if (buf[i] === CR) {
          this.state = state.startLf;
          return i + 1;
        }
        spans[0] = i - base;
        this.state = state.method;
        return i;
      case state.startLf:
        if (buf[i] !== LF) return this.refuse(400, 'bare CR');
        spans[0] = i + 1 - base;
        this.state = state.method;
        return i + 1;
      case state.method: {
        const start = base + (spans[0] as number);
        while (i < end && ((classes[buf[i] as number] as number) & isToken) !== 0) i++;
        if (i - start > maxMethodBytes) return this.refuse(501, 'method is too long');
        if (i === end) return i;
        if (buf[i] !== SP || i === start)
          return this.refuse(400, i === start && buf[i] === CR ? strayEmptyLine : 'invalid method');
        spans[1] = i - base;
        this.state = state.target;
        return i + 1;
      }
      case state.target: {
        const start = base + (spans[1] as number) + 1;
        while (i < end && ((classes[buf[i] as number] as number) & isTarget) !== 0) i++;
        if (i < end && (buf[i] as number) > 0x7f) {
          this.beyondAscii = true;
          while (i < end && ((buf[i] as number) > 0x7f || ((classes[buf[i] as number] as number) & isTarget) !== 0))
            i++;
        }
        if (i - start > this.limits.maxTargetBytes) return this.refuse(414, targetTooLongMessage(this.limits));
        if (i === end) return i;
        if (buf[i] !== SP || i === start) return this.refuse(400, 'invalid request target');
        spans[2] = i - base;
        this.state = state.version;
        return i + 1;
      }
      case state.version: {
        const start = base + (spans[2] as number) + 1;
        while (i < end && buf[i] !== CR && i - start <= 8) i++;
        if (i - start > 8) return this.refuse(400, versionFault(buf, base + (spans[0] as number)));
        if (i === end) return i;
        if (i - start !== 8) return this.refuse(400, versionFault(buf, base + (spans[0] as number)));
        spans[3] = i - base;
        this.state = state.firstLf;
        return this.version(buf, start) ? i + 1 : -1;
      }
      case state.status:
        while (i < end && ((classes[buf[i] as number] as number) & isValue) !== 0) i++;
        if (i === end) return i;
        if (buf[i] !== CR) return this.refuse(400, 'invalid status line');
        spans[3] = i - base;
        this.state = state.firstLf;
        return this.statusLine(buf, base, i) ? i + 1 : -1;
      default:
        if (buf[i] !== LF) return this.refuse(400, 'bare CR');
        this.state = state.lineStart;
        return i + 1;
    }
  }

  private refuse(status: number, text: Detail): -1 {
    this.fail(status, text);
    return -1;
  }

  /** `HTTP/1.0` or `HTTP/1.1` at `at` (RFC 9112 2.3). */
  private version(buf: Buffer, at: number): boolean {
    const major = (buf[at + 5] as number) - 48;
    const minor = (buf[at + 7] as number) - 48;
    const named =
      buf[at] === 72 && buf[at + 1] === 84 && buf[at + 2] === 84 && buf[at + 3] === 80 && buf[at + 4] === 47;
    if (!named || buf[at + 6] !== 46 || major < 0 || major > 9 || minor < 0 || minor > 9) {
      this.fail(400, 'invalid version');
      return false;
    }
    if (major !== 1 || minor > 1) {
      this.fail(505, 'unsupported version');
      return false;
    }
    this.minor = minor;
    return true;
  }

  /** `HTTP/1.x 200` and, after a space, any reason (RFC 9112 4). */
  private statusLine(buf: Buffer, base: number, end: number): boolean {
    if (end - base < 12 || buf[base + 8] !== SP || (end - base > 12 && buf[base + 12] !== SP)) {
      this.fail(400, 'invalid status line');
      return false;
    }
    for (let i = base + 9; i < base + 12; i++) {
      const digit = (buf[i] as number) - 48;
      if (digit < 0 || digit > 9) {
        this.fail(400, 'invalid status line');
        return false;
      }
    }
    return this.version(buf, base);
  }
}

/** Recognises an unexpected PROXY header, so that the message can name the missing setting. */
const strayProxyHeader = 'a PROXY protocol header, but its sender is not in proxyProtocolFrom';
const strayEmptyLine =
  'unexpected empty line; a PROXY protocol header starts like this, but its sender is not in proxyProtocolFrom';

function versionFault(buf: Buffer, start: number): string {
  return buf.toString('latin1', start, start + 6) === 'PROXY ' ? strayProxyHeader : 'invalid version';
}
