import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type ClientHttp2Session } from 'node:http2';
import { connect as tlsConnect, createServer } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { flag, frameType } from '#proxy/protocols/http2/frames.ts';
import { newTicketSecret, ticketKeys } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import { openPeer } from '#test/support/clients/hostile/attack.ts';
import { echo } from '#test/support/harness/http1-harness.ts';
import { fieldBlock, frame, post } from '#test/support/clients/http2-peer.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { goodClient, revocationList, revokedClient, revokingCa } from '#test/support/fixtures/revoked.ts';
import { askTls, certificateContent, testAuthority } from '#test/support/fixtures/tls.ts';
import { pair, startTls } from '#test/support/harness/tls-listener.ts';
import { listen } from '#test/support/ports.ts';
import { usesOptionalInternals } from '#proxy/common/node-internals/optional.ts';
import { renewTickets } from '#proxy/common/node-internals/ticket-renewal.ts';

const authority = testAuthority('servers');
const a = authority.server('a.test');
const b = authority.server('*.b.test');
const both = { 'c/a': [a, 'a.test'], 'c/b': [b, 'x.b.test'] } as const;
const clientsA = testAuthority('clients A');
const clientsB = testAuthority('clients B');
const alice = pair(clientsA.client('alice'));

describe('an https listener', () => {
  it('serves HTTP/1.1 and HTTP/2 as the client offers', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' });
    const { port } = harness.listener;
    const got = await askTls({ port, servername: 'a.test', ca: authority.ca });
    expect(got).toMatchObject({ error: '', names: 'a.test', protocol: 'TLSv1.3', alpn: '' });
    expect(got.text).toContain('HTTP/1.1 200');
    expect(got.text).toContain('https a.test');
    expect((await askTls({ port, ALPNProtocols: ['http/1.1'] })).alpn).toBe('http/1.1');
    const client = connect(`https://a.test:${port}`, {
      createConnection: () =>
        tlsConnect({ port, host: '127.0.0.1', servername: 'a.test', ca: authority.ca, ALPNProtocols: ['h2'] }),
    });
    expect(await overHttp2(client)).toBe('200 https a.test');
    client.close();
    expect(harness.exchanges.map(({ version }) => version)).toEqual(['1.1', '1.1', '2']);
  });

  it('also serves a client that has to send a second ClientHello', async () => {
    await using harness = await startTls(both, {});
    const { port } = harness.listener;
    // The client's key share is for the first group, which the listener does not offer.
    const late = { port, servername: 'a.test', ca: authority.ca, ecdhCurve: 'P-521:X25519' };
    const first = await askTls({ ...late, ALPNProtocols: ['http/1.1'] });
    expect(first).toMatchObject({ error: '', names: 'a.test', protocol: 'TLSv1.3', alpn: 'http/1.1' });
    const again = await askTls({ ...late, ...(first.session === null ? {} : { session: first.session }) });
    expect(again).toMatchObject({ error: '', resumed: true });
  });

  it('reads HTTP/2 in order when many records arrive at once', async () => {
    await using harness = await startTls(both, {}, { handler: (exchange) => echo(exchange) });
    const client = await openPeer({ port: harness.listener.port, secure: true, host: 'a.test' });
    const head = fieldBlock(post.map(([name, value]) => [name, name === ':scheme' ? 'https' : value]));
    const streams = Array.from({ length: 90 }, (_, i) => 2 * i + 1);
    const requests = streams.flatMap((stream) => [
      frame(frameType.headers, flag.endHeaders, stream, head),
      frame(frameType.data, flag.endStream, stream, 'x'.repeat(500)),
    ]);
    client.hello().raw(Buffer.concat(requests));
    for (const stream of streams) await client.untilDone(stream);
    expect(streams.filter((stream) => client.text(stream).length !== 500)).toEqual([]);
    client.socket.destroy();
  });

  it('drops the private keys of deleted and replaced certificates without waiting for a client', async () => {
    await using harness = await startTls({ ...both, 'c/c': [a, 'c.test'] }, { defaultCertificate: 'c/a' });
    const { port } = harness.listener;
    for (const servername of ['x.b.test', 'c.test']) await askTls({ port, servername });
    expect(harness.kept.contexts).toBe(3);
    harness.remove('c/a');
    harness.put('c/c', b, 'c.test');
    await expect.poll(() => harness.kept.contexts, { timeout: 5000 }).toBe(1);
    expect((await askTls({ port, servername: 'c.test' })).names).toBe('*.b.test');
    await askTls({ port, servername: 'a.test' });
    expect(harness.defaulted).toEqual(['a.test self-made']);
  });

  it('reports what the handshake negotiated', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a', maxVersion: 'TLSv1.2' });
    await askTls({ port: harness.listener.port, servername: 'A.test' });
    expect(harness.exchanges[0]?.peer.tls).toEqual({
      servername: 'a.test',
      protocol: 'TLSv1.2',
      cipher: 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
      authorized: false,
      certificate: null,
    });
  });

  it.each([
    ['its name', 'a.test', 'a.test'],
    ['its name in capitals', 'A.TEST', 'a.test'],
    ['another', 'x.b.test', '*.b.test'],
    ['none that is known', 'nobody.test', 'a.test'],
    ['none', undefined, 'a.test'],
    ['its name with a final dot', 'a.test.', 'a.test'],
    ['one of 250 characters', `${'a.'.repeat(123)}test`, 'a.test'],
    ['one of 255 characters, the longest', 'a'.repeat(255), 'a.test'],
    ['one with letters that are not ASCII', 'b\u00fccher.test', 'a.test'],
    ['one with a wildcard in it', '*.b.test', 'a.test'],
    ['one of dots', '..', 'a.test'],
    ['one that is no name', 'x y\u007f;', 'a.test'],
  ])('selects the certificate by server name: %s', async (_, servername, names) => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' });
    const asked = servername === undefined ? {} : { servername };
    expect(await askTls({ port: harness.listener.port, ...asked })).toMatchObject({ error: '', names });
  });

  it.each([
    ['that names none', null],
    ['whose certificate is missing', 'c/none'],
  ])('serves a self-made certificate when it has no default certificate (%s)', async (_, defaultCertificate) => {
    await using harness = await startTls({ 'c/b': [b, 'x.b.test'] }, { defaultCertificate });
    const { port } = harness.listener;
    expect(await askTls({ port })).toMatchObject({ error: '', names: 'default.easegress.invalid' });
    expect((await askTls({ port, servername: 'x.b.test' })).names).toBe('*.b.test');
    expect((await askTls({ port, servername: 'A.test' })).text).toContain('HTTP/1.1 200');
    expect(harness.defaulted).toEqual(['a.test self-made']);
    harness.put('c/none', a, 'a.test');
    expect((await askTls({ port })).names).toBe(defaultCertificate === null ? 'default.easegress.invalid' : 'a.test');
  });

  it('serves the certificate for its IP address when a client sends no server name', async () => {
    const address = authority.server('2001:db8::1', '127.0.0.1');
    await using harness = await startTls(
      { 'c/ip': [address, '2001:db8::1', '127.0.0.1'] },
      { defaultCertificate: 'c/ip' },
    );
    const got = await askTls({ port: harness.listener.port, ca: authority.ca });
    expect(got.error).toBe('');
  });

  it.each([
    ['in the order of the policy', [1, 0, 2], 'AES_128_GCM'],
    ['ChaCha20 for a client that states it first', [2, 1, 0], 'CHACHA20_POLY1305'],
  ])('chooses suites %s', async (_, configured, name) => {
    const ciphers = ['AES128-GCM-SHA256', 'AES256-GCM-SHA384', 'CHACHA20-POLY1305'].map(
      (each) => `ECDHE-ECDSA-${each}`,
    );
    await using harness = await startTls(both, { defaultCertificate: 'c/a', ciphers });
    const offer = configured.map((index) => ciphers[index]).join(':');
    await askTls({ port: harness.listener.port, maxVersion: 'TLSv1.2', ciphers: offer });
    expect(harness.exchanges.at(-1)?.peer.tls?.cipher).toContain(name);
  });

  it('refuses versions and protocols that it does not offer', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a', minVersion: 'TLSv1.3' });
    const { port } = harness.listener;
    expect((await askTls({ port, maxVersion: 'TLSv1.2' })).error).toMatch(/PROTOCOL_VERSION/);
    expect((await askTls({ port, ALPNProtocols: ['ftp'] })).error).toMatch(/NO_APPLICATION_PROTOCOL/);
  });

  it('accepts only the curves and ciphers of its policy', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a', curves: ['prime256v1'] });
    const { port } = harness.listener;
    expect((await askTls({ port, ecdhCurve: 'X25519' })).error).not.toBe('');
    expect((await askTls({ port, ecdhCurve: 'prime256v1' })).error).toBe('');
    expect((await askTls({ port, maxVersion: 'TLSv1.2', ciphers: 'AES128-SHA' })).error).not.toBe('');
  });

  it('resets the connection when a response is aborted, so that a partial response does not look complete', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' }, { handler: breakOff });
    const got = await askTls({ port: harness.listener.port });
    expect(got.error).toBe('ECONNRESET');
    await harness.until(() => harness.connections[0] === 0);
  });

  it('refuses renegotiation', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a', maxVersion: 'TLSv1.2' });
    const socket = tlsConnect({ port: harness.listener.port, host: '127.0.0.1', rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    socket.resume();
    let renegotiated = false;
    socket.renegotiate({}, () => (renegotiated = true));
    const [error] = (await once(socket, 'error')) as [Error];
    expect(error.message).toContain('no renegotiation');
    expect(renegotiated).toBe(false);
    // The server's reset may follow.
    socket.on('error', () => {});
  });

  it.each([
    ['plain HTTP', 'GET / HTTP/1.1\r\nHost: a.test\r\n\r\n', /^HTTP\/1\.1 400 [^]*\r\n\r\nThis port uses HTTPS/],
    ['noise', '\x16\x03\x01\x00\x40'.padEnd(200, '\xff')],
    ['half a hello', '\x16\x03\x01\x40\x00'],
    ['nothing', ''],
    ['HTTP/2 in the clear', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'],
  ])('closes a connection that speaks %s, and releases its slot', async (_, text, reported = /^(?![^]*HTTP\/)/) => {
    // The timeout must not overtake a request that gets a response.
    const limits = text.startsWith('GET') ? {} : { headerTimeout: 50 };
    await using harness = await startTls(both, { defaultCertificate: 'c/a' }, { limits });
    const client = new RawClient(harness.listener.port).send(text);
    expect(await client.untilEnd()).toMatch(reported);
    await client[Symbol.asyncDispose]();
    expect(harness.exchanges).toEqual([]);
    await harness.until(() => harness.connections[0] === 0);
  });

  it('refuses HTTP/2 without ALPN', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' });
    const got = await askTls({ port: harness.listener.port, send: 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n' });
    expect(got.text).toMatch(/^HTTP\/1\.1 (400|505) /);
    expect(harness.exchanges).toEqual([]);
  });

  it('loses only the affected name when OpenSSL refuses a certificate', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' });
    harness.put('c/b', { ...certificateContent(b), key: a.key }, 'x.b.test');
    const { port } = harness.listener;
    expect(await askTls({ port, servername: 'x.b.test' })).toMatchObject({ error: '', names: 'a.test' });
    expect(harness.unusable).toEqual(['c/b']);
    harness.put('c/a', { ...certificateContent(a), key: b.key }, 'a.test');
    expect((await askTls({ port })).names).toBe('default.easegress.invalid');
    expect((await askTls({ port, servername: 'x.b.test' })).names).toBe('default.easegress.invalid');
    harness.put('c/b', b, 'x.b.test');
    expect((await askTls({ port, servername: 'x.b.test' })).names).toBe('*.b.test');
  });

  it('serves no client while OpenSSL refuses its policy, and then recovers', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a', curves: ['none'] });
    expect((await askTls({ port: harness.listener.port })).error).toBe('ECONNRESET');
    harness.update({ defaultCertificate: 'c/a' });
    expect((await askTls({ port: harness.listener.port })).names).toBe('a.test');
  });
});

