// TLS to servers: a faulty server is reported and gets no request, and a resumed session never stands in for a
// certificate that was not verified.

import type { TLSSocket, TlsOptions } from 'node:tls';
import { describe, expect, it } from 'vitest';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { createAuthority, issueServer, linkAuthorities } from '#proxy/common/primitives/crypto/certificate.ts';
import { answer, startRawOrigin, type RawConnection, type RawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { validFor, issueClient } from '#test/support/fixtures/tls.ts';
import { ask } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import type { UpstreamInstance } from '../upstream-instance.ts';

const authority = createAuthority('origins', validFor(365));
const good = issueServer(authority, 'origins', ['server.test', '127.0.0.1'], validFor(90));
const expired = issueServer(authority, 'origins', ['server.test'], validFor(-1));
const strangers = createAuthority('strangers', validFor(9));
const strange = issueServer(strangers, 'strangers', ['server.test'], validFor(9));
const own = issueClient(authority, 'origins', 'gateway', validFor(90));
const unknown = { ...strange, certificate: strange.certificate + strangers.certificate };
const policy = { verify: true, ca: authority.certificate, certificate: '', key: '' };

type Tls = UpstreamContent['tls'];

function secure(options: TlsOptions = {}): Promise<RawOrigin> {
  return startRawOrigin((connection) => connection.onRequest(() => connection.send(answer('secret'))), {
    tls: { cert: good.certificate, key: good.key, ...options },
  });
}

/** Keeps no idle connection, so that each request needs a handshake. */
function upstreamFor(upstreams: TestUpstreams, port: number, tls: Partial<Tls> = {}, host = 'server.test') {
  const content = upstreamContentOf({
    servers: [{ scheme: 'https', host, port }],
    content: { maxIdleConns: 0, tls: { ...policy, ...tls } },
  });
  const upstream = upstreams.create(content);
  upstream.setResolved({ [host]: ['127.0.0.1'] });
  return upstream;
}

async function reported(upstream: UpstreamInstance): Promise<string> {
  const { text, failure } = await ask(upstream);
  return failure === null ? text : `${failure.status} ${failure.code} ${failure.message}`;
}

function reused({ connections }: RawOrigin): boolean[] {
  return connections.map(({ socket }) => (socket as TLSSocket).isSessionReused());
}

describe('a server over TLS', () => {
  it('is verified if it has `verify`, unlike the other servers of its pool', async () => {
    await using raw = await secure({ cert: strange.certificate, key: strange.key });
    using upstreams = new TestUpstreams();
    const server = { scheme: 'https', port: raw.port } as const;
    const servers = [{ ...server, host: 'server.test', verify: true } as const, server];
    const upstream = upstreams.create(upstreamContentOf({ servers, content: { tls: { ...policy, verify: false } } }));
    upstream.setResolved({ 'server.test': ['127.0.0.1'] });
    const outcomes = [await reported(upstream), await reported(upstream)];
    expect(outcomes.toSorted()).toEqual([expect.stringMatching(/^502 TlsFailed/), 'secret']);
  });

  it('is trusted through its issuing CA alone, unlike other servers below the same root', async () => {
    const issuing = createAuthority('origins', validFor(365));
    const { certificate: cert, key } = issueServer(issuing, 'origins', ['server.test'], validFor(90));
    const ca = linkAuthorities(authority, issuing);
    await using below = await secure({ cert, key });
    await using beside = await secure();
    using upstreams = new TestUpstreams();
    expect(await reported(upstreamFor(upstreams, below.port, { ca }))).toBe('secret');
    expect(await reported(upstreamFor(upstreams, beside.port, { ca }))).toMatch(/^502 TlsFailed/);
  });

  it.each([
    ['with the certificate of another name', good, 'other.test', /^502 TlsFailed ERR_TLS_CERT_ALTNAME_INVALID$/],
    ['whose certificate has expired', expired, 'server.test', /^502 TlsFailed CERT_HAS_EXPIRED$/],
    ['of another authority', strange, 'server.test', /^502 TlsFailed UNABLE_TO_GET_ISSUER_CERT_LOCALLY$/],
    ['that brings its authority along', unknown, 'server.test', /^502 TlsFailed SELF_SIGNED_CERT_IN_CHAIN$/],
  ])(
    '%s results in a 502 that explains it, every time, and gets no request',
    async (_, { certificate, key }, host, text) => {
      for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
        await using raw = await secure({ cert: certificate, key, maxVersion });
        using upstreams = new TestUpstreams();
        const upstream = upstreamFor(upstreams, raw.port, {}, host);
        for (let i = 0; i < 3; i++) expect(await reported(upstream)).toMatch(text);
        expect(raw.requests).toEqual([]);
        expect(upstream.stats()).toMatchObject({ open: 0, idle: 0, active: 0 });
      }
    },
  );

  it.each([
    ['plain text', (raw: RawConnection) => raw.send('220 plain\r\n'), /^502 TlsFailed ERR_SSL_/],
    ['nothing and leaves', (raw: RawConnection) => raw.end(), /^502 TlsFailed /],
    [
      'nothing and resets',
      (raw: RawConnection) => void raw.until(({ received }) => received !== '').then(() => raw.reset()),
      /^502 TlsFailed ECONNRESET$/,
    ],
  ])('causes a 502 if it responds with %s', async (_, act, text) => {
    await using raw = await startRawOrigin((connection) => act(connection));
    using upstreams = new TestUpstreams();
    const upstream = upstreamFor(upstreams, raw.port);
    expect(await reported(upstream)).toMatch(text);
    expect(upstream.stats()).toMatchObject({ open: 0, active: 0 });
  });

  it('is abandoned if it never completes its handshake', async () => {
    await using raw = await startRawOrigin(() => {});
    using upstreams = new TestUpstreams();
    const upstream = upstreamFor(upstreams, raw.port);
    const asked = reported(upstream);
    await raw.waitForConnections(1);
    await raw.connections[0]?.until(({ received }) => received !== '');
    upstreams.clock.advance(10_000);
    expect(await asked).toBe('503 ConnectTimeout no TLS handshake within 10000 ms');
    expect(upstream.stats()).toMatchObject({ open: 0, active: 0 });
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'gets our certificate if it requests one, and causes a 502 if we have none (%s)',
    async (maxVersion) => {
      await using raw = await secure({
        maxVersion,
        requestCert: true,
        rejectUnauthorized: true,
        ca: authority.certificate,
      });
      using upstreams = new TestUpstreams();
      const { certificate, key } = own;
      expect(await reported(upstreamFor(upstreams, raw.port, { certificate, key }))).toBe('secret');
      const rootFirst = authority.certificate + certificate;
      expect(await reported(upstreamFor(upstreams, raw.port, { certificate: rootFirst, key }))).toBe('secret');
      expect(await reported(upstreamFor(upstreams, raw.port))).toMatch(
        /^502 TlsFailed ERR_SSL_.*(CERTIFICATE|HANDSHAKE)/,
      );
    },
  );

  it('is sent the server name that the policy states, whatever its host is', async () => {
    await using raw = await secure();
    using upstreams = new TestUpstreams();
    expect(await reported(upstreamFor(upstreams, raw.port, { serverName: 'server.test' }, '127.0.0.1'))).toBe('secret');
    expect(raw.connections.map(({ socket }) => (socket as TLSSocket).servername)).toEqual(['server.test']);
    expect(await reported(upstreamFor(upstreams, raw.port, { serverName: 'other.test' }))).toMatch(/ALTNAME_INVALID$/);
  });
});

describe('TLS sessions with a server', () => {
  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'are resumed under the policy that they were created under (%s)',
    async (maxVersion) => {
      await using raw = await secure({ maxVersion });
      using upstreams = new TestUpstreams();
      const first = upstreamFor(upstreams, raw.port);
      for (let i = 0; i < 3; i++) expect(await reported(first)).toBe('secret');
      expect(reused(raw)).toEqual([false, true, true]);
      const others: Partial<Tls>[] = [{ serverName: 'server.test' }, { certificate: own.certificate, key: own.key }];
      for (const change of others) {
        const second = upstreamFor(upstreams, raw.port, change);
        second.inherit(first);
        expect(await reported(second)).toBe('secret');
      }
      expect(reused(raw)).toEqual([false, true, true, false, false]);
    },
  );

  it('are not passed from a policy that does not verify to one that does', async () => {
    await using raw = await secure({ cert: strange.certificate, key: strange.key });
    using upstreams = new TestUpstreams();
    const lax = upstreamFor(upstreams, raw.port, { verify: false });
    expect(await reported(lax)).toBe('secret');
    expect(await reported(lax)).toBe('secret');
    const strict = upstreamFor(upstreams, raw.port);
    strict.inherit(lax);
    expect(await reported(strict)).toMatch(/^502 TlsFailed/);
  });

  it('only cost a full handshake if the server has forgotten them', async () => {
    await using raw = await secure();
    using upstreams = new TestUpstreams();
    const upstream = upstreamFor(upstreams, raw.port);
    await reported(upstream);
    const { port } = raw;
    await raw.close();
    expect(await reported(upstream)).toMatch(/^503 ConnectFailed/);
    await using again = await startRawOrigin(
      (connection) => connection.onRequest(() => connection.send(answer('new'))),
      {
        tls: { cert: good.certificate, key: good.key },
        port,
      },
    );
    upstreams.clock.advance(10_000);
    expect(await reported(upstream)).toBe('new');
    expect(reused(again)).toEqual([false]);
  });
});

