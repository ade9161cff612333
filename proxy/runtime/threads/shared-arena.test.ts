import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { describe, expect, it } from 'vitest';
import { CounterLease } from '#proxy/common/process/counter-lease.ts';
import { fc } from '#test/support/property.ts';
import { arenaBlocks, createArena, SharedArena } from './shared-arena.ts';

describe('the shared arena', () => {
  const none = (): void => undefined;

  it('gives the same counters for the same key, in every view of it', () => {
    const buffer = createArena();
    const one = new SharedArena(buffer, none);
    const other = new SharedArena(buffer, none);
    Atomics.add(one.counters('a', 4).words, 2, 5);
    Atomics.add(one.counters('b', 4).words, 2, 7);
    expect([...other.counters('a', 4).words]).toEqual([0, 0, 5, 0]);
    expect([...other.counters('b', 4).words]).toEqual([0, 0, 7, 0]);
    expect([...other.counters('a', 2).words]).toEqual([0, 0]);
  });

  it('gives private counters to a unit that finds no room, and reports that until its lease ends', () => {
    const reported: string[] = [];
    const arena = new SharedArena(createArena(32, 2), (key) => reported.push(key), 0);
    const [first, second] = [new CounterLease('first'), new CounterLease('second')];
    const trouble = () => [arena.unsharedLeases, ...Array.from(arena.states(), ({ unit }) => unit)];
    arena.counters('a', 1, first);
    expect([arena.fill, trouble()]).toEqual([1, [0]]);
    for (const key of ['b', 'c']) expect(arena.counters(key, 8, second).words.buffer).toBeInstanceOf(ArrayBuffer);
    expect([reported, trouble()]).toEqual([['b'], [1, 'second']]);
    expect(arena.counters('permanent', 1).words.buffer).toBeInstanceOf(SharedArrayBuffer);
    second.release();
    expect(trouble()).toEqual([0]);
  });

  it('keeps counters exactly as long as any thread has a lease, and never lets two keys overlap', async () => {
    const buffer = createArena(0, 200);
    const threads = [0, 31, 255, undefined].map((index) => new SharedArena(buffer, none, index));
    const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(3), fc.nat(9)), { minLength: 40, maxLength: 80 });
    await fc.assert(
      fc.property(steps, (all) => {
        const held: { key: number; lease: CounterLease; words: Int32Array | undefined }[] = [];
        for (const [opens, thread, key] of all) {
          if (opens) {
            const lease = new CounterLease('');
            const open = () => threads[thread]?.counters(String(key), 1 + 5 * key, lease).words;
            expect(new Set(open())).toEqual(new Set([held.some((each) => each.key === key) ? ~key : 0]));
            held.push({ key, lease, words: open()?.fill(~key) });
          } else held.splice(key, 1)[0]?.lease.release();
          expect(held.every((each) => each.words?.every((value) => value === ~each.key))).toBe(true);
        }
        for (const { lease } of held) lease.release();
        expect(threads[0]?.fill).toBe(0);
      }),
    );
  });

  it('shares a handle until the last lease of its thread ends, and makes later writes harmless', () => {
    const arena = new SharedArena(createArena(0, 2));
    const [first, second] = [new CounterLease(''), new CounterLease('')];
    const late = arena.counters('old', 1, first);
    const successor = arena.counters('old', 1, second);
    first.release();
    Atomics.add(late.words, 0, 1);
    expect(successor.words[0]).toBe(1);
    second.release();
    const other = arena.counters('new', 1, new CounterLease(''));
    Atomics.sub(late.words, 0, 1);
    expect({ fill: arena.fill, other: other.words[0] }).toEqual({ fill: 1, other: 0 });
  });

  it('opens nothing for a lease that has ended, because nobody would free it', () => {
    const arena = new SharedArena(createArena(0, 2));
    const lease = new CounterLease('');
    lease.release();
    arena.counters('late', 1, lease);
    expect(arena.fill).toBe(0);
  });

  it('frees no entry while another thread has the lock of the directory', async () => {
    const buffer = createArena(0, 2);
    const arena = new SharedArena(buffer);
    const lease = new CounterLease('');
    arena.counters('a', 1, lease);
    const source = `
      const { parentPort, workerData: { buffer, module } } = require('node:worker_threads');
      Promise.all([import(module), import(new URL('../../common/process/thread-lock.ts', module))]).then(
        ([{ SharedArena }, { withLock }]) => withLock(new Int32Array(buffer), 0, () => {
          parentPort.postMessage('locked');
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
          parentPort.postMessage(new SharedArena(buffer).fill);
        }),
      );
    `;
    const module = new URL('./shared-arena.ts', import.meta.url).href;
    await using holder = new Worker(source, { eval: true, workerData: { buffer, module } });
    const messages: unknown[] = [];
    holder.on('message', (message) => messages.push(message) === 1 && lease.release());
    await once(holder, 'exit');
    expect({ underLock: messages[1], afterwards: arena.fill }).toEqual({ underLock: 1, afterwards: 0 });
  });

  it('keeps the counts of a crashed thread for its replacement, which frees those that it does not need', () => {
    const buffer = createArena(0, 4);
    const crashed = new SharedArena(buffer, none, 0);
    for (const key of ['kept', 'deleted']) crashed.counters(key, 1, new CounterLease('')).words.fill(7);
    const replacement = new SharedArena(buffer, none, 0);
    const kept = replacement.counters('kept', 1, new CounterLease(''));
    replacement.dropInherited();
    expect([kept.words[0], replacement.fill]).toEqual([7, 0.5]);
  });

  it('is filled and emptied by several threads at once without losing or duplicating a key', async () => {
    const buffer = createArena();
    const source = `
      import { workerData } from 'node:worker_threads';
      const { SharedArena } = await import(workerData.module);
      const arena = new SharedArena(workerData.buffer, () => { throw new Error('full'); }, workerData.index);
      const { CounterLease } = await import(new URL('../../common/process/counter-lease.ts', workerData.module));
      const lasting = new CounterLease('');
      for (let i = 0; i < 2000; i++) {
        const brief = new CounterLease('');
        const words = arena.counters('brief' + i, 1, brief).words;
        Atomics.add(arena.counters('key' + i, 1, lasting).words, 0, 1);
        Atomics.add(words, 0, 100);
        brief.release();
      }
    `;
    const module = new URL('./shared-arena.ts', import.meta.url).href;
    const url = new URL(`data:text/javascript,${encodeURIComponent(source)}`);
    await Promise.all(
      [0, 1, 2].map(
        (index) =>
          new Promise<void>((resolve, reject) => {
            const worker = new Worker(url, { workerData: { buffer, module, index } });
            worker.once('error', reject);
            worker.once('exit', () => resolve());
          }),
      ),
    );
    const arena = new SharedArena(buffer, none);
    for (let i = 0; i < 2000; i++) expect(arena.counters(`key${i}`, 1).words[0]).toBe(3);
    expect(arena.fill * arenaBlocks).toBe(2 * 2000);
  });
});
