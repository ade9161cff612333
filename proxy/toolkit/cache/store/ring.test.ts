import { hash } from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { fc } from '#test/support/property.ts';
import { startLockingWorker } from '#proxy/common/process/thread-lock.ts';
import { CacheManager } from './manager.ts';
import { controlWord, createCacheMemory } from './memory.ts';
import { Ring } from './ring.ts';

const size = 128 * 1024;

function put(ring: Ring, key: string, body: string): boolean {
  return ring.write(sha256(key), 1, { text: key, body: Buffer.from(body) }) !== null;
}

function use(ring: Ring, key: string): string | null {
  const handle = ring.find(sha256(key));
  if (handle === null) return null;
  ring.touch(handle);
  return ring.read(handle, 'all')?.body.toString() ?? null;
}

it('returns the last value of a key or nothing, and stays within its size', async () => {
  const operation = fc.tuple(fc.nat(20), fc.nat(30), fc.nat(8000));
  await fc.assert(
    fc.property(fc.array(operation, { minLength: 200, maxLength: 300 }), (operations) => {
      const ring = new Ring(createCacheMemory(size));
      const model = new Map<string, string>();
      for (const [index, [kind, number, length]] of operations.entries()) {
        const key = String(number);
        if (kind === 0) ring.resize(2 + (number % 15));
        if (kind > 10) {
          const body = ''.padEnd(length, `${index},`);
          model.set(key, body);
          put(ring, key, body);
        }
        expect(kind > 10 ? [model.get(key)] : [model.get(key), null]).toContain(use(ring, key));
      }
      let bytes = 0;
      ring.forEach((_, __, length) => (bytes += length));
      expect(bytes).toBeLessThanOrEqual((size / 16) * ring.active);
    }),
    { numRuns: 30 },
  );
});

it('keeps a popular record while others pass through', () => {
  const ring = new Ring(createCacheMemory(size));
  put(ring, 'popular', 'page');
  for (let i = 0; i < 1000; i++) {
    put(ring, String(i), 'x'.repeat(1000));
    if (i % 20 === 0) use(ring, 'popular');
  }
  expect([use(ring, 'popular'), use(ring, '0')]).toEqual(['page', null]);
  expect(ring.evicted).toBeGreaterThan(850);
});

it('is readable while another thread holds the lock, and writable once that is released', () => {
  const manager = new CacheManager(size);
  const ring = new Ring(manager.memory);
  put(ring, 'a', 'kept');
  // No real thread has this number. A worker of an earlier test file has ended, so a lock in its name would count as free.
  manager.memory.control[controlWord.lock] = 2 ** 30;
  expect([use(ring, 'a'), put(ring, 'b', '')]).toEqual(['kept', false]);
  manager.memory.control[controlWord.lock] = 0;
  expect(put(ring, 'b', '')).toBe(true);
});

it('shrinks under memory pressure, releases the buffers, and grows again', () => {
  const manager = new CacheManager(size);
  const before = [...manager.memory.segments];
  const outdated = new Ring({ ...manager.memory, segments: before });
  put(outdated, 'a', '');
  expect([0.8, 0.9, 0.9, 0.9, 0.9].map((used) => manager.adapt(() => used))).toEqual([false, true, true, true, false]);
  expect(manager.capacity).toBe(size / 8);
  expect(manager.memory.segments.filter((segment) => before.includes(segment))).toHaveLength(2);
  for (let i = 0; i < 20; i++) manager.adapt(() => 0.5);
  expect(manager.capacity).toBe(size);
  expect(['b', 'c', 'd'].map((key) => put(outdated, key, 'x'.repeat(8000)))).toEqual([true, true, false]);
});

it(
  'never returns a torn record while another thread writes, or after that thread was killed',
  { timeout: 60_000 },
  async () => {
    const manager = new CacheManager(size);
    const writer = `
    const { parentPort, workerData } = require('node:worker_threads');
    const { hash } = require('node:crypto');
    const ring = new (require(workerData.file).Ring)(workerData.memory);
    for (let i = 0; ; i++) {
      const body = Buffer.alloc(1000 + (i % 7000), i);
      ring.write(hash('sha256', String(i % 40), 'buffer'), 1, { text: hash('md5', body), body });
      if (i === 100) parentPort.postMessage('writing');
    }`;
    const workerData = { file: `${import.meta.dirname}/ring.ts`, memory: manager.memory };
    await using worker = startLockingWorker(() => new Worker(writer, { eval: true, workerData }));
    await once(worker, 'message');
    const ring = new Ring(manager.memory);
    const counts = { read: 0, torn: 0 };
    const readAll = (): void =>
      ring.forEach((handle) => {
        const content = ring.read(handle, 'all');
        if (content !== null) counts[hash('md5', content.body) === content.text ? 'read' : 'torn']++;
      });
    while (counts.read + counts.torn < 10_000) readAll();
    await worker.terminate();
    readAll();
    expect([counts.torn, put(ring, 'a', '')]).toEqual([0, true]);
  },
);
