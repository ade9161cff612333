import { describe, expect, it } from 'vitest';
import { maxWaiting, SlowHashes } from './slow-hashes.ts';

// The hash of "a", with the lowest cost.
const stored = '$2y$04$000000000000000000000uvqwFkN3e0j/xoVOlAPlLi6VTSSXp7la';

describe('slow hashes', () => {
  it('are compared in another thread', async () => {
    const hashes = new SlowHashes();
    const compared = [hashes.isPassword({}, 'a', stored), hashes.isPassword({}, 'b', stored)];
    expect(await Promise.all(compared)).toEqual([true, false]);
  });

  it('are limited per requester, and do not keep another requester waiting', async () => {
    const hashes = new SlowHashes();
    const done: string[] = [];
    const ask = async (asker: { readonly name: string }): Promise<boolean | null> => {
      const isSame = await hashes.isPassword(asker, 'a', stored);
      if (isSame !== null) done.push(asker.name);
      return isSame;
    };
    const [crowd, other] = [{ name: 'crowd' }, { name: 'other' }];
    // The first hash is compared at once, so it does not count as waiting.
    const many = Array.from({ length: maxWaiting + 3 }, () => ask(crowd));
    const one = ask(other);
    expect(await one).toBe(true);
    expect((await Promise.all(many)).filter((isSame) => isSame === null)).toHaveLength(2);
    expect(done.indexOf('other')).toBeLessThanOrEqual(2);
  });
});
