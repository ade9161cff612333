// A thread is simulated on its own clock: each turn reads what has arrived, and beginning a request takes its whole cost.

import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { WriteBatch } from '#proxy/protocols/http/write-batch.ts';
import { fc } from '#test/support/property.ts';
import { Backlog } from './backlog.ts';
import { handshakeMs, handshakeQueue, requestMs, unroutedQueue } from './host-queue.ts';

interface Source {
  readonly host: string;
  /** For handshakes, the host that they are for. */
  readonly listener?: string;
  /** The share of the thread's capacity that its requests would take. */
  load: number;
  readonly costMs?: number;
  readonly timeoutMs?: number;
}

class Thread {
  now = 1000;
  /** The CPU time in each 100 ms. */
  quotaMs = 100;
  readonly served = new Map<string, number[]>();
  readonly refused = new Map<string, number>();
  readonly backlog: Backlog;
  private readonly owed = new Map<Source, number>();
  private endTurn: (() => void) | null = null;
  private readAt = this.now;
  private usedMs = 0;

  constructor(mayRefuse = true) {
    this.backlog = new Backlog(
      mayRefuse,
      () => this.now,
      (turn) => (this.endTurn = turn),
    );
  }

  run(ms: number, ...sources: Source[]): this {
    for (const end = this.now + ms; this.now < end;) {
      const passedMs = this.now - this.readAt;
      this.readAt = this.now;
      for (const source of sources) {
        let owed =
          (this.owed.get(source) ?? 0) + (passedMs * source.load * this.quotaMs) / 100 / (source.costMs ?? 0.1);
        for (; owed >= 1; owed--) this.arrive(source);
        this.owed.set(source, owed);
      }
      this.finishTurn();
    }
    return this;
  }

  finishTurn(): void {
    const { endTurn } = this;
    this.endTurn = null;
    endTurn?.();
    if (this.endTurn === null) this.now += 1;
    else this.spend(0.01);
  }

  arrive({ host, listener, costMs = 0.1, timeoutMs = Infinity }: Omit<Source, 'load'>, onEnd = () => {}): void {
    this.spend(0.002);
    const since = this.now;
    const begin = () => {
      this.spend(costMs);
      getOrInsert(this.served, listener ?? host, () => []).push(this.now - since);
      onEnd();
    };
    const refuse = () => void this.refused.set(listener ?? host, (this.refused.get(listener ?? host) ?? 0) + 1);
    if (this.backlog.admits(since, host === handshakeQueue ? handshakeMs : requestMs)) return begin();
    const isGone = () => this.now - since > timeoutMs;
    const work = {
      since,
      begin,
      refuse,
      abort() {},
      get isGone() {
        return isGone();
      },
    };
    if (host === handshakeQueue) this.backlog.addHandshake(Object.assign(work, { handshakeFor: listener ?? '' }));
    else this.backlog.add(host, work, listener);
  }

  forget(): this {
    this.served.clear();
    this.refused.clear();
    return this;
  }

  longestWait(host: string): number {
    return (this.served.get(host) ?? [Infinity]).reduce((a, b) => Math.max(a, b));
  }

  private spend(ms: number): void {
    this.now += ms;
    this.usedMs += ms;
    if (this.usedMs < this.quotaMs) return;
    this.usedMs -= this.quotaMs;
    this.now += 100 - this.quotaMs;
  }
}

const shop = (load: number, more: Partial<Source> = {}): Source => ({ host: 'shop', load, ...more });
/** A thread that has had enough requests to count as compiled. */
const warm = (thread = new Thread()): Thread => thread.run(5500, shop(0.4)).forget();

