import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { compile } from '../text/regexp.ts';
import { expressionOf, isPathPattern, prefixBeforeStar } from './path-patterns.ts';

const segments = ['a', 'v1.2', '*', '*.css', '{id}', ':name', '<key>', '$batch'];

it('suggests replacements that match the paths of a pattern, and no others', async () => {
  await fc.assert(
    fc.property(fc.shuffledSubarray(segments, { minLength: 1 }), (parts) => {
      const pattern = `/api/${parts.join('/')}`;
      const path = pattern.replaceAll(/\*|\{id\}|:name|<key>/g, '7');
      const expression = compile(expressionOf(pattern, true) ?? '');
      expect(isPathPattern(pattern)).toBe(path !== pattern);
      expect([path, `/other${path}`, `${path}/more`].map((one) => expression.test(one))).toEqual([true, false, false]);
      expect([null, path.slice(0, -1)]).toContain(prefixBeforeStar(pattern));
    }),
  );
});
