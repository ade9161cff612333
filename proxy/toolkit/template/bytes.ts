// Go strings are bytes, JavaScript strings are not. Bytes that are not valid UTF-8 are kept as lone surrogates U+DC80 to
// U+DCFF, so that a body can be read and written without losing any.

export function textOfBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const text = buffer.toString('utf8');
  return text.includes('\ufffd') ? lossless(buffer) : text;
}

/** Uses a single buffer, because a piece for each invalid byte would take fifty times the memory. */
function lossless(bytes: Buffer): string {
  const units = Buffer.allocUnsafe(2 * bytes.length);
  let length = 0;
  const add = (unit: number): void => {
    units[length++] = unit & 0xff;
    units[length++] = unit >> 8;
  };
  for (let at = 0; at < bytes.length;) {
    const size = characterSize(bytes, at);
    let code = bytes[at++] as number;
    if (size === 0) code += 0xdc00;
    else if (size > 1) code &= 0x7f >> size;
    for (let i = 1; i < size; i++) code = (code << 6) | ((bytes[at++] as number) & 0x3f);
    if (code > 0xffff) add(0xd7c0 + (code >> 10));
    add(code > 0xffff ? 0xdc00 + (code & 0x3ff) : code);
  }
  return units.toString('utf16le', 0, length);
}

/** Length in bytes of the character at `at`; 0 if it is invalid. */
function characterSize(bytes: Uint8Array, at: number): number {
  const lead = bytes[at] as number;
  if (lead < 0x80) return 1;
  if (lead < 0xc2 || lead > 0xf4) return 0;
  const size = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  const second = bytes[at + 1] ?? 0;
  // Excludes overlong forms, surrogates, and code points above U+10FFFF.
  const least = lead === 0xe0 ? 0xa0 : lead === 0xf0 ? 0x90 : 0x80;
  const max = lead === 0xed ? 0x9f : lead === 0xf4 ? 0x8f : 0xbf;
  if (second < least || second > max) return 0;
  for (let i = 2; i < size; i++) if (((bytes[at + i] ?? 0) & 0xc0) !== 0x80) return 0;
  return size;
}

export function bytesOfText(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text);
  // Buffer.from() turns each lone surrogate into the three bytes of U+FFFD. Surrogates that represent a byte are then
  // corrected in place.
  const bytes = Buffer.from(text);
  let from = 0;
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    const code = text.codePointAt(i) as number;
    const end = from + (code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4);
    if (code > 0xffff) i++;
    if (code >= 0xdc80 && code <= 0xdcff) bytes[length++] = code - 0xdc00;
    else while (from < end) bytes[length++] = bytes[from++] as number;
    from = end;
  }
  return bytes.subarray(0, length);
}

/** In bytes. */
export function lengthOf(text: string): number {
  return text.isWellFormed() ? Buffer.byteLength(text) : bytesOfText(text).length;
}

/** `start` and `end` count bytes. */
export function sliceBytes(text: string, start: number, end: number): string {
  const bytes = bytesOfText(text);
  return bytes.length === text.length ? text.slice(start, end) : textOfBytes(bytes.subarray(start, end));
}
