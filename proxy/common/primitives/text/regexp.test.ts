import { createHash } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import { isFullRun } from '#test/support/full-run.ts';
import { EffortError, RegexpError, anchoredLiteral, beginEffort, compile, maxPatternLength } from './regexp.ts';

describe('compile', () => {
  it.each([
    ['b', 'abc', true],
    ['^b', 'abc', false],
    ['^ab', 'abc', true],
    ['bc$', 'abc', true],
    ['^abc$', 'abc', true],
    ['^abc$', 'abcd', false],
    ['a\\.c', 'abc', false],
    ['a\\.c', 'xa.cx', true],
    ['a\\$', 'a$', true],
    ['a\\\\$', 'xa\\', true],
    ['', 'anything', true],
    ['^', '', true],
    ['$', 'x', true],
    // Go does not match here, so a decoded `%0a` would hide a path from the rule that protects it.
    ['a.c', 'a\nc', true],
    ['^/admin/.*$', '/admin/x\ny', true],
    ['(?-s)a.c', 'a\nc', false],
    ['(?i)ABC', 'xabcx', true],
    ['\\d{3}', 'a123', true],
    ['\\pL+\\z', 'é', true],
    ['^/(api|web)/', '/web/x', true],
  ])('%j searches %j: %j', (pattern, text, expected) => {
    expect(compile(pattern).test(text)).toBe(expected);
  });

  it.each([
    ['a|bc', 'bc', true],
    ['a|bc', 'abc', false],
    ['a', 'a', true],
    ['a', 'ab', false],
    ['^a$', 'a', true],
  ])('%j matches the whole of %j: %j', (pattern, text, expected) => {
    expect(compile(pattern).testWhole(text)).toBe(expected);
  });

  it.each(['[', 'a**', '(?=a)', '(a)\\1', '\\', '(a{1000}){1000}', '(?P<n', '\\8'])(
    'refuses %j with its reason',
    (pattern) => {
      expect(() => compile(pattern)).toThrow(RegexpError);
      expect(() => compile(pattern)).toThrow(`"${pattern}" is not a valid regular expression: `);
    },
  );

  it('refuses a pattern that is too long, without repeating it', () => {
    expect(() => compile('a'.repeat(maxPatternLength))).not.toThrow();
    expect(() => compile('a'.repeat(maxPatternLength + 1))).toThrow(/^"a{80}…" is not a valid regular expression/);
  });

  const long = 'abc'.repeat(100);
  it.each([
    'ab{1000}'.repeat(100),
    `(${long}){1000}`,
    `(((${long}){10}){10}){10}`,
    `(${long}\\Q(\\E){1000}`,
    `(${long}[(]){1000}`,
    `(${long}[]()]){1000}`,
    `(${long}\\(){1000}`,
    `(${long}[[:alpha:](]){1000}`,
  ])('refuses a pattern that becomes very large when expanded', (pattern) => {
    expect(() => compile(pattern)).toThrow('it is too large after expanding its repetitions');
  });

  it.each(['[a-z]{1,253}[0-9]{1,253}', '(a|b){1000}', '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$'])(
    'accepts %j',
    (pattern) => {
      expect(() => compile(pattern)).not.toThrow();
    },
  );

  it('finishes in linear time where backtracking would never finish', () => {
    expect(compile('^(a+)+$').test(`${'a'.repeat(20_000)}!`)).toBe(false);
  });

  it('gives equal patterns the same automaton', () => {
    expect(compile('a+b')).toBe(compile('a+b'));
  });
});

describe('effort', () => {
  // Every input leads such an expression into a different state.
  const ambiguous = 'a.{300}[^ab]$';
  const bits = createHash('shake256', { outputLength: 2000 }).digest();
  const text = Array.from(bits, (byte) => byte.toString(2).padStart(8, '0'))
    .join('')
    .replaceAll('0', 'a')
    .replaceAll('1', 'b');

  it('stops matching once the budget is spent, and resumes with a new budget', () => {
    const regexp = compile(ambiguous);
    beginEffort();
    expect([regexp.test(text), regexp.test(text)]).toEqual([false, false]);
    expect(() => regexp.test(text)).toThrow(EffortError);
    expect(() => compile('[a-y]{20}z').testWhole(text)).toThrow(EffortError);
    beginEffort();
    expect(regexp.test(text)).toBe(false);
  });

  it('counts each search of a replacement, which would otherwise take quadratic time', () => {
    beginEffort();
    expect(() => compile('a(.*z)?').replaceAll(text, 'x')).toThrow(EffortError);
    beginEffort();
    expect(compile('a(.*z)?').replaceAll(text.slice(0, 500), 'x')).not.toContain('a');
  });

  it('is negligible for typical expressions and paths', () => {
    const path = `/shop/${'section/'.repeat(20)}item`;
    beginEffort();
    for (let i = 0; i < 1000; i++) expect(compile(`^/shop/(.*)/item-${i}$`).test(path)).toBe(false);
  });

  it.runIf(isFullRun)('caches few states of an expression that has a state for every input', () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const memory = (): number => {
      collect();
      return process.memoryUsage().heapUsed;
    };
    const before = memory();
    const regexps = Array.from({ length: 20 }, (_, i) => compile(`a.{${20 + i}}[^ab]$`));
    for (const regexp of regexps) {
      beginEffort();
      regexp.test(text);
    }
    expect((memory() - before) / regexps.length).toBeLessThan(1_000_000);
  });
});

