// A thread is simulated on its own clock. Each turn finishes the requests that the last one began, and reads new ones.

import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { WriteBatch } from '#proxy/protocols/http/write-batch.ts';
import { memoryBudget } from '#proxy/protocols/exchange/memory-budget.ts';
import { fc } from '#test/support/property.ts';
import { Backlog } from './backlog.ts';
import { sliceMs, unroutedHost } from './host-queue.ts';
import type { Work } from './wait-queue.ts';

interface Source {
  readonly host: string;
  /** The share of the thread's capacity that its requests would take. */
  readonly load: number;
  /** All of the cost comes with the response. */
  readonly costMs?: number;
  readonly timeoutMs?: number;
}

class Thread {
  now = 1000;
  /** The CPU time in each 100 ms. */
  quotaMs = 100;
  /** The durations of the requests that were served before their timeout. */
  readonly served = new Map<string, number[]>();
  readonly refused = new Map<string, number>();
  readonly backlog: Backlog;
  private readonly owed = new Map<Source, number>();
  private readonly waiting = new Map<Source, Set<Work>>();
  private readonly responses: (() => void)[] = [];
  private readonly turns: (() => void)[] = [];
  private readAt = this.now;
  private usedMs = 0;

  constructor(mayRefuse = true) {
    this.backlog = new Backlog(
      mayRefuse,
      () => this.now,
      (turn) => void this.turns.push(turn),
    );
  }

  run(ms: number, ...sources: Source[]): this {
    for (const end = this.now + ms; this.now < end;) {
      for (const respond of this.responses.splice(0)) respond();
      this.dropImpatient();
      const passedMs = this.now - this.readAt;
      this.readAt = this.now;
      for (const source of sources) {
        let owed =
          (this.owed.get(source) ?? 0) + (passedMs * source.load * this.quotaMs) / 100 / (source.costMs ?? 0.5);
        for (; owed >= 1; owed--) this.arrive(source);
        this.owed.set(source, owed);
      }
      this.turns.shift()?.();
      this.now += this.turns.length === 0 ? 1 : 0.01;
    }
    return this;
  }

  arrive(source: Source, onEnd = () => {}): void {
    const { host, costMs = 0.5, timeoutMs = Infinity } = source;
    const { backlog, now: since } = this;
    const respond = (): void => {
      this.spend(costMs);
      if (this.now - since <= timeoutMs) this.served.getOrInsertComputed(host, () => []).push(this.now - since);
      onEnd();
    };
    if (backlog.admits(since)) return void this.responses.push(respond);
    const [queue, waiting] = [backlog.queueOf(host), this.waiting.getOrInsertComputed(source, () => new Set<Work>())];
    const begin = (): void => {
      waiting.delete(work);
      this.responses.push(
        respond,
        () => backlog.charge(queue, costMs),
        () => queue.noteCost(costMs),
      );
    };
    const refuse = (): void => {
      waiting.delete(work);
      this.refused.set(host, (this.refused.get(host) ?? 0) + 1);
      this.responses.push(onEnd);
    };
    const work: Work = { since, older: null, newer: null, begin, refuse, abort() {} };
    waiting.add(work);
    backlog.add(queue, work);
  }

  /** Adds clients that each send their next request when they have a response. */
  loop(clients: number, source: Source): this {
    const ask = (): void => this.arrive(source, ask);
    for (let client = 0; client < clients; client++) ask();
    return this;
  }

  forget(): this {
    this.served.clear();
    this.refused.clear();
    return this;
  }

  longestWait(host: string): number {
    return (this.served.get(host) ?? [Infinity]).reduce((a, b) => Math.max(a, b));
  }

  private dropImpatient(): void {
    for (const [{ host, timeoutMs = Infinity }, waiting] of this.waiting) {
      for (const work of waiting) {
        if (this.now - work.since <= timeoutMs) break;
        waiting.delete(work);
        this.backlog.queueOf(host).remove(work);
        this.backlog.queueOf(host).departures++;
      }
    }
  }

  private spend(ms: number): void {
    this.now += ms;
    for (this.usedMs += ms; this.usedMs >= this.quotaMs; this.usedMs -= this.quotaMs) this.now += 100 - this.quotaMs;
  }
}

