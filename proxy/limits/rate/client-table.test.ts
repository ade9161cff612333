import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { ClientTable, clientTableWords, maxClientLimiters } from './client-table.ts';

/** Pauses in the middle of an insertion, as a CPU limit can make any thread do. */
const pausingThread = `
  const { parentPort, workerData: { module, table } } = require('node:worker_threads');
  const reset = (state, at) => {
    parentPort.postMessage(at);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  };
  import(module).then(({ ClientTable }) => new ClientTable({ holdMs: 1000, reset }, 'limit', { table }).find('ada', 0));
`;

it('gives a client one slot, however long another thread takes to insert that client', async () => {
  const table = { words: new Int32Array(new SharedArrayBuffer(clientTableWords * 4)) };
  const events: string[] = [];
  const memory = { table, crowd: { words: new Int32Array(2) }, onCrowd: () => events.push('crowded') };
  const clients = new ClientTable({ holdMs: 1000, reset: () => events.push('reset') }, 'limit', memory);
  const workerData = { module: new URL('client-table.ts', import.meta.url).href, table };
  await using thread = new Worker(pausingThread, { eval: true, workerData });
  const [at] = (await once(thread, 'message')) as [number];
  clients.find('ada', 0);
  expect([clients.at, events]).toEqual([at, []]);
});

it('leaves room for the clients of every other limit if one limit is flooded', () => {
  const words = new Int32Array(clientTableWords);
  // A fixed secret, so that the limits get the same sets in every run.
  words.fill(1, 0, 4);
  const crowdedOf = (limit: string, count: number): number => {
    let crowded = 0;
    const memory = { table: { words }, crowd: { words: new Int32Array(2) }, onCrowd: () => crowded++ };
    const clients = new ClientTable({ holdMs: 60_000, reset: () => {} }, limit, memory);
    for (let client = 0; client < count; client++) clients.find(String(client), 0);
    return crowded;
  };
  expect(crowdedOf('flooded', 280_000)).toBeGreaterThan(280_000 - maxClientLimiters / 4 - 1);
  const others = Array.from({ length: 20 }, (_, limit) => crowdedOf(`other ${limit}`, 100));
  expect(Math.max(...others)).toBeLessThanOrEqual(1);
});
