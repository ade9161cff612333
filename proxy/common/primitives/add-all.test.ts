import { expect, it } from 'vitest';
import { addAll } from './add-all.ts';

it('adds more items than fit on the stack, in order', () => {
  const list = [0];
  addAll(
    list,
    Array.from({ length: 500_000 }, (_, i) => i + 1),
  );
  expect(list.length).toBe(500_001);
  expect([list[0], list[1], list.at(-1)]).toEqual([0, 1, 500_000]);
});
