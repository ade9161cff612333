import { expect, it } from 'vitest';
import { needsNoEscapes, skipLetters, skipPrintable } from './printable-bytes.ts';

const size = 19;

it.each([0x20, 0x21, 0x23, 0x5d, 0x7e])('judges every byte at every position among bytes of the value %i', (filler) => {
  const wrong: string[] = [];
  for (let byte = 0; byte < 256; byte++) {
    const isPrintable = byte >= 0x20 && byte <= 0x7e;
    for (let at = 0; at < size; at++) {
      const view = new DataView(new Uint8Array(size).fill(filler).with(at, byte).buffer);
      if (skipPrintable(view, 0, size) !== Math.min(isPrintable ? size : at, 16)) wrong.push(`skips ${byte} at ${at}`);
      if (needsNoEscapes(view, 0, size) !== (isPrintable && byte !== 0x22 && byte !== 0x5c))
        wrong.push(`escapes ${byte} at ${at}`);
    }
  }
  expect(wrong).toEqual([]);
});

it.each(['a', 'Z', '-'])('skips letters and hyphens, and no other byte at any position among %s', (filler) => {
  const wrong: string[] = [];
  for (let byte = 0; byte < 256; byte++) {
    const isSkipped = /[a-zA-Z-]/.test(String.fromCharCode(byte));
    for (let at = 0; at < size; at++) {
      const view = new DataView(new Uint8Array(size).fill(filler.charCodeAt(0)).with(at, byte).buffer);
      if (skipLetters(view, 0, size) !== Math.min(isSkipped ? size : at, 16)) wrong.push(`${byte} at ${at}`);
    }
  }
  expect(wrong).toEqual([]);
});

it('finds the first of two unprintable bytes, whatever they carry into each other', () => {
  const wrong: number[] = [];
  for (let pair = 0; pair < 0x10000; pair++) {
    const bytes = Uint8Array.of(0x20, pair >> 8, pair & 0xff, 0x7e, 0x20, 0x20, 0x20, 0);
    if (skipPrintable(new DataView(bytes.buffer), 0, 8) !== bytes.findIndex((byte) => byte < 0x20 || byte > 0x7e))
      wrong.push(pair);
  }
  expect(wrong).toEqual([]);
});
