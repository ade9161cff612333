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
    Atomics.add(one.counters('a', 4), 2, 5);
    Atomics.add(one.counters('b', 4), 2, 7);
    expect([...other.counters('a', 4)]).toEqual([0, 0, 5, 0]);
    expect([...other.counters('b', 4)]).toEqual([0, 0, 7, 0]);
    expect([...other.counters('a', 2)]).toEqual([0, 0]);
  });

  it('gives private counters to a unit that finds no room, and reports that until its lease ends', () => {
    const reported: string[] = [];
    const arena = new SharedArena(createArena(32, 2), (key) => reported.push(key), 0);
    const [first, second] = [new CounterLease('first'), new CounterLease('second')];
    const trouble = () => [arena.unsharedLeases, ...Array.from(arena.states(), ({ unit }) => unit)];
    arena.counters('a', 1, first);
    expect([arena.fill, trouble()]).toEqual([1, [0]]);
    for (const key of ['b', 'c']) expect(arena.counters(key, 8, second).buffer).toBeInstanceOf(ArrayBuffer);
    expect([reported, trouble()]).toEqual([['b'], [1, 'second']]);
    expect(arena.counters('permanent', 1).buffer).toBeInstanceOf(SharedArrayBuffer);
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
            const open = () => threads[thread]?.counters(String(key), 1 + 5 * key, lease);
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

  it('keeps the counts of a crashed thread for its replacement, which frees those that it does not need', () => {
    const buffer = createArena(0, 4);
    const crashed = new SharedArena(buffer, none, 0);
    for (const key of ['kept', 'deleted']) crashed.counters(key, 1, new CounterLease('')).fill(7);
    const replacement = new SharedArena(buffer, none, 0);
    const kept = replacement.counters('kept', 1, new CounterLease(''));
    replacement.dropInherited();
    expect([kept[0], replacement.fill]).toEqual([7, 0.5]);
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
        const words = arena.counters('brief' + i, 1, brief);
        Atomics.add(arena.counters('key' + i, 1, lasting), 0, 1);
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
    for (let i = 0; i < 2000; i++) expect(arena.counters(`key${i}`, 1)[0]).toBe(3);
    expect(arena.fill * arenaBlocks).toBe(2 * 2000);
  });
});
