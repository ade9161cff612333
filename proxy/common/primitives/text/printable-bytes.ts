// Skips printable ASCII eight bytes at a time, for the parser of heads and for the access log. A loop over single bytes
// takes five times as many instructions, and most bytes of a request are in long values such as cookies.
//
// The arithmetic works on the four bytes of a word at once, and marks each matching byte by setting its highest bit. A
// carry can only start at a matching byte, so the first mark is always right. Later marks are never used.

const ones = 0x01010101;
const spaces = 0x20202020;
const quotes = 0x22222222;
const hyphens = 0x2d2d2d2d;
const backslashes = 0x5c5c5c5c;
const highBits = 0x80808080 | 0;
const stepBytes = 8;

const views = new WeakMap<ArrayBufferLike, DataView>();

/**
 * Returns a view of the whole ArrayBuffer behind the bytes. Views are cached, because read buffers are reused and a new
 * view costs 1,000 instructions.
 */
export function wholeView({ buffer }: Uint8Array): DataView {
  let view = views.get(buffer);
  if (view === undefined) views.set(buffer, (view = new DataView(buffer)));
  return view;
}

/**
 * The position of the first byte that is not printable ASCII. Stops early if fewer than eight bytes are left before
 * `end`, so the caller must continue with single bytes.
 */
export function skipPrintable(view: DataView, from: number, end: number): number {
  let at = from;
  for (const last = end - stepBytes; at <= last; at += stepBytes) {
    const low = markUnprintable(view.getInt32(at, true));
    const high = markUnprintable(view.getInt32(at + 4, true));
    if ((low | high) !== 0) return at + (low === 0 ? 4 + firstMarked(high) : firstMarked(low));
  }
  return at;
}

/** Like skipPrintable(), for the letters and hyphens of a field name, and in steps of four bytes. */
export function skipLetters(view: DataView, from: number, end: number): number {
  let at = from;
  for (const last = end - 4; at <= last; at += 4) {
    const marks = markNonLetters(view.getInt32(at, true));
    if (marks !== 0) return at + firstMarked(marks);
  }
  return at;
}

/**
 * Whether all bytes in the range are printable ASCII other than a quote or a backslash. The range needs at least four
 * bytes.
 */
export function needsNoEscapes(view: DataView, from: number, end: number): boolean {
  // The last word may overlap the one before it.
  let marks = markEscaped(view.getInt32(end - 4, true));
  for (let at = from; at < end - 4; at += 4) marks |= markEscaped(view.getInt32(at, true));
  return marks === 0;
}

/** Bytes below 0x20 wrap around in the subtraction, and 0x7f reaches 0x80 in the addition. */
function markUnprintable(word: number): number {
  return ((word - spaces) | (word + ones)) & highBits;
}

/** The exclusive or turns a quote or a backslash into zero, which wraps around in the subtraction. */
function markEscaped(word: number): number {
  return markUnprintable(word) | ((((word ^ quotes) - ones) | ((word ^ backslashes) - ones)) & highBits);
}

/**
 * Marks the bytes that are neither letters nor hyphens. The three additions reach 0x80 if the byte is at least `a`, if
 * it is above `z`, and if it is not a hyphen.
 */
function markNonLetters(word: number): number {
  const ascii = word & ~highBits;
  const lower = ascii | spaces;
  const outside = ~(lower + 0x1f1f1f1f) | (lower + 0x05050505);
  return (word | (outside & ((ascii ^ hyphens) + 0x7f7f7f7f))) & highBits;
}

function firstMarked(marks: number): number {
  // `marks - 1` differs from `marks` up to the lowest bit that is set.
  return (31 - Math.clz32(marks ^ (marks - 1))) >> 3;
}
