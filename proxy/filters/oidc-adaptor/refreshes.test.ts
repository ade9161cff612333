import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { expiryIn } from '#proxy/common/process/expiry.ts';
import { RefreshTable, refreshTableWords } from './refresh-table.ts';
import { type RefreshOutcome, Refreshes } from './refreshes.ts';
import { CookieSeal } from './sealed-cookies.ts';
import type { Session } from './session.ts';

const sessionOf = (accessToken: string): Session => ({ accessToken, idToken: '', userInfo: '', until: 2 ** 50 });
const keep = (session: Session) => ({ session, cookies: [session.accessToken] });
const old = sessionOf('old');
const renewed = keep(sessionOf('new'));

/** Each `thread` has a filter of its own, and only shares the table's memory. */
function startProxy() {
  const words = new Int32Array(new SharedArrayBuffer(refreshTableWords * 4));
  const state = { now: 2 ** 32, calls: 0 };
  const thread = (outcome: RefreshOutcome | Promise<never> = renewed, owner = 'shop') =>
    new Refreshes({
      table: new RefreshTable(words),
      seal: new CookieSeal('secret', owner),
      now: () => state.now,
      keep,
      refresh() {
        state.calls++;
        return Promise.resolve(outcome);
      },
    });
  return { state, thread };
}

describe('the threads of a proxy', () => {
  it.each([
    [renewed, 60_000],
    ['refused', 60_000],
    ['unavailable', 5000],
  ] as const)('share the outcome %j for %i ms', async (outcome, ms) => {
    const { state, thread } = startProxy();
    expect(await Promise.all([1, 2, 3].map(() => thread(outcome).of(old)))).toEqual([outcome, outcome, outcome]);
    state.now += ms - 1;
    expect([await thread().of(old), state.calls]).toEqual([outcome, 1]);
    state.now += 1;
    expect([await thread().of(old), state.calls]).toEqual([renewed, 2]);
  });

  it('share nothing between sessions or filters', async () => {
    const { thread } = startProxy();
    await thread().of(old);
    expect(await thread('refused').of(sessionOf('other'))).toBe('refused');
    expect(await thread('refused', 'other tenant').of(old)).toBe('refused');
  });

  it('take over from a thread that has ended during a refresh', async () => {
    const { state, thread } = startProxy();
    void thread(new Promise<never>(() => {})).of(old);
    const waiting = thread().of(old);
    expect(state.calls).toBe(1);
    state.now += 20_000;
    expect(await waiting).toEqual(renewed);
  });

  it('refresh again once newer results have overwritten one', async () => {
    const { thread } = startProxy();
    await thread().of(old);
    const large = keep(sessionOf(randomBytes(8000).toString('base64')));
    const busy = thread(large);
    for (let user = 0; user < 300; user++) await busy.of(sessionOf(String(user)));
    expect(await thread('refused').of(old)).toBe('refused');
    expect(await thread('refused').of(sessionOf('299'))).toEqual(large);
  });
});

it('drops old results from a full table, and not a refresh that is running', () => {
  const table = new RefreshTable(new Int32Array(new SharedArrayBuffer(refreshTableWords * 4)));
  // The first two bytes of a digest select its bucket.
  const digestOf = (user: number): Buffer => Buffer.alloc(32).fill(user, 2);
  expect(table.claim(digestOf(1), 0, 20_000)).toBe('claimed');
  for (let user = 2; user < 100; user++) table.finish(digestOf(user), 'done', expiryIn(60_000, user));
  expect(table.claim(digestOf(1), 100, 20_000)).toBe('running');
});

it('a table is as full as its entries or its results make it, until they expire', () => {
  const table = new RefreshTable(new Int32Array(new SharedArrayBuffer(refreshTableWords * 4)));
  table.claim(randomBytes(32), 0, 2000);
  table.finish(randomBytes(32), randomBytes(200_000).toString('base64url'), { monotonic: 1000, wall: Infinity });
  expect([0, 1000, 2000].map((now) => table.fill(now))).toEqual([expect.closeTo(0.1), 1 / 4096, 0]);
});