describe('a policy that cannot be used', () => {
  it.each([
    ['rootCertBase64', { ca: 'hello' }, 'is not a certificate in PEM'],
    ['certBase64', { certificate: own.key, key: own.key }, 'contains a private key'],
    ['certBase64', { certificate: own.certificate, key: good.key }, 'does not belong to the private key'],
    ['keyBase64', { certificate: own.certificate, key: 'x' }, 'is not a private key in PEM format'],
    [
      'keyBase64',
      { certificate: own.certificate, key: own.key.replaceAll('PRIVATE', 'ENCRYPTED PRIVATE') },
      'is encrypted',
    ],
  ])('is refused before it serves, with the name of its field: %s', (field, change, text) => {
    using upstreams = new TestUpstreams();
    let message = '';
    try {
      upstreamFor(upstreams, 1, change);
    } catch (error) {
      message = error instanceof Error ? error.message : '';
    }
    expect(message).toContain(`\`mtls.${field}\` ${text}`);
    for (const key of [own.key, good.key]) expect(message).not.toContain(key.split('\n')[1]?.slice(0, 16));
  });
});

describe('a server that is identified by subject alternative names', () => {
  const id = 'spiffe://cluster.test/ns/shop/sa/cart';
  const refused = '502 TlsFailed ERR_TLS_CERT_ALTNAME_INVALID';

  it.each([
    [['other.test', id], [id], 'secret'],
    [['Other.test'], [id, 'other.TEST'], 'secret'],
    [['*.shop.test'], ['cart.shop.test'], 'secret'],
    [['cart.shop.test'], ['*.shop.test'], 'secret'],
    [['other.test', `${id},x`], [`${id},x`], 'secret'],
    [['*.shop.test'], ['a.cart.shop.test', 'shop.test'], refused],
    [['server.test'], [id], refused],
    [['other.test', `${id}2`], [id], refused],
    [['other.test', `spiffe://evil.test/, URI:${id}`], [id], refused],
  ])('has %j where %j is expected, and the result is %s', async (names, subjectAltNames, text) => {
    const { certificate: cert, key } = issueServer(authority, 'origins', names, validFor(9));
    await using raw = await secure({ cert, key });
    using upstreams = new TestUpstreams();
    const upstream = upstreamFor(upstreams, raw.port, { subjectAltNames });
    expect([await reported(upstream), await reported(upstream)]).toEqual([text, text]);
    expect(raw.requests).toHaveLength(text === refused ? 0 : 2);
  });

  it('still needs a trusted CA', async () => {
    await using raw = await secure({ cert: strange.certificate, key: strange.key });
    using upstreams = new TestUpstreams();
    const upstream = upstreamFor(upstreams, raw.port, { subjectAltNames: ['server.test'] });
    expect(await reported(upstream)).toBe('502 TlsFailed UNABLE_TO_GET_ISSUER_CERT_LOCALLY');
  });
});
