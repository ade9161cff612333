import { expect, it } from 'vitest';
import { meantPaths } from './literal-start.ts';
import { bypassOf, expressionFor } from './lost-restrictions.ts';
import { segmentTexts } from './path-texts.ts';

it.each([
  ['/admin/**', '^/admin/'],
  ['/v1.0/*', String.raw`^/v1\.0/`],
  ['^/admin/[0-9]+', '^/admin/'],
  ['~* ^/admin$', '^/admin$|^/admin/'],
  ['/users/:id', '^/users/'],
  ['/%61dmin?page=1', '^/admin$|^/admin/'],
  ['/a/*, /b/*', '^/a/|^/b/'],
  ['/admin|/internal', '^/'],
  ['/(admin|metrics)', '^/admin$|^/admin/|^/metrics$|^/metrics/'],
  ['^/api/(?:v1|v2)/admin/.*', '^/api/v1/admin/|^/api/v2/admin/'],
  ['/(a|b)(/|$)(.*)', '^/a$|^/a/|^/b$|^/b/'],
  ['/(a|b)?/admin', '^/'],
  ['/(a|b)/c|/d', '^/'],
  ['*.php', '^/'],
  ['/../admin/*', '^/'],
])('closes %s as %s', (written, closed) => expect(expressionFor(meantPaths(written).texts)).toBe(closed));

it('closes a path unchecked once the budget is used up', () => {
  const path = { texts: segmentTexts('/a'), rank: 2, conditions: [], restrictions: () => ['login'] };
  const budget = { left: 0 };
  const bypass = () => bypassOf(path, () => [{ ...path, title: 'a path with the same login' }], budget);
  expect([bypass(), bypass()]).toEqual([undefined, { title: 'one of too many paths to compare', rank: 2 }]);
});
