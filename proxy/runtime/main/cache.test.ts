import { expect, it } from 'vitest';
import { memoryShare } from './cache.ts';

it('counts memory as full for the cache before requests are refused, at 80 % of the limit', () => {
  const limit = 4000;
  expect(memoryShare({ resident: 3000, container: 2940, limit, free: 9000 })).toBe(0.75);
  expect(memoryShare({ resident: 3220, container: 3160, limit, free: 9000 })).toBe(1);
  expect(memoryShare({ resident: 3000, container: 3000, limit: Number.POSITIVE_INFINITY, free: 3000 })).toBe(0.5);
});
