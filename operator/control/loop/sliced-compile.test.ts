import { describe, expect, it } from 'vitest';
import type { CompileChange } from '#operator/compile/compile.ts';
import { SlicedCompile } from './sliced-compile.ts';

const changes = (from: number, to: number): CompileChange[] =>
  Array.from({ length: to - from }, (_, i) => ({ type: 'delete', key: String(from + i) }));

/** Reading an object and running a step take a millisecond each. */
function world(steps: number) {
  const armed: (() => void)[] = [];
  let now = 0;
  const state = { synced: false, done: 0, read: [] as string[], steps };
  const slices = {
    prepare(some: readonly CompileChange[]) {
      now += some.length;
      for (const change of some) if (change.type === 'delete') state.read.push(change.key);
    },
    advance(count: number) {
      const run = Math.min(count, state.steps);
      now += run;
      state.steps -= run;
      return state.steps > 0;
    },
  };
  const turn = new SlicedCompile({
    slices,
    sliceMs: 50,
    clock: {
      now: () => now,
      timer(_, run) {
        armed.push(run);
        return () => void armed.splice(armed.indexOf(run), 1);
      },
    },
    synced: () => state.synced,
    done: () => {
      state.done++;
    },
  });
  return { turn, state, armed };
}

/** Runs the timer that is armed; returns false when none is. */
function slice({ armed }: ReturnType<typeof world>): boolean {
  const run = armed.shift();
  run?.();
  return run !== undefined;
}

describe('the initial compile', () => {
  it('reads objects that arrive before the initial sync ends, and runs no step', () => {
    const one = world(100);
    one.turn.take(changes(0, 30));
    while (slice(one));
    expect(one.state).toMatchObject({ read: changes(0, 30).map(keyOf), steps: 100, done: 0 });
  });

  it('yields to other work between slices, and finishes once', () => {
    const one = world(300);
    one.turn.take(changes(0, 30));
    one.state.synced = true;
    one.turn.take([]);
    const steps: number[] = [];
    while (slice(one)) steps.push(one.state.steps);
    expect(steps.length).toBeGreaterThan(4);
    expect(one.state).toMatchObject({ steps: 0, done: 1 });
  });

  it('reads objects that arrived meanwhile before it finishes', () => {
    const one = world(100);
    one.state.synced = true;
    one.turn.take(changes(0, 30));
    slice(one);
    one.turn.take(changes(30, 31));
    while (slice(one));
    expect(one.state).toMatchObject({ read: changes(0, 31).map(keyOf), done: 1 });
  });

  it('stops when it is disposed', () => {
    const one = world(100);
    one.state.synced = true;
    one.turn.take(changes(0, 30));
    one.turn[Symbol.dispose]();
    expect(slice(one)).toBe(false);
    expect(one.state.done).toBe(0);
  });
});

function keyOf(change: CompileChange): string {
  return change.type === 'delete' ? change.key : '';
}
