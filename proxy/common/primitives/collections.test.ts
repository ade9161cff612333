import { describe, expect, it } from 'vitest';
import { addAll, ManyMap } from './collections.ts';
import { shareTexts, SharedTexts, SharedValues } from './text/shared-texts.ts';

describe('a multimap', () => {
  it('holds each member once and forgets a key with its last member', () => {
    const map = new ManyMap();
    map.add('a', 'x');
    map.add('a', 'x');
    map.add('a', 'y');
    map.add('a', 'y');
    map.add('b', 'z');
    expect(map.of('a')).toEqual(['x', 'y']);
    map.remove('a', 'x');
    expect(map.of('a')).toEqual(['y']);
    map.remove('a', 'x');
    expect([map.has('a'), map.of('a')]).toEqual([true, ['y']]);
    map.remove('a', 'y');
    map.remove('none', 'y');
    expect([map.has('a'), map.of('a'), map.of('b')]).toEqual([false, [], ['z']]);
  });
});

describe('interning', () => {
  it('returns one object for equal values, up to the capacity of the table', () => {
    const values = new SharedValues<{ readonly n: number }>(2);
    const first = values.shared({ n: 1 });
    expect(values.shared({ n: 1 })).toBe(first);
    values.shared({ n: 2 });
    values.shared({ n: 3 });
    const later = values.shared({ n: 1 });
    expect(later).toEqual({ n: 1 });
    expect(later).not.toBe(first);
  });

  it('forgets former versions of a long value, and still shares a thousand ordinary ones', () => {
    const values = new SharedValues<readonly string[]>();
    const ordinary = Array.from({ length: 1000 }, (_, n) => values.shared([`${n}`.padEnd(500)]));
    expect(ordinary.filter((value) => values.shared([...value]) !== value)).toEqual([]);
    const long = Array.from({ length: 12 }, (_, n) => values.shared([`${n}`.padEnd(200_000)]));
    expect(values.shared([...(long[11] ?? [])])).toBe(long[11]);
    expect(values.shared([...(long[0] ?? [])])).not.toBe(long[0]);
  });

  it('replaces equal strings without changing the value', () => {
    const value = {
      name: 'abc',
      list: ['abc', 1, null, { '': 'abc', deep: [true, 'ab', 'de\u0000'] }],
      none: undefined,
    };
    const texts = new SharedTexts();
    expect(shareTexts(structuredClone(value), texts)).toEqual(value);
    expect(shareTexts('other', texts)).toBe('other');
  });

  it('returns the first of equal strings', () => {
    const texts = new SharedTexts(1);
    expect([texts.shared('a'), texts.shared('b'), texts.shared('a')]).toEqual(['a', 'b', 'a']);
  });
});

it('adds more items than fit on the stack, in order', () => {
  const list = [0];
  addAll(
    list,
    Array.from({ length: 500_000 }, (_, i) => i + 1),
  );
  expect(list.length).toBe(500_001);
  expect([list[0], list[1], list.at(-1)]).toEqual([0, 1, 500_000]);
});