describe('a swapped certificate', () => {
  it('is served from the next handshake on, while existing connections and their requests continue', async () => {
    await using harness = await startTls(both, { defaultCertificate: 'c/a' });
    const { port } = harness.listener;
    const kept = tlsConnect({ port, host: '127.0.0.1', rejectUnauthorized: false });
    await once(kept, 'secureConnect');
    const next = authority.server('new.a.test');
    harness.put('c/a', next, 'a.test');
    expect((await askTls({ port, servername: 'a.test' })).names).toBe('new.a.test');
    expect((await askTls({ port })).names).toBe('new.a.test');
    kept.write('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n');
    const [data] = (await once(kept, 'data')) as [Buffer];
    expect(data.toString()).toContain('HTTP/1.1 200');
    kept.destroy();
  });
});

describe('session tickets', () => {
  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'are valid in every thread of the port, and across a swap (%s)',
    async (version) => {
      const secret = newTicketSecret();
      await using one = await startTls(both, { defaultCertificate: 'c/a', maxVersion: version }, { secret });
      await using two = await startTls(both, { defaultCertificate: 'c/a', maxVersion: version }, { secret });
      const { session } = await askTls({ port: one.listener.port, servername: 'a.test' });
      one.put('c/a', authority.server('new.a.test'), 'a.test');
      const again = { servername: 'a.test', session: session ?? undefined };
      expect(await askTls({ port: one.listener.port, ...again })).toMatchObject({ error: '', resumed: true });
      expect(await askTls({ port: two.listener.port, ...again })).toMatchObject({ error: '', resumed: true });
    },
  );

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'are valid at another proxy once both have the secret of their fleet (%s)',
    async (maxVersion) => {
      await using one = await startTls(both, { defaultCertificate: 'c/a', maxVersion });
      await using two = await startTls(both, { defaultCertificate: 'c/a', maxVersion });
      const own = await askTls({ port: one.listener.port });
      const shared = newTicketSecret();
      for (const { tickets } of [one, two]) tickets.take(shared, Date.now());
      // A ticket that was issued earlier is ignored, so the handshake is a full one.
      for (const { listener } of [one, two]) {
        expect(await askTls({ port: listener.port, session: own.session ?? undefined })).toMatchObject({
          error: '',
          resumed: false,
        });
      }
      const { session } = await askTls({ port: one.listener.port });
      expect(await askTls({ port: two.listener.port, session: session ?? undefined })).toMatchObject({
        error: '',
        resumed: true,
      });
    },
  );

  // This fails if a new version of Node lacks the private callback that ticket-renewal.ts needs.
  it.runIf(usesOptionalInternals).each(['', 'x.b.test'])(
    'are renewed at each resumption, for the same listener and epoch (name "%s")',
    async (servername) => {
      let now = Date.now();
      const common = { secret: newTicketSecret(now), now: () => now };
      await using own = await startTls(both, { defaultCertificate: 'c/a' }, common);
      await using other = await startTls(
        both,
        { defaultCertificate: 'c/a' },
        { ...common, listener: 'listener/other' },
      );
      const visit = ({ listener }: typeof own, session: Buffer | null) =>
        askTls({ port: listener.port, servername, session: session ?? undefined });
      let answer = await visit(own, null);
      for (let visits = 0; visits < 3; visits++) {
        answer = await visit(own, answer.session);
        expect(answer).toMatchObject({ error: '', resumed: true, session: expect.any(Buffer) });
      }
      expect(await visit(other, answer.session)).toMatchObject({ error: '', resumed: false });
      now += 12 * 3_600_000;
      expect(await visit(own, answer.session)).toMatchObject({ error: '', resumed: false });
    },
  );

  it('stay valid between servers with and without the callback for renewals, as in an upgrade', async () => {
    const options = { ...pair(a), ticketKeys: randomBytes(48) };
    await using renewing = createServer(options, (socket) => socket.resume().end());
    await using plain = createServer(options, (socket) => socket.resume().end());
    Reflect.set(Reflect.get(plain, '_sharedCreds').context, 'enableTicketKeyCallback', undefined);
    for (const server of [renewing, plain]) renewTickets(server);
    const ports = [await listen(renewing), await listen(plain)];
    for (const [first = 0, second = 0] of [ports, ports.toReversed()]) {
      const { session } = await askTls({ port: first });
      expect(await askTls({ port: second, session: session ?? undefined })).toMatchObject({ error: '', resumed: true });
    }
  });

  it('are valid in the epoch in which they were issued', async () => {
    let now = 1000;
    await using harness = await startTls(both, { defaultCertificate: 'c/a' }, { now: () => now });
    const { port } = harness.listener;
    const { session } = await askTls({ port });
    expect(await askTls({ port, session: session ?? undefined })).toMatchObject({ error: '', resumed: true });
    now += 12 * 3_600_000;
    expect(await askTls({ port, session: session ?? undefined })).toMatchObject({ error: '', resumed: false });
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'CVE-2025-23419: a ticket of host A gives no access on host B that a handshake would not (%s)',
    async (maxVersion) => {
      await using harness = await startTls(both, { defaultCertificate: 'c/a', maxVersion });
      const { port } = harness.listener;
      const { session } = await askTls({ port, servername: 'a.test' });
      const again = await askTls({ port, servername: 'x.b.test', session: bare(session) });
      const [first, second] = harness.exchanges.map(({ peer }) => peer.tls);
      expect(first).toMatchObject({ servername: 'a.test', authorized: false, certificate: null });
      expect(second).toMatchObject({ authorized: false, certificate: null });
      // The older Node of some platforms, such as 26.10, resumes the session, which carries no client certificate.
      if (process.versions.node.localeCompare('26.15.1', 'en', { numeric: true }) < 0) return;
      // Node refuses to resume a session under another name, so the client gets a full handshake with B's certificate.
      expect(again).toMatchObject({ error: '', resumed: false, names: '*.b.test' });
      expect(second).toMatchObject({ servername: 'x.b.test' });
    },
  );

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'are not issued to clients that present certificates, nor accepted from them under another CA (%s)',
    async (maxVersion) => {
      const secret = newTicketSecret();
      const common = { defaultCertificate: 'c/a', maxVersion, clientAuth: 'optional' } as const;
      await using first = await startTls(both, { ...common, ca: clientsA.ca }, { secret, listener: 'listener/a' });
      await using second = await startTls(both, { ...common, ca: clientsB.ca }, { secret, listener: 'listener/b' });
      const { session } = await askTls({ port: first.listener.port, ...alice });
      expect(first.exchanges[0]?.peer.tls?.authorized).toBe(true);
      for (const harness of [first, second]) {
        const got = await askTls({ port: harness.listener.port, session: bare(session) });
        expect(got).toMatchObject({ error: '', resumed: false });
        expect(harness.exchanges.at(-1)?.peer.tls).toMatchObject({ authorized: false, certificate: null });
      }
    },
  );

  it('have different keys for each listener, policy and epoch, so a ticket from CA A cannot even be decrypted under CA B', () => {
    const secret = newTicketSecret();
    const scope = { listener: 'l', clientAuth: 'required', ca: 'A', crl: '' };
    const changes = [{}, { listener: 'm' }, { clientAuth: 'optional' }, { ca: 'B' }, { crl: 'x' }];
    const keys = changes.map((change) => ticketKeys(secret, { ...scope, ...change }).toString('hex'));
    keys.push(ticketKeys({ ...secret, epoch: secret.epoch + 1 }, scope).toString('hex'));
    keys.push(ticketKeys({ ...newTicketSecret(), epoch: secret.epoch }, scope).toString('hex'));
    expect(new Set(keys).size).toBe(7);
    expect(ticketKeys(secret, scope).toString('hex')).toBe(keys[0]);
    expect(keys[0]?.length).toBe(96);
  });
});