describe('a thread below its capacity', () => {
  it('refuses nothing, whatever its pauses and its quota', async () => {
    const pause = fc.record({ ms: fc.integer({ min: 1, max: 3000 }), runMs: fc.integer({ min: 1, max: 1500 }) });
    await fc.assert(
      fc.property(fc.array(pause, { maxLength: 4 }), fc.constantFrom(10, 20, 100), (pauses, quotaMs) => {
        const [thread, half] = [Object.assign(warm(), { quotaMs }), shop(0.5, { costMs: quotaMs / 100 })];
        for (const { ms, runMs } of pauses) {
          thread.now += ms;
          thread.run(runMs, half);
        }
        expect(thread.run(15_000, half).refused).toEqual(new Map());
      }),
      { numRuns: 15 },
    );
  });

  it('refuses nothing while its code is not compiled yet', () => {
    const thread = new Thread().run(2500, shop(1.5, { costMs: 0.3 })).run(5000, shop(0.5));
    expect(thread.refused).toEqual(new Map());
  });

  it('does not take the load of its first seconds for a rush', () => {
    const thread = new Thread().run(5000, shop(1.25, { costMs: 0.25 })).run(8000, shop(0.5));
    expect(thread.refused).toEqual(new Map());
  });

  it('refuses nothing while it is slower for some seconds', () => {
    const thread = warm()
      .run(2000, shop(1.6, { costMs: 0.4 }))
      .run(8000, shop(0.4));
    expect(thread.refused).toEqual(new Map());
  });

  it('does not take the return of its load after a quiet second for a rush', () => {
    const thread = warm().run(2000, shop(0.8)).run(1800, shop(0.1));
    expect(thread.run(2000, shop(1.6, { costMs: 0.4 })).run(8000, shop(0.4)).refused).toEqual(new Map());
  });

  it('serves a burst that takes seconds to work off', () => {
    const thread = warm();
    for (let count = 0; count < 30_000; count++) thread.arrive(shop(0));
    expect([thread.run(5000).served.get('shop')?.length, thread.refused.size]).toEqual([30_000, 0]);
  });

  it.each([
    { clients: 3000, costMs: 0.1 },
    { clients: 32, costMs: 40 },
  ])('serves clients that keep it busy, because each waits for its response: %o', ({ clients, costMs }) => {
    const thread = warm();
    let ready = clients;
    for (const end = thread.now + 10_000; thread.now < end; thread.finishTurn()) {
      for (let count = ready; count > 0; count--, ready--) thread.arrive(shop(0, { costMs }), () => ready++);
    }
    expect(thread.refused.size).toBe(0);
  });
});

