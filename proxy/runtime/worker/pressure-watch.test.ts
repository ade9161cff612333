// Isolated: the watch counts all upstream sockets of its thread, including those that other test files have left open.

import { expect, it } from 'vitest';
import { ClientSlots } from '#proxy/listeners/client-slots.ts';
import { Backlog } from '#proxy/listeners/overload/backlog.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { pressure } from '#proxy/protocols/exchange/pressure.ts';
import { createThreadLoads, ThreadLoads } from '#proxy/runtime/threads/thread-load.ts';
import { lastRequest } from '#proxy/common/process/v8/at-rest.ts';
import { IdleBudget, IdleConnections, type IdleEntry } from '#proxy/upstream/connections/idle.ts';
import { DeadlineQueue } from '#proxy/upstream/resilience/deadlines.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { PressureWatch } from './pressure-watch.ts';

const mebibyte = 1024 * 1024;
const none = { memory: null, other: null, excessDescriptors: 0 };

it.each([
  ['nothing while there is room', { used: 250, clients: 850, origins: 850 }, none],
  ['memory from 80 % of its limit', { used: 260 }, { memory: { resource: 'memory', isCritical: false } }],
  ['critical memory from 90 %', { used: 290 }, { memory: { isCritical: true } }],
  ['only idle connections to close at first', { clients: 890 }, { other: null, excessDescriptors: 40 }],
  ['descriptors that clients hold', { clients: 910 }, { other: { resource: 'descriptors' } }],
  [
    "descriptors that another thread's backends hold",
    { clients: 5, origins: 1900 },
    { other: { resource: 'descriptors' } },
  ],
])('finds %s', (_, given: { used?: number; clients?: number; origins?: number }, expected) => {
  const [clients, loads] = [new ClientSlots(1000), new ThreadLoads(createThreadLoads(2))];
  for (let open = 0; open < (given.clients ?? 0); open++) clients.take();
  loads.publish(1, given.origins ?? 0);
  using watch = new PressureWatch({
    index: 0,
    threads: 2,
    readMemory: () => ({ used: (given.used ?? 100) * mebibyte, limit: 320 * mebibyte }),
    descriptors: 2000,
    clients,
    loads,
    backlog: new Backlog(true),
    idle: new IdleConnections(() => {}),
    report() {},
  });
  watch.sweep(0);
  expect(pressure).toMatchObject({
    ...none,
    ...expected,
    ...('other' in expected && expected.other !== null && { excessDescriptors: expect.any(Number) }),
  });
  expect(loads.ticks(0)).toBe(1);
});

it.each([
  ['closes idle connections above 1,024 in a pause, a few at a time', 5000, [1244, 1024, 1024]],
  ['keeps idle connections while requests arrive', 1000, [1500, 1500, 1500]],
])('%s', (_, pauseMs, expected) => {
  const [clock, idle] = [new FakeClock(), new IdleConnections(() => {})];
  const budget = new IdleBudget(2000, 2000, new DeadlineQueue(90_000, clock), idle);
  while (idle.total < 1500) {
    const links = { previous: null, next: null, older: null, newer: null };
    const entry: IdleEntry = { ...links, due: 0, expire: () => budget.remove(entry) };
    budget.add(entry);
  }
  clock.advance(pauseMs);
  lastRequest.at = performance.now() - pauseMs;
  using watch = new PressureWatch({
    index: 0,
    threads: 1,
    readMemory: () => ({ used: 0, limit: Infinity }),
    descriptors: Infinity,
    clients: new ClientSlots(1000),
    loads: new ThreadLoads(createThreadLoads(1)),
    backlog: new Backlog(true),
    idle,
    report() {},
  });
  for (const total of expected) {
    watch.sweep(0);
    expect(idle.total).toBe(total);
  }
});

