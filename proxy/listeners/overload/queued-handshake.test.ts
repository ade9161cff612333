import { connect } from 'node:tls';
import { describe, expect, it, vi } from 'vitest';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { startTls } from '#test/support/harness/tls-listener.ts';
import { Backlog } from './backlog.ts';
import { handshakeQueue, HostQueue } from './host-queue.ts';

const certificates = { 'c/a': [testAuthority('servers').server('a.test'), 'a.test'] } as const;

/** A listener in a wave of handshakes. Its turns only end when the test says so. */
async function startInWave(hasHostTls: boolean) {
  const turns: (() => void)[] = [];
  const backlog = new Backlog(true, undefined, (turn) => void turns.push(turn));
  vi.spyOn(backlog, 'hasWaveOfHandshakes', 'get').mockReturnValue(true);
  backlog.admits(performance.now(), Number.POSITIVE_INFINITY);
  const added = vi.spyOn(backlog, 'addHandshake');
  const hostTls = {
    any: () => hasHostTls,
    of: () => undefined,
    patternOf: (host: string) => `pattern of ${host}`,
    streamOf: () => null,
    challengeOf: () => null,
  };
  const harness = await startTls(certificates, {}, { backlog, hostTls, limits: { headerTimeout: 1500 } });
  const waiting = () => added.mock.calls.map(([work]) => work);
  return Object.assign(harness, { port: harness.listener.port, waiting, endTurn: () => turns.shift()?.() });
}

describe.each([false, true])('a handshake in a wave (hosts with TLS settings: %s)', (hasHostTls) => {
  it('waits under the host of its server name, and then completes', async () => {
    await using wave = await startInWave(hasHostTls);
    const answer = askTls({ port: wave.port, servername: 'A.test' });
    await wave.until(() => wave.waiting().length > 0);
    expect(wave.waiting().map(({ handshakeFor }) => handshakeFor)).toEqual(['pattern of a.test']);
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
  await expect.poll(() => wave.waiting()[0]?.isGone).toBe(true);
  wave.endTurn();
  await expect.poll(() => wave.failures.map(([reason]) => reason)).toEqual(['closed']);
  expect([wave.kept.contexts, wave.listener.counters.open]).toEqual([0, 0]);
});

it('counts a refused handshake only as turned away', async () => {
  await using wave = await startInWave(false);
  const answer = askTls({ port: wave.port, servername: 'a.test' });
  await wave.until(() => wave.waiting().length > 0);
  wave.waiting()[0]?.refuse(new HostQueue(handshakeQueue));
  expect((await answer).error).toBe('ECONNRESET');
  expect([wave.listener.counters.turnedAway, wave.failures]).toEqual([1, []]);
});

it('closes a silent connection in a wave at the timeout, without a place in the backlog', async () => {
  await using wave = await startInWave(false);
  await using client = new RawClient(wave.port);
  await expect.poll(() => client.ended, { timeout: 8000 }).toBe(true);
  expect([wave.waiting(), wave.failures]).toEqual([[], [['timeout', 'no complete ClientHello']]]);
}, 10_000);
