import { describe, expect, it } from 'vitest';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { clientHello, firstRecord } from '#test/support/clients/client-hello.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { revocationList, revokedClient, revokingCa } from '#test/support/fixtures/revoked.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { pair, startTls } from '#test/support/harness/tls-listener.ts';

const authority = testAuthority('servers');
const a = authority.server('a.test');
const b = authority.server('*.b.test');
const both = { 'c/a': [a, 'a.test'], 'c/b': [b, 'x.b.test'] } as const;
const clientsA = testAuthority('clients A');
const clientsB = testAuthority('clients B');

describe('an unknown server name', () => {
  it.each([
    ['none', null, 'handshake'],
    ['one of 300 bytes', 'a'.repeat(300), 'alert 50'],
    ['one with a zero byte in it', 'a.test\0.b.test', 'alert 50'],
    ['an empty one', '', 'alert 50'],
    ['one of bytes that are no ASCII', '\xff\xfe\x80.test', 'handshake'],
    ['an address', '[2001:db8::1]', 'handshake'],
    ['one of spaces', '   ', 'handshake'],
  ])('gets an alert or the default certificate if the name in the ClientHello is %s', async (_, name, record) => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' }, { limits: { headerTimeout: 1000 } });
    const client = new RawClient(harness.listener.port).send(clientHello(name));
    await client.until(({ received }) => received.length >= 7);
    expect(firstRecord(client.received)).toBe(record);
    await client[Symbol.asyncDispose]();
    await harness.until(() => harness.connections[0] === 0);
    expect(harness.exchanges).toEqual([]);
  });
});

describe('failed handshakes', () => {
  it.each([
    ['timeout', '', { headerTimeout: 50 }],
    ['not-tls', 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n', {}],
    ['not-tls', 'SSH-2.0-OpenSSH_9.9\r\n', {}],
  ] as const)('are counted as %s after %j', async (reason, text, limits) => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' }, { limits });
    const client = new RawClient(harness.listener.port).send(text);
    await client.untilEnd();
    await client[Symbol.asyncDispose]();
    await harness.until(() => harness.failures.length > 0);
    expect(harness.failures.map(([each]) => each)).toEqual([reason]);
  });

  it.each([
    ['version', { maxVersion: 'TLSv1.2' }, { minVersion: 'TLSv1.3' }],
    ['parameters', { ecdhCurve: 'secp384r1' }, {}],
    ['alpn', { ALPNProtocols: ['ftp'] }, {}],
    ['distrusted', { ca: clientsA.ca }, {}],
  ] as const)('are counted as %s for a client with %j', async (reason, client, content) => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a', ...content });
    const offers = 'ALPNProtocols' in client ? { ...client, ALPNProtocols: [...client.ALPNProtocols] } : client;
    expect((await askTls({ port: harness.listener.port, servername: 'a.test', ...offers })).error).not.toBe('');
    // A client that distrusts our certificate only signals that after the handshake has finished on our side.
    if (reason !== 'distrusted') expect(harness.failures.map(([each]) => each)).toEqual([reason]);
    expect(harness.exchanges).toEqual([]);
  });

  it('are counted as policy for every client while OpenSSL rejects the policy', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a', curves: ['none'] });
    await askTls({ port: harness.listener.port });
    expect(harness.failures).toEqual([['policy', '']]);
  });

  it('are limited in number: a new handshake evicts the oldest', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' }, { maxHandshakes: 2 });
    const idle: RawClient[] = [];
    for (let i = 0; i < 3; i++) {
      idle.push(new RawClient(harness.listener.port));
      await harness.until(() => harness.listener.counters.accepted === idle.length);
    }
    await harness.until(() => harness.failures.length === 1);
    expect(harness.failures).toEqual([['crowded', '']]);
    expect(await idle[0]?.untilEnd()).toBe('');
    expect((await askTls({ port: harness.listener.port })).text).toContain('HTTP/1.1 200');
    for (const client of idle) await client[Symbol.asyncDispose]();
  });
});

describe('ten thousand certificates', () => {
  it('are prepared on first use, up to a limit, and swapping one does not affect the others', async () => {
    const names = Array.from({ length: 10_000 }, (_, i) => `h${i}.test`);
    const many: Record<string, [KeyedCertificate, ...string[]]> = { 'c/b': [b, 'x.b.test'] };
    for (const name of names) many[`c/${name}`] = [a, name];
    await using harness = await startTls(many, { defaultCertificate: 'c/h0.test' });
    const { port } = harness.listener;
    expect(harness.kept.contexts).toBe(0);
    for (const servername of ['h1.test', 'h9999.test', 'h1.test', 'x.b.test']) await askTls({ port, servername });
    // The three requested certificates and the default certificate.
    expect(harness.kept.contexts).toBe(4);
    harness.put('c/h9999.test', b, 'h9999.test');
    expect((await askTls({ port, servername: 'h9999.test' })).names).toBe('*.b.test');
    expect((await askTls({ port, servername: 'h1.test' })).names).toBe('a.test');
    expect(harness.kept.contexts).toBe(4);
    await harness.listener.close();
  });
});

describe('a client whose certificate is refused', () => {
  const required = { defaultCertificate: 'c/a', clientAuth: 'required', ca: clientsA.ca } as const;
  const revoking = { ...required, ca: revokingCa, crl: revocationList };
  const suites = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

  it.each([
    ['none', {}, required, 'CERTIFICATE_REQUIRED', 'no-certificate'],
    ['one of another authority', pair(clientsB.client('alice')), required, 'UNKNOWN_CA', 'refused'],
    ['one that has expired', pair(clientsA.client('alice', -1)), required, 'CERTIFICATE_EXPIRED', 'refused'],
    ['one that was revoked', revokedClient, revoking, 'CERTIFICATE_REVOKED', 'refused'],
    ['one for servers', pair(authority.server('alice')), { ...required, ca: authority.ca }, 'UNSUPPORTED', 'refused'],
  ])('gets an alert: %s', async (...[, own, content, alert, reason]) => {
    for (const servername of ['a.test', 'x.b.test']) {
      for (const suite of suites) {
        await using harness = await startTls(both, { ...content, ciphers: suites });
        const got = await askTls({ port: harness.listener.port, servername, ciphers: suite, ...own });
        expect(got).toMatchObject({ error: expect.stringContaining(`ALERT_${alert}`), text: '' });
        expect(harness.failures.map(([each]) => each)).toEqual([reason]);
        expect(harness.exchanges).toEqual([]);
        await harness.until(() => harness.connections[0] === 0);
      }
    }
  });

  it('gets a clean close under TLS 1.2, and its data is never processed', async () => {
    await using harness = await startTls(both, { ...required, maxVersion: 'TLSv1.2' });
    const { port } = harness.listener;
    for (const own of [{}, pair(clientsB.client('alice'))]) {
      expect(await askTls({ port, ...own })).toMatchObject({ text: '' });
    }
    expect(harness.failures.map(([each]) => each)).toEqual(['no-certificate', 'refused']);
    expect(harness.exchanges).toEqual([]);
    await harness.until(() => harness.connections[0] === 0);
  });
});
