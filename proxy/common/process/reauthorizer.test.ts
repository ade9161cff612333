import { describe, expect, it } from 'vitest';
import { allowLoggedError, watchedLog } from '#test/support/logged-errors.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { logBugsTo } from './contain.ts';
import { maxUnspread, Reauthorizer, type Revocation, spreadMs } from './reauthorizer.ts';

interface Client {
  refusal: Revocation['ends'] | 'bug' | null;
  judged: number;
  ended: Revocation['ends'][];
}

function start(count: number, { costMs = 0 } = {}) {
  const clock = new FakeClock();
  const clients = Array.from({ length: count }, (): Client => ({ refusal: null, judged: 0, ended: [] }));
  const open = new Set(clients);
  const lines: object[] = [];
  /** The time that each turn of the event loop has spent on judging. */
  const turns: number[] = [];
  let spentMs = 0;
  const reauthorizer = new Reauthorizer<Client>({
    open,
    drainMs: 30_000,
    log: { info: (fields) => lines.push(fields) },
    clock: {
      now: () => clock.now() + spentMs,
      timer: (ms, run) =>
        clock.timer(ms, () => {
          const before = spentMs;
          run();
          turns.push(spentMs - before);
        }),
    },
    judge(client) {
      client.judged++;
      spentMs += costMs;
      if (client.refusal === 'bug') throw new TypeError('planted');
      return client.refusal && { reason: `because ${client.refusal}`, ends: client.refusal };
    },
    end: (client, { ends }) => client.ended.push(ends),
  });
  const refuse = (some: Client[], refusal: Client['refusal'], delayMs = 0): void => {
    for (const client of some) client.refusal = refusal;
    reauthorizer.rightsChanged(delayMs);
  };
  const ended = (): number => clients.filter((client) => client.ended.length > 0).length;
  return { clock, clients, open, lines, turns, refuse, ended };
}

describe('a reauthorizer', () => {
  it('ends only refused connections, each once, with one log line for a reason', () => {
    const { clock, clients, lines, refuse } = start(3);
    for (let change = 0; change < 2; change++) {
      refuse(clients.slice(1), 'atOnce');
      clock.advance(0);
    }
    expect(clients.map(({ ended }) => ended)).toEqual([[], ['atOnce'], ['atOnce']]);
    expect(lines).toEqual([{ reason: 'because atOnce', connections: 2 }]);
    expect(clock.pending).toBe(0);
  });

  it('gives each connection its whole drain, also while the drain of another one runs', () => {
    const { clock, clients, refuse, ended } = start(3);
    refuse(clients.slice(0, 1), 'afterDrain');
    clock.advance(10_000);
    refuse(clients.slice(1, 2), 'afterDrain');
    const endedAfter = (ms: number): number => (clock.advance(ms), ended());
    expect({
      at29: endedAfter(19_000),
      at31: endedAfter(2000),
      at39: endedAfter(8000),
      at41: endedAfter(2000),
    }).toEqual({ at29: 0, at31: 1, at39: 1, at41: 2 });
  });

  it('keeps a connection whose right comes back, and begins a new drain if the right goes again', () => {
    const { clock, clients, refuse, ended } = start(1);
    refuse(clients, 'afterDrain');
    clock.advance(20_000);
    refuse(clients, null);
    clock.advance(5000);
    refuse(clients, 'afterDrain');
    clock.advance(29_000);
    expect(ended()).toBe(0);
    clock.advance(2000);
    expect(ended()).toBe(1);
  });

  it('ends a few clients that must log in again at once, and spreads many over a minute', () => {
    const few = start(maxUnspread);
    few.refuse(few.clients, 'spread');
    few.clock.advance(0);
    expect(few.clients.flatMap(({ ended }) => ended)).toEqual(Array(maxUnspread).fill('atOnce'));

    const { clock, clients, refuse, ended } = start(1000);
    refuse(clients, 'spread');
    clock.advance(spreadMs / 4);
    // A further change must neither restart nor shorten the minute.
    refuse(clients, 'spread');
    clock.advance(spreadMs / 4);
    expect(ended()).toBeGreaterThan(490);
    expect(ended()).toBeLessThan(510);
    clock.advance(spreadMs / 2 + 250);
    expect(clients.flatMap((client) => client.ended)).toEqual(Array(1000).fill('spread'));
  });

  it('does not let a client wait for its turn once it is refused outright', () => {
    const { clock, clients, refuse } = start(1000);
    refuse(clients, 'spread');
    clock.advance(1000);
    refuse(clients.slice(-1), 'atOnce');
    clock.advance(0);
    expect(clients.at(-1)?.ended).toEqual(['atOnce']);
  });

  it('judges 10,000 connections in short turns, and misses no change that comes meanwhile', () => {
    const { clock, clients, turns, refuse, ended } = start(10_000, { costMs: 0.25 });
    refuse([], null);
    clock.timer(0, () => refuse(clients.slice(0, 1), 'atOnce'));
    clock.advance(0);
    expect(Math.max(...turns)).toBeLessThan(10);
    expect(ended()).toBe(1);
  });

  it('judges all changes within the delay together, and costs nothing without connections', () => {
    const { clock, clients, open, refuse } = start(1);
    for (let change = 0; change < 500; change++) {
      refuse([], null, 1000);
      clock.advance(10);
    }
    expect(clients[0]?.judged).toBe(5);
    open.clear();
    refuse([], null, 1000);
    expect(clock.pending).toBe(0);
  });

  it('forgets a connection that closes during its drain', () => {
    const { clock, clients, open, refuse, ended } = start(1);
    refuse(clients, 'afterDrain');
    clock.advance(1000);
    open.clear();
    clock.advance(60_000);
    expect({ ended: ended(), timers: clock.pending }).toEqual({ ended: 0, timers: 0 });
  });

  it('ends only the connection for which it hits a bug', () => {
    allowLoggedError(/unexpected error on a connection/);
    using _bugs = logBugsTo(watchedLog());
    const { clock, clients, refuse } = start(2);
    refuse(clients.slice(0, 1), 'bug');
    clock.advance(0);
    expect(clients).toMatchObject([{ ended: ['atOnce'] }, { judged: 1, ended: [] }]);
  });
});
