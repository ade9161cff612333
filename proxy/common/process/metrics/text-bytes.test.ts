import { expect, it } from 'vitest';
import { fixed, TextBytes } from './text-bytes.ts';

it('keeps fixed texts of any length and script while it grows', () => {
  const texts = ['', 'a', '12345678', 'é\u007F😀\u007F'.repeat(9), '\u{10FFFF}'.repeat(999), 'end'];
  const bytes = new TextBytes(0);
  for (const text of texts.map(fixed)) bytes.fixed(text);
  expect(bytes.toString()).toBe(texts.join(''));
});

it.each([0, 9, 10, 999_999_999, 1e9, 2 ** 31 - 1, 2 ** 31, 1e21, -1, 0.25, Number.NaN])('writes %d', (value) => {
  const bytes = new TextBytes(0);
  bytes.number(value);
  expect(bytes.toString()).toBe(String(value));
});