const shop = (load: number, more: Partial<Source> = {}): Source => ({ host: 'shop', load, ...more });
const rush = shop(3, { timeoutMs: 1000 });

describe('a thread with patient clients', () => {
  it('refuses nothing at half its capacity, whatever its pauses and its quota', async () => {
    const pause = fc.record({ ms: fc.integer({ min: 1, max: 1200 }), runMs: fc.integer({ min: 1, max: 1500 }) });
    await fc.assert(
      fc.property(fc.array(pause, { maxLength: 4 }), fc.constantFrom(10, 20, 100), (pauses, quotaMs) => {
        const [thread, half] = [Object.assign(new Thread(), { quotaMs }), shop(0.5, { costMs: quotaMs / 100 })];
        for (const { ms, runMs } of pauses) {
          thread.now += ms;
          thread.run(runMs, half);
        }
        expect(thread.run(15_000, half).refused).toEqual(new Map());
      }),
      { numRuns: 15 },
    );
  });

  it('serves four seconds of work that arrive within one, although a tenth of the clients leave', () => {
    const thread = new Thread().run(1000, shop(4), shop(0.4, { timeoutMs: 30 })).run(5000);
    expect([thread.refused.size, thread.longestWait('shop') > 2500]).toEqual([0, true]);
  });

  it.each([
    { clients: 8000, costMs: 0.5 },
    { clients: 32, costMs: 40 },
  ])('serves clients that each wait for their response: %o', ({ clients, costMs }) => {
    expect(new Thread().loop(clients, shop(0, { costMs })).run(12_000).refused.size).toBe(0);
  });

  it.each([
    { costMs: 0.02, isBehind: false },
    { costMs: 0.5, isBehind: true },
  ])('only queues and measures all requests of 400 clients if their waits are long: %o', ({ costMs, isBehind }) => {
    expect(new Thread().loop(400, shop(0, { costMs })).run(1500).backlog.isBehind).toBe(isBehind);
  });

  it('refuses only what has waited for five seconds, and reports it once', () => {
    const thread = new Thread().run(7000, shop(3));
    expect(thread.refused.size).toBe(0);
    expect(thread.run(3000, shop(3)).longestWait('shop')).toBeLessThan(5300);
    expect(thread.backlog.takeReport().hosts).toMatchObject([{ host: 'shop', refused: thread.refused.get('shop') }]);
    expect(thread.backlog.takeReport()).toEqual({ waitMs: 0, hosts: [] });
  });

  it('refuses the busiest host early while the budget for clients is short', () => {
    const before = { ...memoryBudget };
    using _ = { [Symbol.dispose]: () => void Object.assign(memoryBudget, before) };
    Object.assign(memoryBudget, { limit: 1e9, connections: 0.8e9 });
    expect([...new Thread().run(2000, shop(3), { host: 'quiet', load: 0.1 }).refused.keys()]).toEqual(['shop']);
  });

  it('serves a cheap host beside one whose responses take all CPU', () => {
    const thread = new Thread().loop(100, { host: 'reports', load: 0, costMs: 5 });
    const cheap = shop(0.3, { costMs: 0.1 });
    thread.run(4000, cheap).forget().run(3000, cheap);
    expect([thread.refused.size, thread.longestWait('shop') < 100]).toEqual([0, true]);
  });

  it("serves a cheap host although another host's downloads make every turn long", () => {
    const [thread, cheap] = [new Thread(), shop(0.25)];
    for (let turn = 0; turn < 50; turn++) {
      for (let part = 0; part < 600; part++, thread.now++) thread.backlog.charge(thread.backlog.queueOf('files'), 1);
      thread.run(0.001, cheap);
    }
    expect(thread.longestWait('shop')).toBeLessThan(2000);
  });

  it('serves a burst that begins in the turn in which all earlier clients leave', () => {
    const [thread, earlier] = [new Thread(), { host: 'shop', load: 0, timeoutMs: Infinity }];
    for (let client = 0; client < 2000; client++) thread.arrive(earlier);
    thread.run(400);
    earlier.timeoutMs = 0;
    expect(thread.run(1000, shop(4)).run(5000).refused.size).toBe(0);
  });

  it('stops refusing them soon after impatient clients have gone', () => {
    const thread = new Thread().run(3000, rush).loop(2000, shop(0)).run(4000).forget();
    expect(thread.run(10_000).refused.size).toBe(0);
  });
});

