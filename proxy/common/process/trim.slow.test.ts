import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';

it('trims the heaps of several threads at the same time', async () => {
  const code = `
    const { trimHeap } = require(require('node:worker_threads').workerData);
    for (let i = 0; i < 15; i++) trimHeap();`;
  const options = { eval: true, workerData: `${import.meta.dirname}/trim.ts` };
  const exits = await Promise.all(Array.from({ length: 4 }, () => once(new Worker(code, options), 'exit')));
  expect(exits.flat()).toEqual([0, 0, 0, 0]);
});
