import { fc } from '#test/support/property.ts';
import { describe, expect, it } from 'vitest';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { mockPipeline } from '#test/support/fixtures/wire-units.ts';
import { unpackUnits, type Packed } from '#proxy/runtime/sources/unit-blocks.ts';
import { PackedUnits } from './packed-units.ts';

function* unpacked(packed: Iterable<Packed>): Generator<WireUnit> {
  for (const one of packed) {
    if (one instanceof Uint8Array) yield* unpackUnits(one);
    else yield one;
  }
}

function sorted(units: Iterable<WireUnit>): WireUnit[] {
  return [...units].toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

describe('packed units', () => {
  it('return what was stored, whatever was replaced and removed in between', async () => {
    const step = fc.record({
      name: fc.nat(900),
      times: fc.integer({ min: 1, max: 400 }),
      how: fc.constantFrom('remove', 'set', 'all'),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
        const packed = new PackedUnits();
        const plain = new Map<string, WireUnit>();
        let edition = 0;
        for (const { name: first, times, how } of steps) {
          const together: WireUnit[] = [];
          for (let i = 0; i < times; i++) {
            const name = `unit-${(first + i) % 1000}`;
            if (how === 'remove') {
              packed.delete(name);
              plain.delete(name);
            } else {
              const unit = mockPipeline(name, String(edition++));
              if (how === 'set') packed.set(unit);
              else together.push(unit);
              plain.set(name, unit);
            }
          }
          packed.setAll(together);
        }
        expect(packed.size).toBe(plain.size);
        expect(sorted(packed.values())).toEqual(sorted(plain.values()));
        expect(new Map(packed.hashes())).toEqual(new Map([...plain].map(([name, { hash }]) => [name, hash])));
        for (const [name, unit] of [...plain].slice(0, 20)) expect(packed.get(name)).toEqual(unit);
        expect(packed.get('unit-none')).toBe(undefined);
        expect(sorted(unpacked(packed.snapshot()))).toEqual(sorted(plain.values()));
      }),
      { numRuns: 30 },
    );
  });

  it('are iterated as they were when the iteration began', () => {
    const packed = new PackedUnits();
    for (let i = 0; i < 1000; i++) packed.set(mockPipeline(`unit-${i}`, 'x'));
    const before = sorted(packed.values());
    const snapshot = packed.snapshot();
    const walk = unpacked(snapshot);
    const walked: WireUnit[] = [];
    for (let i = 0, step = walk.next(); step.done !== true; i++, step = walk.next()) {
      walked.push(step.value);
      packed.set(mockPipeline(`unit-${(i * 7) % 1000}`, String(i)));
      packed.delete(`unit-${(i * 3) % 1000}`);
    }
    expect(sorted(walked)).toEqual(before);
    expect(sorted(unpacked(snapshot))).toEqual(before);
  });

  it('retain little memory when one unit or many units are replaced repeatedly', () => {
    const packed = new PackedUnits();
    for (let i = 0; i < 5000; i++) packed.set(mockPipeline('a', String(i)));
    for (let i = 0; i < 5000; i++) packed.set(mockPipeline(`unit-${i}`, 'x'));
    for (let i = 0; i < 4990; i++) packed.delete(`unit-${i}`);
    expect(packed.size).toBe(11);
    expect(packed.bytes).toBeLessThan(100_000);
  });
});
