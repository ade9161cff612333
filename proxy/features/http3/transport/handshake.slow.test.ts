import { createSocket } from 'node:dgram';
import { afterAll, describe, expect, it } from 'vitest';
import type { HostTls } from '#proxy/common/contract/units/host-tls.ts';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import { newTicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { chainRoot, deepClient, namelessClient } from '#test/support/clients/client-chains.ts';
import { get, responseOf } from '#test/support/clients/http3-frames.ts';
import { type Dial, RawQuic } from '#test/support/clients/quic-client.ts';
import { goodClient, revocationList, revokingCa } from '#test/support/fixtures/revoked.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { authority, type Http3Listener, startHttp3 } from '#test/support/harness/http3-listener.ts';
import { pair } from '#test/support/harness/tls-listener.ts';
import { startUdpPath } from '#test/support/servers/udp-path.ts';

const quic = new RawQuic();
afterAll(() => quic[Symbol.dispose]());

async function visit({ address }: Http3Listener, more: Partial<Dial> = {}) {
  const connection = await quic.dial({ address, name: 'a.test', ...more });
  return { ...connection, served: responseOf(await quic.ask(connection, get()))[':status'] === '200' };
}

function withHosts(hosts: Readonly<Record<string, HostTls>>) {
  const route = { terminates: false, idleTimeout: undefined, open() {}, close() {} };
  const streamOf = (host: string) => (hosts[host]?.passthrough === undefined ? null : route);
  return {
    hostTls: {
      any: () => true,
      of: (host: string) => hosts[host],
      patternOf: String,
      streamOf,
      challengeOf: () => null,
    },
  };
}

describe('the handshake', () => {
  it('chooses the certificate by name, and serves a replaced one at once', async () => {
    await using server = await startHttp3();
    server.put('b', authority.server('b.test'), 'b.test');
    expect((await visit(server, { name: 'B.test' })).names).toEqual(['b.test']);
    server.put('a', authority.server('a.test', 'new.test'), 'a.test');
    expect((await visit(server)).names).toEqual(['a.test', 'new.test']);
    // With a key share for X25519, the client needs no second hello, which would choose the certificate again.
    await visit(server, { name: 'c.test', curves: [0x1d] });
    expect(server.defaulted).toEqual(['c.test self-made']);
  });

  it.each([
    ['TLS_CHACHA20_POLY1305_SHA256', 0x1303, 'X25519MLKEM768', 0x11ec],
    ['TLS_AES_128_GCM_SHA256', 0x1301, 'X25519', 0x1d],
    ['TLS_AES_256_GCM_SHA384', 0x1302, 'prime256v1', 0x17],
    ['TLS_AES_128_GCM_SHA256', 0x1301, 'secp384r1', 0x18],
  ])('keeps to the policy of the port: %s', async (cipher, suite, group, curve) => {
    await using server = await startHttp3({}, { ciphers: [cipher], curves: [group] });
    expect(await visit(server)).toMatchObject({ served: true, suite, curve });
    expect(server.exchanges[0]?.peer.tls).toMatchObject({ servername: 'a.test', protocol: 'TLSv1.3', cipher });
  });

  it('finishes although the second datagram of the ClientHello reaches another proxy', async () => {
    await using owner = await startHttp3();
    await using stray = await startHttp3();
    const portOf = ({ address }: Http3Listener) => Number(address.split(':')[1]);
    await using detour = createSocket('udp4');
    let sent = 0;
    // The first datagram is lost, so that the other proxy would be the first to reply.
    using path = await startUdpPath(portOf(owner), {
      loses(_, direction, datagram) {
        if (direction === 'toClient') return false;
        if (++sent === 2) detour.send(datagram, portOf(stray), '127.0.0.1');
        return sent <= 2;
      },
    });
    const strayReplies: Buffer[] = [];
    detour.on('message', (datagram) => {
      strayReplies.push(datagram);
      path.toClient(datagram);
    });
    detour.bind(0, '127.0.0.1');
    expect(await visit(owner, { address: path.address, curves: [0x11ec, 0x1d] })).toMatchObject({ served: true });
    await expect.poll(() => stray.stat('handshakes')).toBe(1);
    expect(strayReplies).toEqual([]);
  });

  it('is not offered without TLS 1.3', async () => {
    await using server = await startHttp3({}, { maxVersion: 'TLSv1.2' });
    const headers = new HeaderList();
    server.listener.transport?.announce?.(headers, 'a.test');
    expect([headers.length, server.logs.join()]).toEqual([0, expect.stringContaining('allow no HTTP/3')]);
  });

  it('fails for another protocol and for a host with passthrough, and is counted', async () => {
    await using server = await startHttp3(withHosts({ 'p.test': { passthrough: 'endpoints/p' } }));
    expect((await visit(server, { alpn: 'hq' })).served).toBe(false);
    expect((await visit(server, { name: 'p.test' })).served).toBe(false);
    expect(server.failures.map(([reason]) => reason)).toEqual(['alpn', 'policy']);
  });

  it('resumes at each proxy of the fleet, but not once certificates are requested', async () => {
    const secret = newTicketSecret();
    await using first = await startHttp3({ secret });
    await using second = await startHttp3({ secret });
    const name = 'resumed.test';
    expect(await visit(first, { name })).toMatchObject({ served: true, resumed: false });
    await expect.poll(async () => (await visit(second, { name })).resumed).toBe(true);
    second.update({ clientAuth: 'required', ca: authority.ca });
    expect((await visit(second, { name })).served).toBe(false);
    for (let round = 0; round < 2; round++) {
      expect(await visit(second, { name, ...pair(authority.client('me')) })).toMatchObject({
        served: true,
        resumed: false,
      });
    }
  });
});

describe('client certificates have the same outcome as over TCP', () => {
  const good = pair(authority.client('good'));
  const expired = pair(authority.client('old', -1));
  const foreign = pair(testAuthority('other').client('stranger'));
  const { ca } = authority;
  const intermediate = `-----BEGIN${deepClient.cert.split('-----BEGIN')[2]}`;

  it.each<[string, Partial<TlsContent>, Partial<Dial>, boolean | null]>([
    ['required and valid', { clientAuth: 'required', ca }, good, true],
    ['required and absent', { clientAuth: 'required', ca }, {}, null],
    ['required and expired', { clientAuth: 'required', ca }, expired, null],
    ['required and foreign', { clientAuth: 'required', ca }, foreign, null],
    ['optional and absent', { clientAuth: 'optional', ca }, {}, false],
    ['optional and foreign', { clientAuth: 'optional', ca }, foreign, null],
    ['requested and foreign', { clientAuth: 'requested', ca }, foreign, false],
    ['with intermediates', { clientAuth: 'required', ca: chainRoot }, deepClient, true],
    ['without a subject', { clientAuth: 'required', ca: chainRoot }, namelessClient, true],
    ['a CA that is no root', { clientAuth: 'required', ca: intermediate }, deepClient, null],
    ['no list of its CA', { clientAuth: 'required', ca: ca + revokingCa, crl: revocationList }, good, null],
  ])('%s', async (_, tls, client, authorized) => {
    await using server = await startHttp3({}, tls);
    await askTls({ port: server.listener.port, servername: 'a.test', ...client });
    await visit(server, client);
    const seen = server.exchanges.map(({ version, peer }) => [version, peer.tls?.authorized]);
    expect(seen).toEqual(authorized === null ? [] : ['1.1', '3'].map((version) => [version, authorized]));
  });

  it.each<[string, number, Partial<Dial>, string]>([
    ['valid', 2, deepClient, ''],
    ['absent', 2, {}, ''],
    ['too deep', 1, deepClient, 'CERT_CHAIN_TOO_LONG'],
    ['expired', 2, expired, 'CERT_HAS_EXPIRED'],
    ['foreign', 2, foreign, 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'],
  ])('for one host: %s', async (_, depth, client, certificateError) => {
    await using server = await startHttp3(
      withHosts({ 'a.test': { clients: { id: 'p', ca: chainRoot + ca, crl: '', depth } } }),
    );
    await askTls({ port: server.listener.port, servername: 'a.test', ...client });
    await visit(server, client);
    await visit(server, { ...client, name: 'b.test' });
    const [tcp, own, other] = server.exchanges.map(({ peer }) => peer.tls);
    const same = { clientPolicy: 'p', certificateError, authorized: tcp?.authorized };
    expect([tcp, own, other]).toMatchObject([same, same, { clientPolicy: undefined, certificate: null }]);
  });

  it('except that X.509 v1 fails the handshake, which sends the client to TCP', async () => {
    await using server = await startHttp3({}, { clientAuth: 'requested', ca: revokingCa });
    expect((await visit(server, goodClient)).served).toBe(false);
  });
});