describe('a thread in a rush', () => {
  it.each([
    { quotaMs: 100, timeoutMs: 1000 },
    { quotaMs: 20, timeoutMs: 1000 },
    { quotaMs: 100, timeoutMs: 400 },
  ])('serves its capacity in time, and everything afterwards: %o', ({ quotaMs, timeoutMs }) => {
    const [thread, source] = [Object.assign(warm(), { quotaMs }), shop(3, { timeoutMs })];
    thread.run(2500, shop(0.4)).run(1500, source).forget().run(2000, source);
    expect(thread.served.get('shop')?.length).toBeGreaterThan(0.9 * 200 * quotaMs);
    expect(thread.longestWait('shop')).toBeLessThan(400);
    source.load = 0.5;
    expect(thread.run(500, source).forget().run(2000, source).refused.size).toBe(0);
  });

  it.each([0.1, 5])('refuses only the host that takes most of its time, whose requests cost %d ms', (costMs) => {
    // With expensive requests, the quiet host sends most.
    const thread = warm().run(8000, shop(3, { costMs }), { host: 'quiet', load: 0.2 });
    expect([...thread.refused.keys()]).toEqual(['shop']);
    expect(thread.longestWait('quiet')).toBeLessThan(200);
  });

  it('tells the servers for any host apart by their listeners', () => {
    const thread = warm().run(
      3000,
      { host: '*', listener: 'shop', load: 3 },
      { host: '*', listener: 'blog', load: 0.1 },
    );
    expect([...thread.refused.keys()]).toEqual(['shop']);
    expect(thread.backlog.takeReport().refused.map(([host]) => host)).toEqual(['*']);
  });

  it('does not refuse a quiet host whose turn a pause has cut off', () => {
    const thread = warm().run(2000, shop(3));
    thread.arrive({ host: 'shop' });
    thread.backlog.add('paused', {
      since: thread.now,
      isGone: false,
      begin: () => void (thread.now += 90),
      refuse() {},
      abort() {},
    });
    thread.arrive({ host: 'quiet' });
    thread.now += 250;
    expect(thread.run(500, shop(3)).served.get('quiet')).toHaveLength(1);
  });

  it('does not refuse a quiet host whose few requests are expensive', () => {
    const thread = Object.assign(warm(), { quotaMs: 20 });
    const sources = [shop(3, { timeoutMs: 1000 }), { host: 'quiet', load: 0.2, costMs: 4 }];
    for (let second = 0; second < 10; second++) thread.run(1000, ...sources).now += 300;
    expect([...thread.refused.keys()]).toEqual(['shop']);
  });

  it('notices the rush although its turns are long and uneven', () => {
    const [thread, source] = [warm(), shop(3, { timeoutMs: 1000 })];
    for (let turn = 0; turn < 8; turn++) {
      thread.now += turn % 2 === 0 ? 400 : 0;
      thread.run(1, source);
    }
    expect(thread.refused.has('shop')).toBe(true);
  });

  it('spreads the first refusals over several turns, and forgets none', () => {
    const thread = warm();
    while (!thread.backlog.isRefusing) thread.run(1, shop(5));
    const inFirstTurn = thread.run(1).refused.get('shop');
    const all = thread.run(1000).refused.get('shop') ?? 0;
    expect(all).toBeGreaterThan(10_000);
    expect(inFirstTurn).toBeLessThan(all / 10);
    expect(thread.forget().run(1000).refused.size).toBe(0);
  });

  it('refuses requests without a route before all others', () => {
    const sources = [shop(3), { host: unroutedQueue, load: 0.01 }];
    const thread = warm()
      .run(1500, ...sources)
      .forget()
      .run(1000, ...sources);
    expect([thread.served.has(unroutedQueue), thread.refused.has(unroutedQueue)]).toEqual([false, true]);
  });

  it('finishes some handshakes of a storm, and keeps serving its clients', () => {
    const sources = [shop(0.2), { host: handshakeQueue, load: 3, costMs: 2.5 }];
    const thread = warm()
      .run(8000, ...sources)
      .forget()
      .run(2000, ...sources);
    expect([...thread.refused.keys()]).toEqual([handshakeQueue]);
    expect(thread.served.get(handshakeQueue)?.length).toBeGreaterThan(0.7 * 800);
    expect(thread.longestWait(handshakeQueue)).toBeLessThan(300);
  });

  it('begins the newest handshakes of a storm before it counts as overloaded', () => {
    const storm = { host: handshakeQueue, load: 3, costMs: 2.5 };
    const thread = warm().run(1000, storm).forget().run(1000, storm);
    expect([thread.refused.size, thread.longestWait(handshakeQueue) < 100]).toEqual([0, true]);
  });

  it.each([0, 3])(
    'serves the handshakes of a quiet host in the storm of another, beside requests at load %d',
    (load) => {
      const handshakes = { host: handshakeQueue, costMs: 2.5, timeoutMs: 1000 };
      const sources = [shop(load), { ...handshakes, listener: 'shop', load: 3 }];
      const thread = warm().run(3000, ...sources);
      for (let count = 0; count < 20; count++) {
        thread.arrive({ ...handshakes, listener: 'quiet' });
        thread.run(100, ...sources);
      }
      expect(thread.served.get('quiet')).toHaveLength(20);
      expect(thread.longestWait('quiet')).toBeLessThan(100);
      expect(thread.run(4000).backlog.hasWaveOfHandshakes).toBe(false);
    },
  );

  it.each([
    { lost: 1, begun: 3, isWave: false },
    { lost: 8, begun: 1, isWave: true },
  ])('begins one handshake in a turn once many waiting clients have left: %o', ({ lost, begun, isWave }) => {
    const thread = warm();
    thread.backlog.admits(thread.now, 1000);
    for (let count = 0; count < lost; count++) thread.arrive({ host: handshakeQueue, timeoutMs: -1 });
    thread.finishTurn();
    thread.backlog.admits(thread.now, 1000);
    for (let count = 0; count < 3; count++) thread.arrive({ host: handshakeQueue, costMs: 2.5 });
    thread.finishTurn();
    expect([thread.served.get(handshakeQueue)?.length, thread.backlog.hasWaveOfHandshakes]).toEqual([begun, isWave]);
  });

  it('finishes all handshakes of clients that reconnect together during a rush', () => {
    const thread = warm().run(2000, shop(3));
    for (let count = 0; count < 200; count++) thread.arrive({ host: handshakeQueue, costMs: 2.5 });
    expect(thread.run(3000, shop(3)).served.get(handshakeQueue)).toHaveLength(200);
  });

  it('begins handshakes in every turn of a rush, however short its slices are', () => {
    const thread = warm().run(2000, shop(3));
    const slowTurn = (): void => void (thread.run(1, shop(0.2)).now += 200);
    for (let turn = 0; turn < 20; turn++) slowTurn();
    for (let count = 0; count < 10; count++) thread.arrive({ host: handshakeQueue, costMs: 2.5 });
    for (let turn = 0; turn < 5; turn++) slowTurn();
    expect(thread.served.get(handshakeQueue)).toHaveLength(10);
  });

  it('stops refusing the small bursts of an expensive host when the rush has ended', () => {
    const expensive = shop(3, { costMs: 40, timeoutMs: 1000 });
    const thread = warm().run(12_000, expensive);
    expect(thread.refused.has('shop')).toBe(true);
    thread.run(400).forget();
    for (let burst = 0; burst < 10; burst++) {
      for (let count = 0; count < 4; count++) thread.arrive(expensive);
      thread.run(600);
    }
    expect(thread.refused).toEqual(new Map());
  });

  it('does not delay a quiet host because of its expensive request of some seconds ago', () => {
    const thread = warm().run(6000, shop(2), { host: 'quiet', load: 0.25, costMs: 40 });
    thread.run(2500, shop(2)).forget().arrive({ host: 'quiet' });
    expect(thread.run(1, shop(2)).served.get('quiet')).toHaveLength(1);
  });

  it('reports each refusal once, by host', () => {
    const thread = warm().run(2000, shop(3));
    expect(thread.backlog.takeReport().refused).toEqual([...thread.refused]);
    expect(thread.backlog.takeReport()).toEqual({ waitMs: 0, refused: [] });
  });

  it('lets everything wait if early refusal is off', () => {
    const thread = warm(new Thread(false)).run(3000, shop(3));
    expect([thread.refused.size, thread.longestWait('shop') > 1000]).toEqual([0, true]);
  });
});

