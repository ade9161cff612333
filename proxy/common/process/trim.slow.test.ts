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

it('frees the old generation of an idle thread, but not within the call', async () => {
  const code = `
    const { parentPort, workerData } = require('node:worker_threads');
    const { collectIncrementally, trimHeap } = require(workerData);
    const used = () => require('node:v8').getHeapStatistics().used_heap_size;
    globalThis.burst = Array.from({ length: 1_000_000 }, (_, index) => ({ index }));
    trimHeap();
    setImmediate(() => {
      const before = used();
      globalThis.burst = null;
      collectIncrementally();
      const shareAfterCall = used() / before;
      setInterval(() => used() < before / 2 && parentPort.postMessage(shareAfterCall), 20);
    });`;
  await using worker = new Worker(code, { eval: true, workerData: `${import.meta.dirname}/trim.ts` });
  const [shareAfterCall] = await once(worker, 'message');
  expect(shareAfterCall).toBeGreaterThan(0.9);
});