describe('a thread whose clients give up', () => {
  it.each([
    { quotaMs: 100, timeoutMs: 1000 },
    { quotaMs: 20, timeoutMs: 1000 },
    { quotaMs: 100, timeoutMs: 150 },
  ])('serves its capacity in time, and everything afterwards: %o', ({ quotaMs, timeoutMs }) => {
    const [thread, source] = [Object.assign(new Thread(), { quotaMs }), shop(3, { timeoutMs, costMs: 0.1 })];
    thread.run(3000, source).forget().run(6000, source);
    expect(thread.served.get('shop')?.length).toBeGreaterThan(0.9 * 600 * quotaMs);
    const calm = { ...source, load: 0.5 };
    expect(thread.run(1500, calm).forget().run(2000, calm).refused.size).toBe(0);
  });

  it.each([0.5, 5])('refuses only the host that takes most of its time, whose requests cost %d ms', (costMs) => {
    const sources = [
      { ...rush, costMs },
      { host: 'quiet', load: 0.2, costMs: 2 },
      { host: unroutedHost, load: 0.01 },
    ];
    const thread = new Thread()
      .run(6000, ...sources)
      .forget()
      .run(5000, ...sources);
    expect([...thread.refused.keys()]).toEqual(['shop']);
    expect(Math.max(thread.longestWait('quiet'), thread.longestWait(unroutedHost))).toBeLessThan(200);
  });

  it('shortens its turns under a small quota, so that the five turns of a new connection take well under a second', () => {
    const thread = Object.assign(new Thread(), { quotaMs: 3 }).run(30_000, rush);
    const began = thread.now;
    for (let turn = 0; turn < 5; turn++) thread.run(0.001, rush);
    expect(thread.now - began).toBeLessThan(700);
  });

  it.each([
    { quotaMs: 3, source: shop(3) },
    { quotaMs: 100, source: rush },
  ])('keeps the share of a host whose clients wait, or whose turns are short: %o', ({ quotaMs, source }) => {
    const thread = Object.assign(new Thread(), { quotaMs }).run(30_000, source);
    expect(thread.backlog.queueOf('shop').maxShareMs).toBe(sliceMs / 2);
  });

  it('does not take a queue that its refusals have emptied for one that has caught up', () => {
    const thread = new Thread().run(2500, rush);
    const queue = thread.backlog.queueOf('shop');
    thread.now += 400;
    expect(thread.run(0.001).backlog.queueOf('shop').length).toBe(0);
    expect(queue.prefersNewest(thread.run(100, rush).now)).toBe(true);
  });

  it('remembers a rush over a short gap, but not for long', () => {
    const thread = new Thread().run(2500, rush);
    expect([1000, 2500].map((ms) => thread.run(ms).backlog.isInRush('shop'))).toEqual([true, false]);
  });

  it('does not refuse the patient clients of another busy host', () => {
    const thread = new Thread().loop(2000, { host: 'batch', load: 0 }).run(8000, rush);
    expect([...thread.refused.keys()]).toEqual(['shop']);
  });

  it('refuses nothing if early refusal is off', () => {
    expect(new Thread(false).run(9000, rush, { host: 'batch', load: 3 }).refused.size).toBe(0);
  });

  it('forgets a host that is no longer used', () => {
    const thread = new Thread().run(2000, rush);
    const queue = thread.backlog.queueOf('shop');
    for (let second = 0; second < 8; second++) thread.run(1000).backlog.takeReport();
    expect(thread.backlog.queueOf('shop')).not.toBe(queue);
  });
});

it('sends the writes of queued work in the turn in which the work begins', async () => {
  const [backlog, socket] = [new Backlog(true), new PassThrough()];
  const batch = new WriteBatch(socket as never, { writable() {}, flushed() {} });
  const send = async () => {
    for (let filter = 0; filter < 3; filter++) await Promise.resolve();
    batch.add('GET /');
  };
  backlog.admits(performance.now());
  backlog.add(backlog.queueOf('shop'), {
    since: performance.now(),
    older: null,
    newer: null,
    begin: () => void send(),
    refuse() {},
    abort() {},
  });
  await nextTurn();
  expect(String(socket.read())).toBe('GET /');
});
