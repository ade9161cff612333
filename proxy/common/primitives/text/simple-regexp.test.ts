import { RE2JS } from 're2js';
import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { beginEffort, compile } from './regexp.ts';
import { simpleRegexp } from './simple-regexp.ts';

function re2(pattern: string): RE2JS | null {
  try {
    return RE2JS.compile(pattern, RE2JS.DOTALL);
  } catch {
    return null;
  }
}

describe('simple regular expressions', () => {
  it.each([
    '(?i)^/api(/|$)(.*)',
    '(?i)/a/?(.*)',
    '^/v[0-9]+/(.+)$',
    '^/a(/.*)?$',
    '^[^<>]{0,1000}$',
    String.raw`\.(js|css)$`,
  ])('accepts %s', (pattern) => {
    expect(simpleRegexp(pattern)).not.toBeNull();
  });

  it.each([
    '^(a+)+$',
    '^(a|a)*$',
    '^.*a.*b',
    'a*b',
    '^x|a*b',
    '^a?a?a?a?a?aaaaa',
    '^(a|a){9}',
    '^a{1,9}a{1,9}b',
    '^a{2}?',
    '^a*?b',
    '^(a*)?',
    '^(a{0,2})?',
  ])('leaves %s to RE2', (pattern) => {
    expect(simpleRegexp(pattern)).toBeNull();
  });

  it('finds the same groups as RE2', async () => {
    const pieces =
      String.raw`a k / . \. \w [^/] [a-z] [a-f1-9] [^<+,'] {2} {1,2} {0,2} * + ? ( ) | $ (.*) (/|$) (/.*)? (?:a|k)`.split(
        ' ',
      );
    const patterns = fc
      .tuple(fc.constantFrom('', '^', '(?i)', '(?i)^'), fc.array(fc.constantFrom(...pieces), { maxLength: 6 }))
      .map(([start, rest]) => start + rest.join(''));
    const texts = fc.string({
      unit: fc.constantFrom('a', 'A', 'k', '\u212a', '/', '.', '<', '\n', '😀'),
      maxLength: 6,
    });
    const property = fc.property(patterns, fc.array(texts, { minLength: 8 }), (pattern, samples) => {
      const slow = re2(pattern);
      const fast = slow === null ? null : simpleRegexp(pattern);
      if (slow === null || fast === null) return;
      beginEffort();
      for (const text of samples) {
        const matcher = slow.matcher(text);
        const expected = matcher.find()
          ? Array.from({ length: matcher.groupCount() + 1 }, (_, group) => matcher.group(group) ?? '')
          : undefined;
        expect(
          compile(pattern)
            .groups(text)
            ?.map((group) => group ?? ''),
        ).toEqual(expected);
      }
    });
    await fc.assert(property, { numRuns: 3000 });
  });
});
