import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { pressure, type Shortage } from '#proxy/protocols/exchange/pressure.ts';
import { tickMs } from '#proxy/protocols/http/clock.ts';
import type { UpstreamCallbacks } from '../upstream.ts';
import { shedCall, takePoolRefusals } from './shedding.ts';

const short: Shortage = { resource: 'memory', leastCalls: 200, isCritical: false };
const client = { address: '10.0.0.1', port: 1, localAddress: '10.0.0.2', localPort: 443 };
const callbacks: UpstreamCallbacks = { client, inform() {}, head() {}, error() {} };
let pools: { name: string; title: string; content: { endpoints: string }; active: number }[] = [];

/** `calls` is by the name of the pool, whose first letter stands for its Service. Returns the pools that are refused. */
function refusedOf(
  calls: Readonly<Record<string, number>>,
  { asking = callbacks, areEstablished = false, isTunnel = false } = {},
): string[] {
  pools = Object.entries(calls).map(([name, active]) => ({
    name,
    title: name,
    content: { endpoints: name.charAt(0) },
    active,
    established: areEstablished ? active : 0,
  }));
  for (const pool of pools) shedCall(pool, asking, isTunnel);
  vi.advanceTimersByTime(tickMs);
  return pools.filter((pool) => shedCall(pool, asking, isTunnel) !== null).map(({ name }) => name);
}

beforeEach(() => void vi.useFakeTimers());

afterEach(() => {
  for (const pool of pools) pool.active = 0;
  vi.advanceTimersByTime(tickMs);
  vi.useRealTimers();
  pressure.memory = null;
  pressure.ports.clear();
  takePoolRefusals();
});

describe('new calls', () => {
  it.each<[string, Shortage | null, Record<string, number>, string[]]>([
    ['are never refused while there is room', null, { a: 8000 }, []],
    ['are refused at the backends that hold most', short, { a: 3000, b: 1600, c: 500, d: 2 }, ['a', 'b']],
    [
      'are refused at smaller ones too just before the limit',
      { ...short, isCritical: true },
      { a: 3000, c: 500, d: 90 },
      ['a', 'c'],
    ],
    ['are not refused at many small backends at first', { ...short, leastCalls: 10 }, { a: 5, b: 5, c: 5 }, []],
    [
      'are refused at many small backends that together fill the memory',
      { ...short, leastCalls: 4 },
      { a: 5, b: 5, c: 5, d: 1 },
      ['a', 'b', 'c'],
    ],
    [
      'are refused at many small backends just before the limit, also beside a large one',
      { ...short, leastCalls: 10, isCritical: true },
      { a: 3000, b: 5, c: 5, d: 5, e: 1 },
      ['a', 'b', 'c', 'd'],
    ],
    ['are not refused if the backends hold too little to matter', short, { a: 150, b: 20 }, []],
    ['count together for all routes to one Service', short, { a1: 100, a2: 100, a3: 1, b: 99 }, ['a1', 'a2', 'a3']],
    [
      'are refused at several backends that only matter together',
      short,
      { a: 80, b: 80, c: 80, d: 10 },
      ['a', 'b', 'c'],
    ],
  ])('%s', (_, shortage, calls, refused) => {
    pressure.memory = shortage;
    expect(refusedOf(calls)).toEqual(refused);
    expect(takePoolRefusals()).toEqual(refused.map((pool) => ({ pool, resource: 'memory', count: 1 })));
  });

  it.each([
    [443, ['a']],
    [80, []],
  ])('give way to a full port only if they came through it (%d)', (port, refused) => {
    pressure.ports.set(port, { ...short, resource: 'connections' });
    expect(refusedOf({ a: 3000 })).toEqual(refused);
  });

  it.each([
    { isTunnel: false, isCritical: false, refused: [] },
    { isTunnel: true, isCritical: false, refused: ['a'] },
    { isTunnel: false, isCritical: true, refused: ['a'] },
  ])(
    'give way to established calls only as tunnels, or just before the limit: %o',
    ({ isTunnel, isCritical, refused }) => {
      pressure.memory = { ...short, isCritical };
      expect(refusedOf({ a: 3000 }, { areEstablished: true, isTunnel })).toEqual(refused);
    },
  );

  it('go ahead if they must not be shed', () => {
    pressure.memory = short;
    expect(refusedOf({ a: 3000 }, { asking: { ...callbacks, isNeverShed: true } })).toEqual([]);
  });
});