function watchOfHeap() {
  Object.assign(memoryBudget, { limit: 4, share: 1 });
  const state = { used: 100, limit: 400, lasting: 30, collections: [] as string[] };
  const watch = new PressureWatch({
    index: 0,
    threads: 2,
    budgetFollowsLimit: true,
    readMemory: () => ({ used: state.used * mebibyte, limit: state.limit * mebibyte }),
    descriptors: Infinity,
    clients: new ClientSlots(1000),
    loads: new ThreadLoads(createThreadLoads(2)),
    backlog: new Backlog(true),
    idle: new IdleConnections(() => {}),
    report() {},
    heap: {
      lastingBytes: () => state.lasting * mebibyte,
      collectYoung: () => void state.collections.push('young'),
      collectIncrementally: () => void state.collections.push('full'),
    },
  });
  const collectionsAt = (second: number, mebibytes: { used?: number; limit?: number; lasting?: number }): string[] => {
    Object.assign(state, mebibytes);
    watch.sweep(second * 1000);
    return state.collections.splice(0);
  };
  return { collectionsAt, [Symbol.dispose]: () => watch[Symbol.dispose]() };
}

it('follows a resized limit with its shortage, its room for handshakes and its budget for clients', () => {
  using watch = watchOfHeap();
  const found = [1024, 2048, 896].map((limit, second) => {
    watch.collectionsAt(second, { used: 850, limit });
    return [Math.round(pressure.memory?.maxHandshakes ?? Infinity), memoryBudget.limit / mebibyte];
  });
  expect(found).toEqual([
    [428, 64],
    [Infinity, 128],
    [113, 56],
  ]);
  expect(memoryBudget.share).toBe(14 * mebibyte);
});

it('collects garbage only while memory is short, and fully whenever the old generations have grown by 2 % of the limit', () => {
  using watch = watchOfHeap();
  expect(watch.collectionsAt(1, { used: 320 })).toEqual([]);
  expect(watch.collectionsAt(2, { used: 321 })).toEqual(['young', 'full']);
  expect(watch.collectionsAt(4, { lasting: 20 })).toEqual(['young']);
  expect(watch.collectionsAt(6, { lasting: 23 })).toEqual(['young']);
  expect(watch.collectionsAt(8, { lasting: 24 })).toEqual(['young', 'full']);
  expect(watch.collectionsAt(10, { lasting: 27 })).toEqual(['young']);
  expect(watch.collectionsAt(12, { used: 300, lasting: 90 })).toEqual([]);
});

it('lets a full collection finish undisturbed, and rests before the next unless the shortage is critical', () => {
  using watch = watchOfHeap();
  expect(watch.collectionsAt(1, { used: 350, lasting: 100 })).toEqual(['young', 'full']);
  expect(watch.collectionsAt(1.9, { lasting: 120 })).toEqual([]);
  expect(watch.collectionsAt(3.9, { lasting: 120 })).toEqual(['young']);
  expect(watch.collectionsAt(4.1, { lasting: 120 })).toEqual(['young', 'full']);
  expect(watch.collectionsAt(5.4, { used: 370, lasting: 130 })).toEqual(['young', 'full']);
});

it('pauses the optimiser for the first minute of each overload, and never leaves it paused', () => {
  const backlog = { isOverloaded: false, takeReport: () => ({ waitMs: 0, hosts: [] }) };
  const calls: boolean[] = [];
  const watch = new PressureWatch({
    index: 0,
    threads: 1,
    readMemory: () => ({ used: 0, limit: Infinity }),
    descriptors: Infinity,
    clients: new ClientSlots(1000),
    loads: new ThreadLoads(createThreadLoads(1)),
    backlog,
    idle: new IdleConnections(() => {}),
    report() {},
    pauseOptimizer: (isPaused) => void calls.push(isPaused),
  });
  const callsAt = (second: number, isOverloaded: boolean): boolean[] => {
    backlog.isOverloaded = isOverloaded;
    watch.sweep(second * 1000);
    return calls.splice(0);
  };
  // The first call ends the pause of a crashed predecessor. After that, a calm thread leaves the pauses of others alone.
  expect([callsAt(1, false), callsAt(100, false)]).toEqual([[false], []]);
  expect([101, 159, 160, 161].map((second) => callsAt(second, true))).toEqual([[true], [true], [false], []]);
  expect([callsAt(162, false), callsAt(163, true), callsAt(164, false)]).toEqual([[], [true], [false]]);
  callsAt(165, true);
  watch[Symbol.dispose]();
  expect(calls).toEqual([false]);
});
