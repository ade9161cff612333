import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { beginEffort, compile, EffortError, RegexpError } from './regexp.ts';

describe('a metered search', () => {
  it('finds what re2js finds', async () => {
    const atom = fc.constantFrom(...'a b ab . \\w [^a] \\n 😀 (?i:A) (?-s:.) ^ $ (?m:^) (?m:$) \\b \\B'.split(' '), '');
    const operator = fc.constantFrom('', '', '*', '+', '?', '*?', '+?', '??', '{2}', '{0,3}', '{2,}');
    const { part } = fc.letrec<{ part: string }>((tie) => ({
      part: fc.oneof(
        { maxDepth: 3 },
        fc.tuple(atom, operator).map((pair) => pair.join('')),
        fc.tuple(tie('part'), fc.constantFrom('', '', '|'), tie('part')).map((all) => all.join('')),
        fc.tuple(tie('part'), operator).map(([inner, after]) => `(${inner})${after}`),
      ),
    }));
    const texts = fc.string({ unit: fc.constantFrom('a', 'b', 'A', ' ', '\n', '😀'), maxLength: 8 });
    await fc.assert(
      fc.property(part, texts, (pattern, text) => {
        const results = (meters: boolean): unknown => {
          beginEffort(meters);
          try {
            const regexp = compile(pattern);
            // A large count, which never matches here, makes test() use the metered search.
            const large = compile(`(?:${pattern})|z{300}`);
            return [large.test(text), regexp.matches(text, -1), regexp.replaceAll(text, '<$0|$1|$2>')];
          } catch (error) {
            if (error instanceof RegexpError) return 'invalid';
            throw error;
          }
        };
        expect(results(true)).toEqual(results(false));
      }),
      { numRuns: 1000 },
    );
  });

  it.each([
    ['^[^<>]{1,1000}$', '😀 ordinary words '.repeat(20)],
    ['^[\\w.]{1,64}@[\\w.]{1,255}$', 'ada.lovelace@mail.example.com'],
    ['^[a-z]+(-[a-z]+)*$', 'a-long-slug-of-several-words'],
  ])('matches %s against a megabyte of valid texts', (pattern, text) => {
    beginEffort(true);
    const texts = Array<string>(Math.ceil(1e6 / text.length)).fill(text);
    expect(texts.every((one) => compile(pattern).test(one))).toBe(true);
  });

  it('replaces many matches in a long text', () => {
    beginEffort(true);
    expect(
      compile('([0-9]{3})[0-9]+').replaceAll('id 123456, '.repeat(100_000), '$1') === 'id 123, '.repeat(100_000),
    ).toBe(true);
  });

  it('ends when it really does too much work', () => {
    beginEffort(true);
    expect(() => compile('a.{900}[^a]$').test('a'.repeat(100_000))).toThrow(EffortError);
  });
});
