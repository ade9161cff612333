import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { Replacer } from './replacer.ts';

function replaced(replacer: Replacer, chunks: readonly string[]): string {
  return Buffer.concat([...chunks.map((chunk) => replacer.chunk(Buffer.from(chunk))), replacer.end()]).toString();
}

describe('BodyReplacer', () => {
  it('gives the result of a regular expression, wherever chunks end', () => {
    const piece = fc.string({ unit: fc.constantFrom('a', 'A', 'b', 'é'), minLength: 1, maxLength: 4 });
    const property = fc.property(fc.array(piece, { minLength: 1, maxLength: 3 }), fc.array(piece), (texts, chunks) => {
      const rules = texts.map((text) => ({ text: Buffer.from(text).toString('latin1'), with: `<${text.length}a` }));
      const expected = chunks.join('').replaceAll(new RegExp(texts.join('|'), 'gi'), (text) => `<${text.length}a`);
      expect(replaced(new Replacer(rules, false), chunks)).toBe(expected);
    });
    fc.assert(property, { numRuns: 2000 });
  });

  it('replaces each text once', () => {
    const rules = ['a', 'b'].map((text) => ({ text, with: '-' }));
    expect(replaced(new Replacer(rules, true), ['aa', 'bb', 'ab'])).toBe('-a-bab');
  });

  it('holds back only the possible start of a text', () => {
    expect(String(new Replacer([{ text: '</head>', with: '' }], false).chunk(Buffer.from('<a></h')))).toBe('<a>');
  });

  it('limits the growth of a chunk', () => {
    const replacer = new Replacer([{ text: 'a', with: 'b'.repeat(16_384) }], false);
    expect(() => replacer.chunk(Buffer.alloc(1024, 'a'))).toThrow('8 MiB');
  });
});
