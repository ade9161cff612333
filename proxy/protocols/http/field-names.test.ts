import { expect, it } from 'vitest';
import { readFieldName } from './field-names.ts';

it('never mistakes a name for one that differs in a single byte, or in its length', () => {
  const wrong: string[] = [];
  for (let length = 1; length <= 20; length++) {
    for (let at = 0; at < length; at++) {
      const usual = 'n'.repeat(length);
      for (const name of [usual, `${usual.slice(0, at)}N${usual.slice(at + 1)}`]) {
        const line = `${name}:\r\n`;
        const found = readFieldName(new DataView(Uint8Array.from(Buffer.from(line)).buffer), 0, length);
        if (found.text !== name || found.lower !== usual) wrong.push(name);
      }
    }
  }
  expect(wrong).toEqual([]);
});
