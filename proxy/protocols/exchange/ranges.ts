// Byte ranges of a file that a client requests (RFC 9110 14).

import { randomBytes } from 'node:crypto';

export interface Range {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

/** A request with more ranges gets the whole file, as does one whose ranges add up to more than the file. */
const maxRanges = 32;

/** `whole`: the header is ignored, so the client gets the whole file. `none`: no range lies within the file. */
export function rangesOf(header: string, size: number): readonly Range[] | 'whole' | 'none' {
  const [, list = ''] = /^bytes=(.*)$/i.exec(header) ?? [];
  const texts = list
    .split(',')
    .map((text) => text.trim())
    .filter((text) => text !== '');
  if (texts.length === 0 || texts.length > maxRanges) return 'whole';
  const ranges: Range[] = [];
  for (const text of texts) {
    const [, first = '', last = ''] = /^(\d*)-(\d*)$/.exec(text) ?? [];
    if (first === '' && last === '') return 'whole';
    if (first !== '' && last !== '' && Number(last) < Number(first)) return 'whole';
    const start = first === '' ? Math.max(0, size - Number(last)) : Number(first);
    const end = first === '' || last === '' ? size : Math.min(size, Number(last) + 1);
    if (start < end) ranges.push({ start, end });
  }
  if (ranges.length === 0) return 'none';
  return ranges.reduce((sum, { start, end }) => sum + end - start, 0) > size ? 'whole' : ranges;
}

/** The parts of a `multipart/byteranges` body (RFC 9110 14.6): delimiter strings, and the ranges between them. */
export function multipart(
  ranges: readonly Range[],
  file: { readonly type: string; readonly size: number },
): { readonly boundary: string; readonly pieces: readonly (Buffer | Range)[] } {
  const boundary = randomBytes(16).toString('hex');
  const pieces = ranges.flatMap((range, index) => {
    const head = `${index === 0 ? '' : '\r\n'}--${boundary}\r\nContent-Type: ${file.type}\r\nContent-Range: ${contentRange(range, file.size)}\r\n\r\n`;
    return [Buffer.from(head, 'latin1'), range];
  });
  return { boundary, pieces: [...pieces, Buffer.from(`\r\n--${boundary}--\r\n`)] };
}

export function contentRange({ start, end }: Range, size: number): string {
  return `bytes ${start}-${end - 1}/${size}`;
}
