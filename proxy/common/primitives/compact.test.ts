import { fc } from '#test/support/property.ts';
import { expect, it } from 'vitest';
import { Compactor } from './compact.ts';
import { deepFreeze } from './mapping.ts';

it('shares the parts that equal those of the previous value of the kind', () => {
  const compactor = new Compactor();
  const first = compactor.compact('a', { name: 'one', ports: [{ port: 80 }] });
  compactor.compact('b', { ports: [] });
  expect(compactor.compact('a', { name: 'two', ports: [{ port: 80 }] }).ports).toBe(first.ports);
});

it('does not take instances of classes for equal', () => {
  const compactor = new Compactor();
  compactor.compact('a', [new Set([1])]);
  expect(compactor.compact('a', [new Set([2])])).toEqual([new Set([2])]);
});

it('changes neither the content nor the order of members, in any value of a sequence', async () => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(null, 0, 1, 'x'),
      fc.array(tie('value'), { maxLength: 2 }),
      fc.dictionary(fc.constantFrom('a', 'b', '0', '__proto__'), tie('value'), { maxKeys: 2 }),
    ),
  }));
  await fc.assert(
    fc.property(fc.array(value), fc.boolean(), (values, freezes) => {
      const compactor = new Compactor();
      const text = JSON.stringify(values);
      const results = (JSON.parse(text) as unknown[]).map((each) => {
        const result = compactor.compact('a', each);
        return freezes ? deepFreeze(result) : result;
      });
      expect(JSON.stringify(results)).toBe(text);
    }),
    { numRuns: 500 },
  );
});
