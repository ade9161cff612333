import { describe, expect, it } from 'vitest';
import { logBugsTo } from '#proxy/common/process/contain.ts';
import { ApiError, SilentError } from '../client/client.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { type Attempt, nothing, WriteQueue } from './write-queue.ts';

/** A queue whose requests the test answers. */
class World {
  readonly clock = new FakeClock();
  mayWrite = true;
  /** The attempt to return for a key. Default: a request. */
  readonly attempts = new Map<string, Attempt>();
  readonly open: { readonly key: string; readonly answer: PromiseWithResolvers<void> }[] = [];
  readonly begun: string[] = [];
  readonly reported: string[] = [];
  readonly queue = new WriteQueue({
    mayWrite: () => this.mayWrite,
    attempt: (key) => this.attempts.get(key) ?? { kind: 'write', run: () => this.request(key) },
    failed: (key) => void this.reported.push(key),
    givesWay: (key) => key.startsWith('Event/'),
    clock: this.clock,
    random: () => 1,
  });

  async mark(...keys: readonly string[]): Promise<void> {
    for (const key of keys) this.queue.mark(key);
    await turns();
  }

  async answer(error?: Error): Promise<void> {
    const request = this.open.shift();
    if (error === undefined) request?.answer.resolve();
    else request?.answer.reject(error);
    await turns();
  }

  async pass(ms: number): Promise<void> {
    this.clock.advance(ms);
    await turns();
  }

  private request(key: string): Promise<void> {
    this.begun.push(key);
    const answer = Promise.withResolvers<void>();
    this.open.push({ key, answer });
    return answer.promise;
  }
}

async function turns(): Promise<void> {
  for (let i = 0; i < 10; i++) await Promise.resolve();
}

const conflict = new ApiError(409, { reason: 'Conflict' });
const busy = (retryAfterMs = 0): ApiError => new ApiError(429, {}, retryAfterMs);

