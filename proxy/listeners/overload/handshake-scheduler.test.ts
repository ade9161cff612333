import { Socket } from 'node:net';
import { connect } from 'node:tls';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { startTls } from '#test/support/harness/tls-listener.ts';
import { HandshakeScheduler } from './handshake-scheduler.ts';
import { WaitQueue } from './wait-queue.ts';

const certificates = { 'c/a': [testAuthority('servers').server('a.test'), 'a.test'] } as const;

afterEach(() => void vi.restoreAllMocks());

/** A scheduler whose current turn is full. Its turns only end when the test says so. */
function busyScheduler({ mayRefuse = true, isBehind = false, rushed = '' } = {}) {
  const turns: (() => void)[] = [];
  const handshakes = new HandshakeScheduler(
    mayRefuse,
    { isBehind, isInRush: (host) => host === rushed },
    (turn) => void turns.push(turn),
  );
  const [begun, refused]: [string[], string[]] = [[], []];
  const add = (host: string, count: number): Socket[] =>
    Array.from({ length: count }, (_, index) => {
      const [socket, name] = [new Socket(), `${host} ${index}`];
      handshakes.add(socket, {
        readHost: (then) => then(host),
        begin: () => void begun.push(name),
        refuse: () => void refused.push(name),
      });
      return socket;
    });
  add('first', 4);
  begun.length = 0;
  const endTurns = (count: number): void => {
    for (let turn = 0; turn < count; turn++) turns.shift()?.();
  };
  return { handshakes, add, begun, refused, endTurns };
}

describe('waiting handshakes', () => {
  it("all begin, and those of a quiet host pass another host's", () => {
    vi.spyOn(performance, 'now').mockReturnValue(0);
    const { add, begun, refused, endTurns } = busyScheduler();
    add('shop', 500);
    add('quiet', 20);
    endTurns(11);
    expect([begun.length, begun.includes('quiet 19')]).toEqual([40, true]);
    endTurns(500);
    expect([begun.length, refused]).toEqual([520, []]);
  });

  it.each([
    { lost: 5, isBehind: false, next: [5, 6, 7, 8] },
    { lost: 50, isBehind: false, next: [99] },
    { lost: 50, isBehind: true, next: [99, 98, 97, 96] },
  ])('begin with the newest only once many clients have left: %o', ({ lost, isBehind, next }) => {
    vi.spyOn(performance, 'now').mockReturnValue(1000);
    const { add, begun, endTurns } = busyScheduler({ isBehind });
    const sockets = add('shop', 100);
    endTurns(1);
    for (const socket of sockets.slice(0, lost)) socket.emit('close');
    endTurns(1);
    expect(begun).toEqual(next.map((index) => `shop ${index}`));
  });

  it.each([
    ['a wave yields on a slow thread', { turnMs: 200, waiting: 100, rushed: '' }, 2],
    ['a host in a rush yields however long it has waited', { turnMs: 3000, waiting: 100, rushed: 'shop' }, 2],
    ['a wave does not yield after the pause of a CPU quota', { turnMs: 100, waiting: 100, rushed: 'shop' }, 38],
    ['a wave does not yield after half of its time', { turnMs: 3000, waiting: 100, rushed: 'other' }, 38],
    ['a few handshakes never yield', { turnMs: 200, waiting: 4, rushed: 'other' }, 4],
  ])('leave short turns to a quiet host: %s', (_, { turnMs, waiting, rushed }, begunOfShop) => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(0);
    const { add, begun, endTurns } = busyScheduler({ rushed });
    add('shop', waiting);
    add('quiet', 2);
    now.mockReturnValue(turnMs);
    endTurns(2);
    expect(begun).toContain('quiet 1');
    endTurns(9);
    expect(begun.filter((name) => name.startsWith('shop'))).toHaveLength(begunOfShop);
  });

  it('begin with the newest of all in a storm for very many hosts', () => {
    vi.spyOn(performance, 'now').mockReturnValue(1000);
    const { add, begun, endTurns } = busyScheduler();
    const sockets = Array.from({ length: 100 }, (_, index) => add(`shop-${index}`, 1)).flat();
    endTurns(1);
    for (const socket of sockets.slice(0, 50)) socket.emit('close');
    endTurns(2);
    expect(begun).toEqual(['shop-99 0', 'shop-98 0']);
  });

  it('count as an overload only while they wait for longer than a CPU quota explains', () => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(0);
    const { handshakes, add, endTurns } = busyScheduler();
    add('shop', 8);
    const states = [150, 250].map((ms) => {
      now.mockReturnValue(ms);
      endTurns(1);
      return handshakes.isOverloaded;
    });
    endTurns(20);
    expect([...states, handshakes.isOverloaded]).toEqual([false, true, false]);
  });

  it.each([true, false])('are refused after five seconds, if early refusal is on (%s)', (mayRefuse) => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(0);
    const { handshakes, add, refused, endTurns } = busyScheduler({ mayRefuse });
    add('shop', 10);
    const counts = [4999, 5001].map((ms) => {
      now.mockReturnValue(ms);
      endTurns(1);
      return refused.length;
    });
    expect(counts).toEqual([0, mayRefuse ? 6 : 0]);
    expect(handshakes.takeReport()).toEqual({ waitMs: 5001, refused: refused.length });
  });
});

