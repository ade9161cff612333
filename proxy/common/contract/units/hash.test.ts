import { unitHash } from '#test/support/fixtures/units.ts';
import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import { measureUnit, ViewVersion } from './hash.ts';

function versionOf(entries: readonly (readonly [string, string])[]): string {
  const version = new ViewVersion();
  for (const [name, hash] of entries) version.add(name, hash);
  return version.toString();
}

describe('the version of a view', () => {
  it('is the same for the same units in any order, after any intermediate changes', async () => {
    const entries = fc.uniqueArray(fc.tuple(fc.string(), fc.string()), { selector: ([name]) => name, maxLength: 20 });
    await fc.assert(
      fc.property(entries, entries, (kept, detour) => {
        const version = new ViewVersion();
        // These are removed before others are added, so the sum is temporarily negative.
        for (const [name, hash] of detour) version.remove(name, hash);
        for (const [name, hash] of [...detour, ...kept.toReversed()]) version.add(name, hash);
        expect(version.toString()).toBe(versionOf(kept));
      }),
      { numRuns: 50 },
    );
  });

  it('differs if a name, a hash or the boundary between them differs, and matches what released proxies store on disk', () => {
    const versions = [
      [['a', 'b']],
      [['a', 'c']],
      [['b', 'b']],
      [['ab', '']],
      [
        ['a', 'b'],
        ['b', 'a'],
      ],
    ] as const;
    expect(new Set(versions.map(versionOf)).size).toBe(versions.length);
    expect(versionOf([])).toBe('0-0');
    expect(versionOf([['rule/a', '00ff']])).toMatchInlineSnapshot(
      `"1-6641c9582afdfc3dc0979eef6ad7e4ddf16aa10c9ab8c2c78ae5cc3cb5edb2bc"`,
    );
  });

  it('has the length of a hash, however many units there are', () => {
    const entries = Array.from({ length: 300 }, (_, i) => [`rule/${i}`, 'h'] as const);
    expect(versionOf(entries)).toMatch(/^300-[0-9a-f]{1,64}$/);
  });
});

describe('the hash of a unit', () => {
  const origin = { kind: 'HTTPServer', namespace: 'default', name: 'web' };

  it('comes with the size of the unit, without serializing it', () => {
    const content = { title: 'ä \u{1F600} "quoted"', absent: undefined, list: [undefined, 1, null] };
    const { hash, bytes } = measureUnit('rule', 'rule/ö', content, [origin]);
    const text = JSON.stringify({ kind: 'rule', name: 'rule/ö', hash, origins: [origin], content });
    expect(bytes).toBe(Buffer.byteLength(text));
  });

  it('covers kind, name, content and origins, but not the order of fields', () => {
    const hash = unitHash('rule', 'rule/a', { a: 1, b: 2 }, [origin]);
    expect(unitHash('rule', 'rule/a', { b: 2, a: 1 }, [origin])).toBe(hash);
    const others = [
      unitHash('owner', 'rule/a', { a: 1, b: 2 }, [origin]),
      unitHash('rule', 'rule/b', { a: 1, b: 2 }, [origin]),
      unitHash('rule', 'rule/a', { a: 1, b: 3 }, [origin]),
      unitHash('rule', 'rule/a', { a: 1, b: 2 }, []),
    ];
    expect(new Set([hash, ...others]).size).toBe(5);
  });
});
