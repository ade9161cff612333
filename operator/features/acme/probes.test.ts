import { createServer } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createServer as createTlsServer } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { acmeProtocol } from '#proxy/common/contract/units/challenge-unit.ts';
import { validationCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { listen } from '#test/support/ports.ts';
import { maxProbesPerSecond, type Probe, probeIntervalMs, Prober, sendProbe } from './probes.ts';

const probeOf = (host: string): Probe => ({ host, type: 'http-01', token: 'token', keyAuthorization: 'answer' });

function proberFor(hosts: string[]) {
  const [clock, asked] = [new FakeClock(), [] as string[]];
  const ask = ({ host }: Probe): Promise<boolean> => {
    asked.push(host);
    return host === 'moved' ? Promise.resolve(true) : Promise.reject(new Error('refused'));
  };
  const prober = new Prober({ clock, ask, onReached: () => {} });
  prober.watch(new Map(hosts.map((host) => [host, probeOf(host)])));
  return { clock, asked, prober };
}

it('remembers a success until the probe is replaced, and stops without hosts', async () => {
  const { clock, asked, prober } = proberFor(['moved', 'other']);
  clock.advance(2 * probeIntervalMs);
  await nextTurn();
  expect(asked).toEqual(['moved', 'other', 'moved', 'other']);
  expect([prober.hasReached('moved'), prober.hasReached('other')]).toEqual([true, false]);
  prober.watch(new Map([['moved', { ...probeOf('moved'), token: 'next' }]]));
  expect(prober.hasReached('moved')).toBe(false);
  prober.watch(new Map());
  expect(clock.pending).toBe(0);
});

it('gives thousands of hosts their turns at a bounded rate', () => {
  const hosts = Array.from({ length: 3000 }, (_, n) => `h${n}`);
  const { clock, asked } = proberFor(hosts);
  clock.advance(probeIntervalMs + (1000 * hosts.length) / maxProbesPerSecond - 1);
  expect(asked).toEqual(hosts);
});

describe.each(['http-01', 'tls-alpn-01'] as const)('a probe of type %s', (type) => {
  async function send(answer: string, policy = allowAll): Promise<boolean> {
    const { certificate: cert, key } = validationCertificate('localhost', answer, Date.now());
    await using server =
      type === 'http-01'
        ? createServer((_, response) => response.end(answer))
        : createTlsServer({ cert, key, ALPNProtocols: [acmeProtocol] }, (socket) => socket.destroy());
    const probe = { ...probeOf(`localhost:${await listen(server)}`), type };
    return await sendProbe(new Outbound(policy), probe, AbortSignal.timeout(30_000));
  }

  it('only accepts its own answer', async () => {
    expect([await send('answer'), await send('token')]).toEqual([true, false]);
  });

  it('obeys the connect policy', async () => {
    await expect(send('answer', { ...allowAll, allows: () => false })).rejects.toThrow(/127\.0\.0\.1|::1|localhost/);
  });
});
