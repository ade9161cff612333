// Isolated: the boundary's destinations and counters belong to the whole process.

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { describe, expect, it } from 'vitest';
import { contain, containEach, logBugsTo } from './contain.ts';

const owner = { work: 'object', object: 'a' } as const;

function bug(): never {
  throw new TypeError('a bug');
}

describe('the fault boundary', () => {
  it('returns the fallback after an exception or a rejection, and logs the place once', async () => {
    const lines: unknown[] = [];
    using _bugs = logBugsTo({ error: (fields) => void lines.push(fields) });
    expect(
      contain(
        owner,
        (): string => bug(),
        () => 'closed',
      ),
    ).toBe('closed');
    expect(
      await contain<string>(
        owner,
        async () => bug(),
        () => 'closed',
      ),
    ).toBe('closed');
    expect(lines).toMatchObject([
      { object: 'a', err: 'TypeError: a bug', stack: expect.arrayContaining([expect.stringMatching(/^bug /)]) },
    ]);
  });

  it('loses only the item of a batch that throws', () => {
    using _bugs = logBugsTo({ error() {} });
    const done = new Set<number>();
    containEach(
      [1, 2, 3],
      () => owner,
      (some) => some.forEach((item) => done.add(item === 2 ? bug() : item)),
    );
    expect([...done]).toEqual([1, 3]);
  });

  it.each([
    ['passes exceptions on where no log is set', '', 'bug()', 'a bug'],
    ['keeps the thread otherwise', 'logBugsTo({ error() {} })', 'withLock(words, 0, () => {}); bug()', 'survived'],
    [
      'ends the thread after an exception in withLock()',
      'logBugsTo({ error() {} })',
      'withLock(words, 0, bug)',
      'a bug',
    ],
    [
      'ends the thread after an exception that skips unlock()',
      'logBugsTo({ error() {} })',
      'lock(words, 0); bug()',
      'a bug',
    ],
  ])('%s', async (_, setup, work, outcome) => {
    const code = `
      import { contain, logBugsTo } from '${import.meta.resolve('./contain.ts')}';
      import { lock, withLock } from '${import.meta.resolve('./thread-lock.ts')}';
      const words = new Int32Array(new SharedArrayBuffer(4));
      const bug = () => { throw new TypeError('a bug'); };
      ${setup};
      contain({ work: 'request' }, () => { ${work}; });
      setImmediate(() => { throw new Error('survived'); });`;
    const [error] = await once(new Worker(new URL(`data:text/javascript,${encodeURIComponent(code)}`)), 'error');
    expect(error.message).toBe(outcome);
  });
});
