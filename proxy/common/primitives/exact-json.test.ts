import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { maxJsonDepth, parseExactly, parseWithLongIntegers } from './exact-json.ts';

it('prints every number as it was written', async () => {
  const number = fc.stringMatching(/^-?(0|[1-9][019]{0,17})(\.0{0,8}[019]{1,12})?([eE][+-]?[0-9]{1,3})?$/);
  await fc.assert(
    fc.property(fc.array(number), fc.string(), (numbers, name) => {
      const text = `{${JSON.stringify(`-1.0 ${name}`)}:[${numbers.join()}],"a\\\\":1000000000000000}`;
      expect(JSON.stringify(parseExactly(text))).toBe(text);
    }),
    { numRuns: 2000 },
  );
});

it('keeps only long integers if other numbers may be normalised', () => {
  expect(JSON.stringify(parseWithLongIntegers('[1.0,1e2,9007199254740993]'))).toBe('[1,100,9007199254740993]');
});

it('refuses what could not be printed again', () => {
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
  expect(JSON.stringify(parseExactly(nested(maxJsonDepth)))).toBe(nested(maxJsonDepth));
  expect(() => parseExactly(nested(maxJsonDepth + 1))).toThrow(RangeError);
});
