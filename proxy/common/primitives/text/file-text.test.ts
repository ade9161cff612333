import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { fileText, listText, tryFileText } from './file-text.ts';

const text = 'zoë:pässword 🙂\r\n';

it.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a mark', Buffer.from(`\uFEFF${text}`)],
  ['UTF-16LE with a mark', Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['UTF-16BE with a mark', Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
])('reads %s', (_, bytes) => {
  expect(fileText(bytes)).toBe(text);
});

it.each([
  ['Windows-1252', Buffer.from('a\r\nb\rsécret\n', 'latin1'), /^users is not UTF-8 on line 3; save it as UTF-8[^é]*$/],
  ['half a character of UTF-16', Buffer.from('fffe6100d8', 'hex'), /^users is not text/],
  ['damaged UTF-16 without a zero byte', Buffer.from('fffe3dd8', 'hex'), /^users is not text/],
])('refuses %s', (_, bytes, message) => {
  expect(() => fileText(bytes, 'users')).toThrow(message);
});

it('never returns a text that stands for other bytes', async () => {
  const property = fc.property(fc.uint8Array({ maxLength: 6 }), (bytes) => {
    const file = Buffer.concat([Buffer.from('a'), bytes]);
    const read = tryFileText(file);
    return typeof read !== 'string' || Buffer.from(read).equals(file);
  });
  await fc.assert(property, { numRuns: 2000 });
});

it('empties only the invalid lines of a list, and does not report comments', () => {
  const bytes = Buffer.concat([Buffer.from('# café\nzoë:a\n', 'latin1'), Buffer.from('noël:b')]);
  expect(listText(bytes)).toEqual({ text: '\n\nnoël:b', skipped: [2] });
});
