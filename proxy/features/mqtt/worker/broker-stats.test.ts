import { expect, it } from 'vitest';
import type { BrokerCounters } from '../broker-types.ts';
import { DEFAULT_STORE_LIMITS as limits, type StoreStats } from '../store/store.ts';
import { BrokerReader } from './broker-stats.ts';

it('shows drops for a minute, and a store fault while it lasts', () => {
  const counters = { received: [0, 0, 0], sent: [0, 0, 0], dropped: {}, refusedConnects: {} } as BrokerCounters;
  const store = { figures: () => ({}) as StoreStats, fault: undefined as string | undefined };
  const storeDrops = { queueFull: 0, expired: 0 };
  let now = 0;
  const reader = new BrokerReader(new Map([['a/b', { broker: { counters }, store, storeDrops, limits }]]), () => now);
  const troubles = () => [...reader.states()].filter(({ degraded }) => degraded).map(({ reason }) => reason);
  expect(troubles()).toEqual([]);
  storeDrops.queueFull = 2;
  for (now of [1_000, 60_000]) expect(troubles()).toEqual(['2 queueFull since it started']);
  now = 62_000;
  store.fault = 'no connection';
  expect(troubles()).toEqual(['no connection']);
});
