// Plants exceptions in the product's own methods, so that the product needs no hooks for tests of its fault boundary.

import { expect, vi } from 'vitest';
import { bugCounts } from '#proxy/common/process/contain.ts';

export function bug(): never {
  throw new TypeError('a planted bug');
}

interface PlantedBug extends Disposable {
  /** Resolves once the fault boundary has counted an exception of this kind of work. */
  counted(work: string): Promise<void>;
}

/** Makes a method throw whenever `when` returns true. Disposal restores the method. */
export function plant(
  owner: object,
  method: string,
  when: (self: never, ...args: never[]) => boolean = () => true,
): PlantedBug {
  const methods = owner as Record<string, (...args: unknown[]) => unknown>;
  const original = methods[method] ?? bug;
  const countOf = (wanted: string) => bugCounts().find(([{ work }]) => work === wanted)?.[1] ?? 0;
  const before = new Map(bugCounts().map(([{ work }, count]) => [work, count]));
  const spy = vi.spyOn(methods, method).mockImplementation(function (this: unknown, ...args) {
    return when(this as never, ...(args as never[])) ? bug() : original.apply(this, args);
  });
  return {
    counted: (work) => expect.poll(() => countOf(work)).toBeGreaterThan(before.get(work) ?? 0),
    [Symbol.dispose]: () => spy.mockRestore(),
  };
}

/** A condition for plant() that holds at the first call only. */
export function once(): () => boolean {
  let calls = 0;
  return () => calls++ === 0;
}
