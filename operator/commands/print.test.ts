import { load } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { lines, printed } from './print.ts';

const controls = '\0\x1b\x7f\x85\x9b\u061c\u200e\u200f\u2028\u2029\u202e\u2066\r';

describe('client-supplied text in the output of a command', () => {
  it.each(['json', 'yaml'] as const)('is escaped and keeps its value in %s', (form) => {
    for (const control of controls) {
      const value = { [`a${control}`]: [`b${control}`, `c\n${control}\n`, `'${control}\\`] };
      const text = printed(form, value, () => '');
      expect(text).toMatch(/^[ -~\n]+$/);
      expect(load(text)).toEqual(value);
    }
  });

  it('has each control character replaced in plain text', () => {
    expect(lines([`Zoë${controls}\n`])).toBe(`Zoë${'�'.repeat(controls.length + 1)}\n`);
  });
});