describe('client certificates', () => {
  const required = { defaultCertificate: 'c/a', clientAuth: 'required', ca: clientsA.ca } as const;

  it.each(['a.test', 'x.b.test', 'nobody.test'])(
    'admit clients that the CA has signed, when required (%s)',
    async (servername) => {
      await using harness = await startTls(both, required);
      const { port } = harness.listener;
      expect((await askTls({ port, servername, ...alice })).text).toContain('HTTP/1.1 200');
      expect(harness.exchanges[0]?.peer.tls).toMatchObject({
        authorized: true,
        certificate: { subject: 'CN=alice', issuer: 'CN=clients A' },
      });
      const strangers = [
        {},
        pair(clientsB.client('alice')),
        pair(clientsA.client('alice', -1)),
        pair(authority.server('alice')),
      ];
      for (const stranger of strangers) {
        const got = await askTls({ port, servername, ...stranger });
        expect(got.text).toBe('');
      }
      expect(harness.exchanges.length).toBe(1);
      await harness.until(() => harness.connections[0] === 0);
    },
  );

  it('may be absent but not invalid, when optional', async () => {
    await using harness = await startTls(both, { ...required, clientAuth: 'optional' });
    const { port } = harness.listener;
    expect((await askTls({ port })).text).toContain('HTTP/1.1 200');
    expect((await askTls({ port, ...alice })).text).toContain('HTTP/1.1 200');
    for (const bad of [clientsB.client('alice'), clientsA.client('alice', -1)]) {
      expect((await askTls({ port, servername: 'x.b.test', ...pair(bad) })).text).toBe('');
    }
    expect(harness.exchanges.map(({ peer }) => peer.tls?.authorized)).toEqual([false, true]);
  });

  it('are refused once revoked', async () => {
    await using harness = await startTls(both, { ...required, ca: revokingCa, crl: revocationList });
    const { port } = harness.listener;
    for (const servername of ['a.test', 'x.b.test']) {
      expect((await askTls({ port, servername, ...goodClient })).text).toContain('HTTP/1.1 200');
      expect((await askTls({ port, servername, ...revokedClient })).text).toBe('');
    }
  });

  it('have their connections closed when the CA changes', async () => {
    await using harness = await startTls(both, required);
    const { port } = harness.listener;
    const kept = tlsConnect({ port, host: '127.0.0.1', rejectUnauthorized: false, ...alice });
    await once(kept, 'secureConnect');
    kept.write('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n');
    await once(kept, 'data');
    harness.update({ ...required, ca: clientsB.ca });
    kept.resume();
    kept.on('error', () => {});
    await once(kept, 'close');
    expect((await askTls({ port, ...alice })).text).toBe('');
    expect((await askTls({ port, ...pair(clientsB.client('bob')) })).text).toContain('HTTP/1.1 200');
  });
});

/** Removes the host that Node's client stores with a session, so that the session is offered to any host. */
function bare(session: Buffer | null): Buffer | undefined {
  return session?.subarray(session.indexOf(Buffer.from([0x30, 0x82])));
}

/** Sends a close-delimited response and fails in the middle. */
function breakOff(exchange: Exchange): void {
  const body: Body = {
    length: -1,
    start(sink) {
      sink.chunk(Buffer.from('half'));
      setImmediate(() => sink.error(new ProxyError('UpstreamReset', 'gone')));
    },
    pause: () => undefined,
    resume: () => undefined,
    cancel: () => undefined,
  };
  exchange.respond({ status: 200, reason: '', headers: new HeaderList() }, body);
}

async function overHttp2(client: ClientHttp2Session): Promise<string> {
  const stream = client.request({ ':path': '/' });
  const [head] = (await once(stream, 'response')) as [Record<string, unknown>];
  let text = '';
  stream.setEncoding('utf8');
  for await (const chunk of stream) text += String(chunk);
  return `${String(head[':status'])} ${text}`;
}
