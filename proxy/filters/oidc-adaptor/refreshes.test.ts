import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { RefreshLeases } from '#operator/fleet/replicas/refresh-leases.ts';
import { type RefreshCall, type RefreshReply, withoutLeader } from '#proxy/common/contract/reports/login-refreshes.ts';
import { privateCounters } from '#proxy/common/process/counter-lease.ts';
import { DataThread } from '#proxy/pipeline/data-thread.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { FleetRefreshes } from './fleet-refreshes.ts';
import { expiryIn } from '#proxy/common/process/expiry.ts';
import { RefreshTable, refreshTableWords } from './refresh-table.ts';
import { type RefreshOutcome, Refreshes } from './refreshes.ts';
import { CookieSeal } from './sealed-cookies.ts';
import { type Session, unpackSession } from './session.ts';

const sessionOf = (accessToken: string): Session => ({ accessToken, idToken: '', userInfo: '', until: 2 ** 50 });
const keep = (session: Session) => ({ session, cookies: [session.accessToken] });
const old = sessionOf('old');
const renewed = keep(sessionOf('new'));

type Leader = (call: RefreshCall) => RefreshReply | null;

/** Each `thread` has a filter of its own, and only shares the table's memory. Its calls reach `leader` at once. */
function startProxy(leader: Leader = withoutLeader, clock = new FakeClock(), state = { calls: 0 }) {
  const words = new Int32Array(new SharedArrayBuffer(refreshTableWords * 4));
  const thread = (outcome: RefreshOutcome | Promise<RefreshOutcome> = renewed, owner = 'shop') => {
    const sendToMain = (_: string, call: unknown): void => {
      const reply = leader(call as RefreshCall);
      if (reply !== null) data.answers['refreshReply']?.(reply as never);
    };
    const time = { now: () => clock.now(), timer: (ms: number, run: () => void) => clock.timer(ms, run) };
    const data = new DataThread({
      index: 0,
      count: 1,
      ...time,
      shared: (_, slots) => privateCounters(slots),
      warn() {},
      report() {},
      sendToMain,
    });
    const refreshes = new Refreshes({
      table: new RefreshTable(words),
      fleet: new FleetRefreshes(data),
      namespace: 'default',
      seal: new CookieSeal('secret', owner),
      ...time,
      keep,
      forwardsTokens: true,
      refresh() {
        state.calls++;
        return Promise.resolve(outcome);
      },
    });
    return { of: (session: Session) => refreshes.of(session, 'tokens').outcome };
  };
  return { state, clock, thread };
}

function startFleet() {
  const [clock, state] = [new FakeClock(), { calls: 0 }];
  const leases = new RefreshLeases(clock);
  const seen: RefreshCall[] = [];
  const leader: Leader = (call) => (seen.push(call), leases.take(call));
  /** Lets time pass in small steps, so that the waiting proxies can poll. */
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 100) {
      await setImmediate();
      clock.advance(100);
    }
    await setImmediate();
  };
  return { state, seen, leader, pass, proxy: (through = leader) => startProxy(through, clock, state).thread };
}

