import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { StreamTable } from './stream-table.ts';

it('behaves like a Map, also while it is iterated', async () => {
  const step = fc.tuple(fc.constantFrom('add', 'delete', 'next'), fc.nat(12));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
      const [table, map] = [new StreamTable(), new Map()];
      let [actual, expected] = [table.values(), map.values()];
      let lastId = 0;
      for (const [action, distance] of steps) {
        const id = lastId + 1 - distance;
        if (action === 'add') {
          lastId += 1 + (distance % 2);
          map.set(lastId, { id: lastId });
          table.add(map.get(lastId));
        } else if (action === 'delete') {
          map.delete(id);
          table.delete(id);
        } else {
          const next = expected.next();
          expect(actual.next()).toEqual(next);
          if (next.done) [actual, expected] = [table.values(), map.values()];
        }
        expect([table.size, table.get(id)]).toEqual([map.size, map.get(id)]);
      }
      expect([...table.values()]).toEqual([...map.values()]);
    }),
  );
});
