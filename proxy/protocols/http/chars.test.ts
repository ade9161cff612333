import { expect, it } from 'vitest';
import { validValue } from './chars.ts';

it('judges each character of a long value like that of a short one', () => {
  const padding = 'a'.repeat(100);
  const differing = Array.from({ length: 0x2100 }, (_, code) => String.fromCharCode(code)).filter((character) =>
    [character + padding, padding + character].some((long) => validValue(long) !== validValue(character)),
  );
  expect(differing).toEqual([]);
});