describe('replaceAll', () => {
  // The results of Go's Regexp.ReplaceAllString.
  it.each([
    ['^/api/(.*)$', '/api/x/y', '/v2/$1', '/v2/x/y'],
    ['a', 'banana', 'o', 'bonono'],
    ['(?P<first>\\w+) (\\w+)', 'ab cd', '${2}-${first}', 'cd-ab'],
    ['(a)(b)?', 'a', '[$1][$2]', '[a][]'],
    ['(a)', 'a', '$1x', ''],
    ['(a)', 'a', '${1}x', 'ax'],
    ['(a)', 'a', '$0$0', 'aa'],
    ['a', 'a', '$$1', '$1'],
    ['a', 'a', '$', '$'],
    ['a', 'a', '${1', '${1'],
    ['(a)', 'a', '$9', ''],
    ['a', 'a', '$nope', ''],
    ['a*', 'baaac', 'x', 'xbxcx'],
    ['', 'ab', '-', '-a-b-'],
    ['x*', '😀', '-', '-😀-'],
    ['^a', 'aa', 'b', 'ba'],
    ['b', 'aaa', 'x', 'aaa'],
    ['\\bcat', 'cat concat cat', 'dog', 'dog concat dog'],
    ['a', 'aa', '$&', '$&$&'],
    ['a', 'aa', '', ''],
  ])('replacing %j in %j with %j gives %j', (pattern, text, replacement, expected) => {
    expect(compile(pattern).replaceAll(text, replacement)).toBe(expected);
  });
});

describe('anchoredLiteral', () => {
  it.each([
    ['^/api/v1/.*', '/api/v1/'],
    ['^/api', '/api'],
    ['^/ab+', '/ab'],
    ['^/ab?c', '/a'],
    ['^/ab*', '/a'],
    ['^/ab{0,2}', '/a'],
    ['^/a\\.b(c)', '/a.b'],
    ['^/a\\d', '/a'],
    ['^/a|/b', ''],
    ['/a', ''],
    ['(?i)^/a', ''],
    ['^(?i)a', ''],
    ['^/a$', '/a'],
    ['^/😀?', '/'],
    ['', ''],
    ['^^/a', ''],
  ])('%j gives %j', (pattern, expected) => {
    expect(anchoredLiteral(pattern)).toBe(expected);
  });

  it('never excludes a text that the pattern matches, and shortcuts agree with the engine', async () => {
    const piece = fc.constantFrom(
      '^',
      '$',
      'a',
      'b',
      '/',
      '.',
      '*',
      '+',
      '?',
      '{0,1}',
      '\\.',
      '\\d',
      '(',
      ')',
      '|',
      '[ab]',
      '(?i)',
      '\\/',
      '\\Q\\E',
    );
    const text = fc.array(fc.constantFrom('a', 'b', '/', '.', '1', 'A', '\n'), { maxLength: 6 });
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 7 }), text, (pieces, characters) => {
        const pattern = pieces.join('');
        const subject = characters.join('');
        let matches: boolean;
        try {
          matches = compile(pattern).test(subject);
        } catch {
          return; // not a pattern
        }
        if (matches) expect(subject.startsWith(anchoredLiteral(pattern)), `${pattern} on ${subject}`).toBe(true);
        // The same pattern in a group has no shortcut.
        expect(compile(`(?:${pattern})`).test(subject), `${pattern} on ${subject}`).toBe(matches);
        expect(compile(`(?:${pattern})`).testWhole(subject), `${pattern} is ${subject}`).toBe(
          compile(pattern).testWhole(subject),
        );
      }),
      { numRuns: 3000 },
    );
  });
});

it('lets `.` match a line break in every way of matching', () => {
  const path = '/admin/x\ny';
  const regexp = compile('^/admin/(.*)$');
  expect([regexp.testWhole(path), regexp.firstGroup(path), regexp.replaceAll(path, '$1')]).toEqual([
    true,
    'x\ny',
    'x\ny',
  ]);
});
