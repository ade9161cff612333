import { expect, it } from 'vitest';
import { GarbageAllowance } from './garbage-allowance.ts';

/** Returns what each step has done to the heap. `used` is in percent of the memory limit, and `heap` in MiB. */
function actsOf(...steps: { second: number; isOverloaded?: boolean; used?: number; heap?: number }[]): string[] {
  const state = { bytes: 0, acts: [] as string[] };
  const allowance = new GarbageAllowance({
    lastingBytes: () => state.bytes,
    collectIncrementally: () => void state.acts.push('collect'),
    setHeapGrowth: (percent) => void state.acts.push(`${percent} %`),
  });
  return steps.map(({ second, isOverloaded = false, used = 40, heap = 32 }) => {
    state.bytes = heap * 1024 * 1024;
    allowance.review(second * 1000, isOverloaded, { used, limit: 100 });
    return state.acts.splice(0).join(', ');
  });
}

const rush = { second: 0, isOverloaded: true };

it('does nothing without an overload, or without room', () => {
  expect(actsOf({ second: 0, heap: 500 }, { ...rush, used: 71 })).toEqual(['', '']);
});

it('allows a large heap no more bytes than a small one', () => {
  expect(actsOf(rush, { ...rush, heap: 640 })).toEqual(['240 %', '50 %']);
});

it('outlasts a gap in the rush, and collects once after the rush', () => {
  const acts = actsOf(rush, { second: 9 }, { second: 11, heap: 80 }, { second: 12, heap: 80 });
  expect(acts).toEqual(['240 %', '240 %', '40 %, collect', '']);
});

it('ends during the rush if memory fills', () => {
  expect(actsOf(rush, { ...rush, used: 71, heap: 80 })).toEqual(['240 %', '40 %, collect']);
});

it('only collects after a short overload when the heap has outgrown its usual bound', () => {
  expect(actsOf(rush, { second: 11, heap: 40 }, { second: 600, heap: 46 })).toEqual(['240 %', '40 %', 'collect']);
});