describe('a queue of writes', () => {
  it('has at most four requests in flight, and starts the next when one completes', async () => {
    const world = new World();
    await world.mark('a', 'b', 'c', 'd', 'e', 'f');
    expect(world.begun).toEqual(['a', 'b', 'c', 'd']);
    await world.answer();
    expect(world.begun).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect([world.queue.inFlight, world.queue.size]).toEqual([4, 5]);
  });

  it('writes a key once if it is marked many times before its turn, and again if it is marked during the write', async () => {
    const world = new World();
    await world.mark('a', 'a', 'a');
    expect(world.begun).toEqual(['a']);
    await world.mark('a', 'a');
    await world.answer();
    expect(world.begun).toEqual(['a', 'a']);
    await world.answer();
    expect([world.begun.length, world.queue.size]).toEqual([2, 0]);
  });

  it('drops a key with nothing to write, and rechecks a key that asked for a delay', async () => {
    const world = new World();
    world.attempts.set('a', nothing).set('b', { kind: 'later', ms: 500 });
    await world.mark('a', 'b');
    expect([world.begun, world.queue.size]).toEqual([[], 1]);
    world.attempts.clear();
    await world.pass(499);
    expect(world.begun).toEqual([]);
    await world.pass(1);
    expect(world.begun).toEqual(['b']);
  });

  it('waits for a newer object after a conflict, and backs off until it arrives', async () => {
    const world = new World();
    await world.mark('a');
    await world.answer(conflict);
    await world.mark('a');
    expect(world.begun).toEqual(['a']);
    world.queue.retry('a');
    await turns();
    expect(world.begun).toEqual(['a', 'a']);
    await world.answer(conflict);
    await world.pass(399);
    expect(world.begun).toHaveLength(2);
    await world.pass(1);
    expect(world.begun).toHaveLength(3);
    expect([world.queue.counts.conflicts, world.reported]).toEqual([2, []]);
  });

  it('checks later whether an object that was not found is deleted, and backs off on refused writes', async () => {
    const world = new World();
    await world.mark('gone', 'refused', 'fine');
    await world.answer(new ApiError(404, {}));
    await world.answer(new ApiError(422, {}));
    await world.answer();
    expect(world.queue.size).toBe(2);
    world.attempts.set('gone', nothing);
    await world.pass(3_199);
    expect(world.begun).toHaveLength(3);
    await world.pass(1);
    expect(world.begun.at(-1)).toBe('refused');
    await world.answer(new ApiError(422, {}));
    await world.pass(6_399);
    expect(world.begun).toHaveLength(4);
    expect([world.queue.counts.refused, world.reported]).toEqual([2, ['refused']]);
  });

  it('pauses all writes for a while if there is no connection', async () => {
    const world = new World();
    await world.mark('a', 'b', 'c', 'd', 'e');
    await world.answer(new Error('connect ECONNREFUSED'));
    for (let i = 0; i < 3; i++) await world.answer();
    await world.mark('f');
    await world.pass(199);
    expect(world.begun).toHaveLength(4);
    await world.pass(1);
    expect(world.begun.slice(4)).toEqual(['e', 'a', 'f']);
    expect([world.queue.counts.failed, world.reported]).toEqual([1, ['a']]);
  });

  it.each<readonly [string, Error, number]>([
    ['429', busy(), 200],
    ['429 that says for how long', busy(7_000), 7_000],
    ['503', new ApiError(503, {}), 200],
    ['no answer in time', new SilentError(30_000), 200],
  ])('delays only writes of the same kind and namespace after %s', async (_, error, ms) => {
    const world = new World();
    await world.mark('Ingress/a/1');
    await world.answer(error);
    await world.mark('Ingress/a/2', 'Ingress/b/1', 'Pipeline/a/1');
    expect(world.begun.slice(1)).toEqual(['Pipeline/a/1', 'Ingress/b/1']);
    for (let i = 0; i < 2; i++) await world.answer();
    await world.pass(ms - 1);
    expect(world.begun).toHaveLength(3);
    await world.pass(1);
    expect(world.begun.slice(3).toSorted()).toEqual(['Ingress/a/1', 'Ingress/a/2']);
    expect([world.queue.counts.failed, world.reported]).toEqual([1, ['Ingress/a/1']]);
  });

  it('backs off on a write that always fails, and handles the rest of its namespace as usual', async () => {
    const world = new World();
    await world.mark('Filter/a/bad');
    let bad = 0;
    for (let second = 0; second < 60; second++) {
      await world.mark(`Filter/a/${second}`);
      for (; world.open.length > 0; await world.pass(0)) {
        const failing = world.open[0]?.key === 'Filter/a/bad';
        if (failing) bad++;
        await world.answer(failing ? new ApiError(500, {}) : undefined);
      }
      await world.pass(1_000);
    }
    expect(bad).toBeLessThan(10);
    expect(new Set(world.begun).size).toBeGreaterThan(58);
  });

  it('sends more important writes first, and reserves room for them if the others get no response', async () => {
    const world = new World();
    await world.mark('Event/a/1', 'Event/b/1', 'Event/c/1', 'Event/d/1', 'Ingress/a/1', 'Ingress/a/2');
    expect(world.begun).toEqual(['Ingress/a/1', 'Event/b/1', 'Event/c/1', 'Ingress/a/2']);
    await world.answer();
    await world.mark('Ingress/a/3');
    expect(world.begun.slice(4)).toEqual(['Ingress/a/3']);
  });

  it('lets namespaces take turns, and gives all slots to a namespace that is alone', async () => {
    const world = new World();
    await world.mark(...Array.from({ length: 700 }, (_, n) => `Pipeline/large/${n}`));
    world.attempts.set('Ingress/small/unchanged', nothing);
    await world.mark('Event/small/1', 'Ingress/small/unchanged', 'Ingress/small/web');
    for (let i = 0; i < 5; i++) await world.answer();
    expect(world.begun.slice(4)).toEqual([
      'Pipeline/large/4',
      'Ingress/small/web',
      'Pipeline/large/5',
      'Event/small/1',
      'Pipeline/large/6',
    ]);
    while (world.begun.length < 702) {
      expect(world.queue.inFlight).toBe(4);
      await world.answer();
    }
  });

  it('writes the Event of a namespace that always has statuses due, after five seconds', async () => {
    const world = new World();
    await world.mark('Event/a/1', 'Event/a/2', ...Array.from({ length: 8 }, (_, n) => `Pipeline/a/${n}`));
    const startedAt: Record<string, number> = {};
    for (let second = 1; second <= 12; second++) {
      await world.pass(1_000);
      await world.mark(`Pipeline/a/new-${second}`);
      await world.answer();
      startedAt[world.begun.at(-1) ?? ''] = second;
    }
    expect(startedAt).toMatchObject({ 'Event/a/1': 5, 'Event/a/2': 10 });
  });

  it('leaves room for other kinds while one kind fails, which may take half a minute each time', async () => {
    const world = new World();
    await world.mark(...Array.from({ length: 40 }, (_, n) => `HTTPServer/n${n}/a`));
    for (let i = 0; i < 4; i++) await world.answer(new SilentError(30_000));
    expect(world.queue.inFlight).toBe(2);
    await world.mark('Pipeline/n1/a', 'Filter/n1/a');
    expect(world.begun.slice(-2)).toEqual(['Pipeline/n1/a', 'Filter/n1/a']);
    for (let second = 0; second < 60; second++) {
      while (world.open.length > 0) await world.answer();
      await world.pass(1_000);
    }
    expect(new Set(world.begun).size).toBe(42);
  });

  it('sends only an occasional request for a kind that it may not write', async () => {
    const world = new World();
    const forbidden = new ApiError(403, { reason: 'Forbidden' });
    await world.mark(...Array.from({ length: 100 }, (_, i) => `Ingress/a/${i}`));
    for (let i = 0; i < 4; i++) await world.answer(forbidden);
    await world.mark('Pipeline/a/p', 'Ingress/a/0');
    expect(world.begun.slice(4)).toEqual(['Pipeline/a/p']);
    await world.answer();
    await world.pass(3_200);
    expect(world.begun).toHaveLength(7);
    for (let i = 0; i < 2; i++) await world.answer(forbidden);
    await world.pass(6_399);
    expect([world.begun.length, world.reported]).toEqual([7, ['Ingress/a/0']]);
    await world.pass(1);
    while (world.open.length > 0) await world.answer();
    expect(new Set(world.begun).size).toBe(101);
    expect(world.queue.size).toBe(0);
  });

  it('does not mistake a deleted and recreated object for one without a status', async () => {
    const world = new World();
    for (let round = 0; round < 4; round++) {
      await world.mark('Filter/a/0');
      await world.pass(60_000);
      await world.answer(new ApiError(404, {}));
    }
    expect([world.reported, world.queue.counts.missing]).toEqual([[], 0]);
  });

  it('reports once that a kind has no status to write, and retries occasionally', async () => {
    const world = new World();
    await world.mark(...Array.from({ length: 100 }, (_, i) => `Filter/a/${i}`));
    for (let round = 0; round < 3; round++) {
      while (world.open.length > 0) await world.answer(new ApiError(404, {}));
      await world.pass(60_000);
    }
    expect([world.reported, world.queue.counts.missing]).toEqual([['Filter/a/0'], 4]);
    const before = world.begun.length;
    while (world.open.length > 0) await world.answer(new ApiError(404, {}));
    await world.pass(30_000);
    expect([world.begun.length - before, world.reported.length]).toEqual([2, 1]);
    while (world.open.length > 0) await world.answer();
    await world.pass(60_000);
    while (world.open.length > 0) await world.answer();
    expect(world.queue.size).toBe(0);
  });

  it('holds back a kind in the namespace that refuses it, and everywhere once eight namespaces do', async () => {
    const world = new World();
    const forbidden = new ApiError(403, { reason: 'Forbidden' });
    await world.mark('Event/n0/a');
    await world.answer(forbidden);
    await world.mark('Event/n0/b', 'Event/fine/a');
    expect(world.begun).toEqual(['Event/n0/a', 'Event/fine/a']);
    await world.answer();
    for (let n = 1; n < 8; n++) {
      await world.mark(`Event/n${n}/a`);
      await world.answer(forbidden);
    }
    const before = world.begun.length;
    await world.mark('Event/other/a', 'Event/fine/b', 'Ingress/fine/b');
    expect(world.begun.slice(before)).toEqual(['Ingress/fine/b']);
    expect(world.reported).toEqual(['Event/n0/a']);
  });

  it('starves no namespace when many refuse writes: each gets its turn, and healthy ones stay unaffected', async () => {
    const world = new World();
    const places = Array.from({ length: 100 }, (_, n) => (n % 20 === 19 ? `fine${n}` : `bad${n}`));
    const answerAll = async (): Promise<void> => {
      while (world.open.length > 0) {
        const bad = world.open[0]?.key.includes('bad') === true;
        await world.answer(bad ? new ApiError(403, { reason: 'Forbidden' }) : undefined);
      }
    };
    await world.mark(...places.flatMap((place) => [1, 2, 3, 4, 5].map((n) => `Ingress/${place}/${n}`)));
    for (let second = 0; second < 60; second++) {
      await world.pass(1_000);
      await answerAll();
    }
    const written = new Set(world.begun.filter((key) => key.includes('fine')));
    expect(written.size).toBe(25);
    const before = world.begun.length;
    await world.mark('Ingress/fine99/new');
    expect(world.begun.slice(before)).toEqual(['Ingress/fine99/new']);
    // Each refusing namespace has two requests in flight together, about three times a minute.
    expect(before).toBeLessThan(100 * 2 * 5);
  });

  it('forgets refusing namespaces that have nothing left to write', async () => {
    const world = new World();
    const forbidden = new ApiError(403, { reason: 'Forbidden' });
    for (let n = 0; n < 20; n++) {
      await world.mark(`Ingress/n${n}/a`);
      world.attempts.set(`Ingress/n${n}/a`, nothing);
      if (world.open.length > 0) await world.answer(forbidden);
      await world.pass(1_000);
    }
    await world.pass(600_000);
    await world.mark('Ingress/other/a');
    await world.answer(forbidden);
    // It is reported again, and is the only namespace on hold.
    expect(world.reported).toEqual(['Ingress/n0/a', 'Ingress/other/a']);
    await world.mark('Ingress/fine/a');
    expect(world.begun.at(-1)).toBe('Ingress/fine/a');
  });

  it('retries unanswered writes at once when the API server recovers', async () => {
    const world = new World();
    await world.mark('Ingress/a/1');
    for (let i = 0; i < 8; i++) {
      await world.answer(new ApiError(503, {}));
      if (i < 7) await world.pass(30_000);
    }
    await world.mark('Ingress/a/2');
    const before = world.begun.length;
    world.queue.resume();
    await turns();
    expect(world.begun.slice(before).toSorted()).toEqual(['Ingress/a/1', 'Ingress/a/2']);
  });

  it('backs off while the API server stays down, and sends at most four requests when it recovers', async () => {
    const world = new World();
    await world.mark(...Array.from({ length: 100 }, (_, i) => `k${i}`));
    for (let i = 0; i < 4; i++) await world.answer(new Error('ECONNREFUSED'));
    const waits: number[] = [];
    for (let round = 0; round < 3; round++) {
      const from = world.clock.now();
      const before = world.begun.length;
      while (world.begun.length === before) await world.pass(100);
      waits.push(world.clock.now() - from);
      while (world.open.length > 0) await world.answer(new Error('ECONNREFUSED'));
    }
    expect(waits[0]).toBeGreaterThanOrEqual(1_600);
    expect(waits[2]).toBeGreaterThan(waits[0] ?? 0);
    await world.pass(30_000);
    expect(world.queue.inFlight).toBe(4);
    expect(world.reported).toHaveLength(1);
  });

  it('starts nothing while it may not write, not even writes that are already due', async () => {
    const world = new World();
    await world.mark('a', 'b', 'c', 'd', 'e');
    world.mayWrite = false;
    await world.answer();
    await world.mark('f');
    await world.pass(60_000);
    expect(world.begun).toHaveLength(4);
    world.mayWrite = true;
    world.queue.pump();
    expect(world.begun.slice(4)).toEqual(['e']);
    await world.answer();
    expect(world.begun.slice(4)).toEqual(['e', 'f']);
  });

  it('drops waiting writes when it is cleared, and does not repeat those in flight', async () => {
    const world = new World();
    await world.mark('a', 'b', 'c', 'd', 'e');
    await world.mark('a');
    world.queue.clear();
    for (let i = 0; i < 4; i++) await world.answer();
    expect([world.begun.length, world.queue.size]).toEqual([4, 0]);
  });

  it('does nothing after it is disposed, whatever responses arrive', async () => {
    const world = new World();
    await world.mark('a', 'b');
    world.queue[Symbol.dispose]();
    await world.answer(busy());
    await world.answer();
    await world.mark('c');
    await world.pass(60_000);
    expect([world.begun, world.clock.pending]).toEqual([['a', 'b'], 0]);
  });
});

it('writes the other objects if a bug throws while one write is prepared', async () => {
  const logged: unknown[] = [];
  using _bugs = logBugsTo({ error: ({ object }) => void logged.push(object) });
  const world = new World();
  world.attempts.get = (key) => {
    if (key === 'Pipeline/a/odd') throw new TypeError('a planted bug');
    return undefined;
  };
  await world.mark('Pipeline/a/odd', 'Pipeline/a/other');
  expect([logged, world.begun]).toEqual([['Pipeline/a/odd'], ['Pipeline/a/other']]);
});