/** A listener in a wave of handshakes. */
async function startInWave(hasHostTls: boolean) {
  const { handshakes, endTurns } = busyScheduler();
  const added = vi.spyOn(WaitQueue.prototype, 'push');
  const hostTls = {
    any: () => hasHostTls,
    of: () => undefined,
    patternOf: vi.fn((host: string) => `pattern of ${host}`),
    streamOf: () => null,
    challengeOf: () => null,
  };
  const harness = await startTls(certificates, {}, { handshakes, hostTls, limits: { headerTimeout: 1500 } });
  const waiting = () => added.mock.calls.map(([work]) => work);
  return Object.assign(harness, { port: harness.listener.port, waiting, hostTls, endTurn: () => endTurns(2) });
}

describe.each([false, true])('a handshake in a wave (hosts with TLS settings: %s)', (hasHostTls) => {
  it('waits under the host of its server name, and then completes', async () => {
    await using wave = await startInWave(hasHostTls);
    const answer = askTls({ port: wave.port, servername: 'A.test' });
    await wave.until(() => wave.waiting().length > 0);
    expect(wave.hostTls.patternOf.mock.calls).toEqual([['a.test']]);
    wave.endTurn();
    expect(await answer).toMatchObject({ names: 'a.test', text: expect.stringContaining('HTTP/1.1 200') });
  });

  it('still tells a client without TLS of its mistake', async () => {
    await using wave = await startInWave(hasHostTls);
    await using client = new RawClient(wave.port);
    client.socket.write('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n');
    await wave.until(() => wave.waiting().length > 0);
    wave.endTurn();
    await wave.until(() => wave.failures.length > 0);
    expect(wave.failures.map(([, detail]) => detail)).toEqual(['ERR_SSL_HTTP_REQUEST']);
  });
});

it('spends no handshake on a client that leaves while it waits, and counts it as closed', async () => {
  await using wave = await startInWave(false);
  const client = connect({ host: '127.0.0.1', port: wave.port, servername: 'a.test' }).on('error', () => {});
  await wave.until(() => wave.waiting().length > 0);
  client.destroy();
  await expect.poll(() => wave.listener.counters.open).toBe(0);
  wave.endTurn();
  await expect.poll(() => wave.failures.map(([reason]) => reason)).toEqual(['closed']);
  expect([wave.kept.contexts, wave.listener.counters.open]).toEqual([0, 0]);
});

it('counts a refused handshake only as turned away', async () => {
  await using wave = await startInWave(false);
  const answer = askTls({ port: wave.port, servername: 'a.test' });
  await wave.until(() => wave.waiting().length > 0);
  wave.waiting()[0]?.refuse();
  expect((await answer).error).toBe('ECONNRESET');
  expect([wave.listener.counters.turnedAway, wave.failures]).toEqual([1, []]);
});

it('closes a silent connection in a wave at the timeout, without a place in a queue', async () => {
  await using wave = await startInWave(false);
  await using client = new RawClient(wave.port);
  await expect.poll(() => client.ended, { timeout: 8000 }).toBe(true);
  expect([wave.waiting(), wave.failures]).toEqual([[], [['timeout', 'no complete ClientHello']]]);
}, 10_000);
