import { expect, it } from 'vitest';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { regexpBounds } from '../validation/regexp-bounds.ts';
import { filterProtections } from './filter-parts.ts';

it('does not parse the filters of an object with too many regular expressions, and counts them as protections', () => {
  // Only parsing shows that this Mock refuses nothing.
  const mock = { name: 'mock', kind: 'Mock', rules: [{ match: { headers: { a: { regex: '^a' } } }, code: 200 }] };
  const protectionsWith = (length: number) =>
    filterProtections(rawObject('Pipeline', 'one', { filters: Array.from({ length }, () => mock) }));
  expect(protectionsWith(regexpBounds.count)).toEqual([]);
  expect(protectionsWith(regexpBounds.count + 1)).toHaveLength(regexpBounds.count + 1);
});