describe('the proxies of a fleet', () => {
  it('refresh once, however slow the provider is, and show the leader no token', async () => {
    const { state, seen, pass, proxy } = startFleet();
    const provider = Promise.withResolvers<RefreshOutcome>();
    const outcomes = [proxy()(provider.promise).of(old), proxy()('refused').of(old), proxy()('refused').of(old)];
    await pass(4000);
    const secret = keep(sessionOf('a-new-access-token'));
    provider.resolve(secret);
    await pass(300);
    expect({ outcomes: await Promise.all(outcomes), calls: state.calls }).toEqual({
      outcomes: [secret, secret, secret],
      calls: 1,
    });
    const { digest, record } = seen.find((call) => call.action === 'finish') ?? expect.unreachable();
    const purpose = `refresh ${Buffer.from(digest, 'base64url').toString('hex')}`;
    const opened = new CookieSeal('secret', 'shop').open(purpose, record) ?? expect.unreachable();
    expect(unpackSession(opened)).toMatchObject(secret.session);
    expect(new CookieSeal('another secret', 'shop').open(purpose, record)).toBeNull();
    expect(new CookieSeal('secret', 'shop').open('packed session', record)).toBeNull();
  });

  it('take over within two seconds from a proxy that was killed during its refresh', async () => {
    const { state, leader, pass, proxy } = startFleet();
    let isKilled = false;
    void proxy((call) => (isKilled ? null : leader(call)))(new Promise(() => {})).of(old);
    const waiting = proxy()().of(old);
    await pass(1000);
    isKilled = true;
    expect(state.calls).toBe(1);
    await pass(2000);
    expect({ calls: state.calls, outcome: await waiting }).toEqual({ calls: 2, outcome: renewed });
  });

  it('refresh by themselves if the leader is silent for 500 ms', async () => {
    const { state, pass, proxy } = startFleet();
    const outcome = proxy(() => null)().of(old);
    await pass(400);
    expect(state.calls).toBe(0);
    await pass(100);
    expect({ calls: state.calls, outcome: await outcome }).toEqual({ calls: 1, outcome: renewed });
  });

  it.each([
    ['keep waiting for another proxy through a silence of a second', 1000, 1],
    ['stop waiting for another proxy after a silence of three seconds', 3000, 2],
  ])('%s', async (_, silenceMs, calls) => {
    const { state, leader, pass, proxy } = startFleet();
    const provider = Promise.withResolvers<RefreshOutcome>();
    let isSilent = false;
    void proxy()(provider.promise).of(old);
    const waiting = proxy((call) => (isSilent ? null : leader(call)))().of(old);
    await pass(300);
    isSilent = true;
    provider.resolve(renewed);
    await pass(silenceMs);
    isSilent = false;
    await pass(1000);
    expect({ calls: state.calls, outcome: await waiting }).toEqual({ calls, outcome: renewed });
  });

  it('do not share a refusal that a proxy got without the lease', async () => {
    const { leader, proxy } = startFleet();
    await proxy()().of(old);
    expect(await proxy((call) => withoutLeader(call) ?? leader(call))('refused').of(old)).toBe('refused');
    expect(await proxy()('refused').of(old)).toEqual(renewed);
  });

  it('ignore a record that is not sealed for this session', async () => {
    const { seen, proxy } = startFleet();
    await proxy()(keep(sessionOf('of another user'))).of(sessionOf('other'));
    const [record = ''] = seen.flatMap((call) => (call.action === 'finish' ? call.record : []));
    const confused: Leader = (call) =>
      call.action === 'claim' ? { state: 'finished', id: call.id, record, ms: 1000 } : null;
    expect(await proxy(confused)().of(old)).toEqual(renewed);
  });
});

describe('the threads of a proxy', () => {
  it.each([
    [renewed, 60_000],
    ['refused', 60_000],
    ['unavailable', 5000],
  ] as const)('share the outcome %j for %i ms', async (outcome, ms) => {
    const { state, clock, thread } = startProxy();
    expect(await Promise.all([1, 2, 3].map(() => thread(outcome).of(old)))).toEqual([outcome, outcome, outcome]);
    clock.advance(ms - 1);
    expect([await thread().of(old), state.calls]).toEqual([outcome, 1]);
    clock.advance(1);
    expect([await thread().of(old), state.calls]).toEqual([renewed, 2]);
  });

  it('share nothing between sessions or filters', async () => {
    const { thread } = startProxy();
    await thread().of(old);
    expect(await thread('refused').of(sessionOf('other'))).toBe('refused');
    expect(await thread('refused', 'other tenant').of(old)).toBe('refused');
  });

  it('take over from a thread that has ended during a refresh', async () => {
    const { state, clock, thread } = startProxy();
    void thread(new Promise<never>(() => {})).of(old);
    const waiting = thread().of(old);
    await setImmediate();
    expect(state.calls).toBe(1);
    clock.advance(20_000);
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
