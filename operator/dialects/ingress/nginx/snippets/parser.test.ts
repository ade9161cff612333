import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { allDirectives, parseSnippet } from './parser.ts';

function words(text: string): string[][] | string {
  const parsed = parseSnippet(text, '');
  return 'problem' in parsed
    ? `${parsed.line}: ${parsed.problem}`
    : allDirectives(parsed).map(({ name, args }) => [name, ...args]);
}

const text = fc.string({ unit: fc.constantFrom(...' \n\r;{}#"\'\\$()ané'.split('')), maxLength: 24 });
const seeded = { numRuns: 3000 };

describe('the parser of snippets', () => {
  it.each([
    ['\uFEFFa b#c; # d;\r\n', ['a', 'b#c']],
    [String.raw`a "b; }" 'c\'' \.d\\ "";`, ['a', 'b; }', "c'", '\\.d\\', '']],
    ['a ${b}c;', ['a', '${b}c']],
    ['if ($a = "b"){}', ['if', '($a', '=', 'b', ')']],
  ])('reads %j', (snippet, expected) => {
    expect(words(snippet)).toEqual([expected]);
  });

  it.each([
    ['a;\n} server {', '2: `}` is not expected'],
    ['a "\n";\nb', '3: the directive does not end'],
    ['a {\nb;', '1: the block does not end'],
    ['a "b;', '1: the quoted text does not end'],
    ['a "b"c;', '1: text follows a quote'],
    ['a {'.repeat(9), 'more than 8 blocks'],
    ['a;'.repeat(4097), 'more than 4096 directives'],
  ])('names the fault in case %#', (snippet, expected) => {
    expect(words(snippet)).toContain(expected);
  });

  it('reads any quoted text as one argument', async () => {
    const property = fc.property(fc.array(text), (args) => {
      const written = args.map((arg) => `"${arg.replaceAll(/["\\]/g, '\\$&')}"`);
      expect(words(`a ${written.join(' ')};`)).toEqual([['a', ...args]]);
    });
    await fc.assert(property, seeded);
  });

  it('either refuses a text with a valid line number, or keeps it inside its block', async () => {
    const property = fc.property(text, (start) => {
      const parsed = parseSnippet(`${start};`, '');
      if ('problem' in parsed) return parsed.line <= start.split('\n').length;
      const outer = parseSnippet(`outer {${start};\n}`, '');
      return !('problem' in outer) && outer.length === 1 && outer[0]?.block?.length === parsed.length;
    });
    await fc.assert(property, seeded);
  });
});
