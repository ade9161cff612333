import { describe, expect, it } from 'vitest';
import { engine, type Table } from './engine.ts';
import { fuelName, refuelName, withFuel, withLimits } from './fuel.ts';
import { TimeLimit, TimeLimitError } from './time-limit.ts';

interface Exports {
  readonly f: (value?: number) => number;
  readonly [fuelName]: { value: number };
}
const { WebAssembly } = globalThis as unknown as {
  readonly WebAssembly: {
    readonly Module: new (bytes: Uint8Array) => object;
    readonly Instance: new (module: object) => { readonly exports: Exports };
  };
};

const head = [0x00, 0x61, 0x73, 0x6d, 0x01, 0x00, 0x00, 0x00];
const section = (id: number, ...body: number[]): number[] => [id, body.length, ...body];

/** A module with one function `f`, whose type and body are given in binary form. */
function moduleOf(type: readonly number[], body: readonly number[], more: readonly number[] = []): Uint8Array {
  return Uint8Array.from([
    ...head,
    ...section(1, 1, 0x60, ...type),
    ...section(3, 1, 0),
    ...more,
    ...section(7, 1, 1, 0x66, 0, 0),
    ...section(10, 1, body.length, ...body),
  ]);
}
const open = (module: Uint8Array): Exports =>
  new WebAssembly.Instance(new WebAssembly.Module(withFuel(module, 100))).exports;

const nothing = [0, 0];
/** Sums all numbers up to its argument, in a loop. */
const sum = moduleOf(
  [1, 0x7f, 1, 0x7f],
  [
    1, 1, 0x7f, 0x03, 0x40, 0x20, 1, 0x20, 0, 0x6a, 0x21, 1, 0x20, 0, 0x41, 1, 0x6b, 0x22, 0, 0x0d, 0, 0x0b, 0x20, 1,
    0x0b,
  ],
);

describe('a module with fuel', () => {
  it('computes the same result, and uses one step for each call and each iteration', () => {
    const { f, [fuelName]: fuel } = open(sum);
    expect([f(10), fuel.value]).toEqual([55, 89]);
    fuel.value = 1000;
    expect([f(100), fuel.value]).toEqual([5050, 899]);
  });

  it('traps when its fuel is used up, and works again with more', () => {
    const { f, [fuelName]: fuel } = open(sum);
    expect(() => f(100)).toThrow('unreachable');
    fuel.value = 200;
    expect(f(100)).toBe(5050);
  });

  it.each([
    ['loop', [0, 0x03, 0x40, 0x0c, 0, 0x0b, 0x0b]],
    ['chain of tail calls', [0, 0x12, 0, 0x0b]],
    ['loop behind a table of branches', [0, 0x02, 0x40, 0x41, 0, 0x0e, 1, 0, 0, 0x0b, 0x03, 0x40, 0x0c, 0, 0x0b, 0x0b]],
    [
      'loop behind a number that looks like its end',
      [0, 0x44, 3, 3, 3, 3, 3, 3, 3, 3, 0x1a, 0x03, 0x40, 0x0c, 0, 0x0b, 0x0b],
    ],
  ])('ends an endless %s', (_, body) => {
    expect(() => open(moduleOf(nothing, body)).f()).toThrow('unreachable');
  });

  it('may have globals of its own', () => {
    const globals = section(6, 1, 0x7f, 0, 0x41, 7, 0x0b);
    expect(open(moduleOf([0, 1, 0x7f], [0, 0x23, 0, 0x0b], globals)).f()).toBe(7);
  });

  it.each([
    ['fills memory in one step', [0, 0x41, 0, 0x41, 0, 0x41, 0, 0xfc, 0x0b, 0, 0x0b], /not supported \(0xfc\)/],
    ['fills the counter itself', [0, 0x41, 99, 0x24, 0, 0x0b], /global variable that it does not have/],
    ['has unknown instructions', [0, 0xfe, 0, 0x0b], /not supported \(0xfe\)/],
    ['breaks off', [0, 0x41], /incomplete/],
  ])('is refused when it %s', (_, body, reason) => {
    expect(() => withFuel(moduleOf(nothing, body), 100)).toThrow(reason);
  });
});

describe('a module with limits', () => {
  const memory = section(5, 1, 0, 1);
  const loops = [0x03, 0x40, 0x0c, 0, 0x0b];
  const zeros = [0xfd, 12, ...Array.from({ length: 16 }, () => 0)];
  const threes = [0xfd, 12, ...Array.from({ length: 16 }, () => 3)];

  function limited(type: readonly number[], body: readonly number[]): () => number {
    const { exports } = new engine.Instance(new engine.Module(withLimits(moduleOf(type, body, memory), 3)), {});
    const limit = new TimeLimit();
    (exports[refuelName] as Table).set(0, limit.refuel);
    limit.start(5);
    return exports['f'] as () => number;
  }

  it.each([
    ['a vector constant', [...threes, 0x1a]],
    ['a lane', [...zeros, 0xfd, 27, 3, 0x1a]],
    ['a load of a lane', [0x41, 0, ...zeros, 0xfd, 84, 0, 3, 3, 0x1a]],
    ['a load of a vector', [0x41, 0, 0xfd, 92, 0, 3, 0x1a]],
    ['a typed select', [0x41, 0, 0x41, 0, 0x41, 0, 0x1c, 1, 0x7f, 0x1a]],
    ['a copy', [0x41, 0, 0x41, 0, 0x41, 3, 0xfc, 10, 0, 0]],
  ])('is stopped in a loop that follows %s', (_, code) => {
    expect(limited(nothing, [0, ...code, ...loops, 0x0b])).toThrow(TimeLimitError);
  });

  it('fills the same number of bytes as without limits', () => {
    const fill = [0x41, 0, 0x41, 7, 0x41, 2, 0xfc, 11, 0];
    expect(limited([0, 1, 0x7f], [0, ...fill, 0x41, 0, 0x28, 0, 0, 0x0b])()).toBe(0x0707);
  });

  it('cannot grow its memory beyond the limit', () => {
    const grow = limited([0, 1, 0x7f], [0, 0x41, 1, 0x40, 0, 0x0b]);
    expect([grow(), grow(), grow()]).toEqual([1, 2, -1]);
  });
});