it('keeps the turns of an overloaded thread short although most of the cost of a request comes after its beginning', () => {
  // Under a quota, a response takes 4 ms of wall time in the turn after its request has begun.
  let [now, begun] = [1000, 0];
  const turns: (() => void)[] = [];
  const backlog = new Backlog(
    true,
    () => now,
    (turn) => void turns.push(turn),
  );
  const lengths: number[] = [];
  while (now < 30_000) {
    const turnMs = 20 + 4 * begun;
    lengths.push(turnMs);
    [now, begun] = [now + turnMs, 0];
    for (let arrived = 0; arrived < turnMs; arrived++) {
      const work = {
        since: now,
        isGone: false,
        begin: () => {
          begun++;
        },
        refuse() {},
        abort() {},
      };
      if (backlog.admits(now, requestMs)) work.begin();
      else backlog.add('shop', work);
    }
    turns.shift()?.();
  }
  expect(Math.max(...lengths.slice(-20))).toBeLessThan(200);
  expect(Math.min(...lengths.slice(-20))).toBeGreaterThan(90);
});

it('sends the writes of queued work in the turn in which the work begins', async () => {
  const [backlog, socket] = [new Backlog(true), new PassThrough()];
  const batch = new WriteBatch(socket as never, { writable() {}, flushed() {} });
  const send = async () => {
    for (let filter = 0; filter < 3; filter++) await Promise.resolve();
    batch.add('GET /');
  };
  expect(backlog.admits(performance.now(), 1000)).toBe(false);
  backlog.add('shop', { since: performance.now(), isGone: false, begin: () => void send(), refuse() {}, abort() {} });
  await nextTurn();
  expect(String(socket.read())).toBe('GET /');
});
