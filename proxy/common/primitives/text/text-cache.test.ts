import { expect, it } from 'vitest';
import { TextCache } from './text-cache.ts';

it('takes no new text while it is full, and starts again after many misses', () => {
  const cache = new TextCache(2, (text) => ({ text }));
  const first = cache.get('__proto__');
  expect([first, cache.get('7'), cache.get('third')]).toEqual([{ text: '__proto__' }, { text: '7' }, undefined]);
  expect(cache.get('__proto__')).toBe(first);
  for (let i = 0; i < 100_000; i++) cache.get('third');
  expect(cache.get('third')).toEqual({ text: 'third' });
});
