import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { silent } from '#test/support/gateway/push-operator.ts';
import { createStore, type Store } from '#operator/control/store.ts';
import type { CompileChange } from '#operator/compile/compile.ts';
import { noAcks } from '#operator/fleet/publish/acks.ts';
import type { StatusChange } from '#operator/control/status/status.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { ObjectEvent } from '#operator/control/sources/object-event.ts';
import { startLoop, type Loop } from './loop.ts';

function object(name: string, value: unknown, kind = 'Pipeline'): RawObject {
  const from = { createdAt: '', generation: 1, labels: {}, annotations: {}, location: '', imported: false };
  return { kind, namespace: 'default', name, spec: { value }, ...from };
}

interface World {
  readonly clock: FakeClock;
  readonly store: Store;
  readonly loop: Loop;
  /** The names in each compile, in order. */
  readonly compiled: string[][];
  readonly statuses: StatusChange[];
  /** What `loop.quiet` was while each result was published. */
  readonly quietness: boolean[];
  change(name: string, value: unknown, kind?: string): void;
  emit(...events: ObjectEvent[]): void;
}

async function started(...first: RawObject[]): Promise<World> {
  const world = begin(...first);
  world.emit({ type: 'synced' });
  await world.loop.started;
  world.clock.advance(1000);
  world.compiled.length = 0;
  world.statuses.length = 0;
  world.quietness.length = 0;
  return world;
}

function begin(...first: RawObject[]): World {
  const clock = new FakeClock();
  const store = createStore();
  const compiled: string[][] = [];
  const statuses: StatusChange[] = [];
  const quietness: boolean[] = [];
  const { promise, resolve } = Promise.withResolvers<void>();
  let emit: (events: readonly ObjectEvent[]) => void = () => {};
  const loop: Loop = startLoop({
    isLive: (kind) => kind === 'EndpointSlice',
    source: {
      start(listener) {
        emit = (events) => {
          listener(events);
          if (events.some(({ type }) => type === 'synced')) resolve();
        };
        return promise;
      },
      [Symbol.asyncDispose]: () => Promise.resolve(),
    },
    store,
    compile(changes: readonly CompileChange[]) {
      if (changes.some((change) => change.type === 'upsert' && change.object.name === 'bug')) throw new Error('a bug');
      compiled.push(changes.map((change) => (change.type === 'delete' ? `-${change.key}` : change.object.name)));
      return { upserts: [], removes: [], diagnostics: new Map() };
    },
    publish: () => void quietness.push(loop.quiet),
    status: (change) => void statuses.push(change),
    clock,
    log: silent,
  });
  const change = (name: string, value: unknown, kind?: string): void =>
    emit([{ type: 'upsert', object: object(name, value, kind) }]);
  for (const one of first) emit([{ type: 'upsert', object: one }]);
  return { clock, store, loop, compiled, statuses, quietness, change, emit: (...events) => emit(events) };
}

describe('the loop', () => {
  it('compiles nothing before the initial sync, and then everything at once', async () => {
    const world = begin(object('a', 1), object('b', 1));
    world.clock.advance(1000);
    expect(world.compiled).toEqual([]);
    world.emit({ type: 'synced' });
    await world.loop.started;
    expect(world.compiled).toEqual([['a', 'b']]);
  });

  it('compiles the first change after a quiet period immediately', async () => {
    const world = await started(object('a', 1));
    world.change('a', 2);
    expect(world.compiled).toEqual([['a']]);
  });

  it('is quiet while it publishes the last change, so that proxies learn how recent their units are', async () => {
    const world = await started();
    world.change('a', 1);
    world.change('b', 1);
    world.change('slice', 1, 'EndpointSlice');
    world.clock.advance(20);
    expect([world.compiled, world.quietness]).toEqual([
      [['a'], ['slice'], ['b']],
      [true, false, true],
    ]);
  });

  it('waits for 20 ms of quiet while changes keep coming', async () => {
    const world = await started();
    world.change('a', 1);
    world.clock.advance(5);
    world.change('b', 1);
    world.clock.advance(19);
    world.change('c', 1);
    world.clock.advance(19);
    expect(world.compiled).toEqual([['a']]);
    world.clock.advance(1);
    expect(world.compiled).toEqual([['a'], ['b', 'c']]);
  });

  it('waits no longer than 200 ms, however many changes come', async () => {
    const world = await started();
    world.change('first', 0);
    for (let i = 0; i < 30; i++) {
      world.clock.advance(10);
      world.change('busy', i);
    }
    // The hold-off starts at 10 ms, so it is due at 210 ms. The next one starts at 210 or 220 ms.
    expect(world.compiled).toEqual([['first'], ['busy']]);
    world.clock.advance(20);
    expect(world.compiled).toEqual([['first'], ['busy'], ['busy']]);
  });

  it('lets endpoints bypass a hold-off without changing its deadline', async () => {
    const world = await started();
    world.change('a', 1);
    world.clock.advance(1);
    world.change('b', 1);
    world.clock.advance(15);
    world.change('slice', 1, 'EndpointSlice');
    expect(world.compiled).toEqual([['a'], ['slice']]);
    world.clock.advance(5);
    expect(world.compiled).toEqual([['a'], ['slice'], ['b']]);
  });

  it('is settled once the last change is published', async () => {
    const world = await started();
    world.change('a', 1);
    world.change('a', 2);
    let settled = false;
    const waiting = world.loop.settled().then(() => (settled = true));
    await Promise.resolve();
    expect([settled, world.loop.sequence < world.store.sequence]).toEqual([false, true]);
    world.clock.advance(20);
    await waiting;
    expect(world.loop.sequence).toBe(world.store.sequence);
  });

  it('is settled even if only the findings of a file changed', async () => {
    const world = await started();
    world.emit({
      type: 'diagnostics',
      place: 'web.yaml',
      diagnostics: [
        {
          severity: 'error',
          code: 'InvalidYaml',
          object: { kind: '', namespace: '', name: '' },
          path: '',
          message: 'x',
        },
      ],
    });
    await world.loop.settled();
    expect(world.statuses).toHaveLength(1);
  });

  it('notifies status once for a burst of acks, with all their units', async () => {
    const world = await started();
    world.loop.acked(noAcks, ['rule/a']);
    world.loop.acked(noAcks, ['rule/b']);
    world.clock.advance(20);
    expect(world.statuses).toEqual([{ acks: noAcks, acked: new Set(['rule/a', 'rule/b']) }]);
    world.loop.acked(noAcks, ['rule/a']);
    world.loop.acked(noAcks, 'all');
    world.loop.acked(noAcks, ['rule/b']);
    world.clock.advance(20);
    expect(world.statuses[1]?.acked).toBe('all');
  });

  it('throws outside the source, which would swallow the exception', async () => {
    const world = await started();
    world.change('bug', 1);
    expect(() => world.clock.advance(1)).toThrow('a bug');
  });

  it('does nothing after it is disposed', async () => {
    const world = await started();
    world.change('a', 1);
    world.change('a', 2);
    world.loop.acked(noAcks, 'all');
    world.loop[Symbol.dispose]();
    world.clock.advance(1000);
    await world.loop.settled();
    expect([world.compiled, world.statuses.length, world.clock.pending]).toEqual([[['a']], 1, 0]);
  });
});
