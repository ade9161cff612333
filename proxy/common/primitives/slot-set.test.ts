import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { SlotSet } from './slot-set.ts';

it('holds the same members as a Set', async () => {
  const steps = fc.array(fc.record({ method: fc.constantFrom('add', 'delete'), id: fc.nat(4) }));
  await fc.assert(
    fc.property(steps, (all) => {
      const members = Array.from({ length: 5 }, (_, id) => ({ id, slot: -1 }));
      const [own, model] = [new SlotSet(), new Set()];
      for (const { method, id } of all)
        for (const set of [own, model]) set[method](members[id] ?? expect.unreachable());
      expect({ members: new Set(own), size: own.size }).toEqual({ members: model, size: model.size });
    }),
  );
});
