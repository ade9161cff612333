import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { beforeAll, describe, expect, it } from 'vitest';
import { FilterBench } from '#test/support/filter-run.ts';
import { testPeer } from '#test/support/pipeline-kit.ts';
import { ConnectionMemory } from '#proxy/exchange/client-memory.ts';
import type { Peer, PeerTls } from '#proxy/exchange/exchange.ts';
import { HeaderList } from '#proxy/exchange/headers.ts';
import { peerOf } from '#proxy/http/server-context.ts';
import { certExtractor } from './filter.ts';

// Made by openssl: the subject has each field that the filter knows, some of them twice. The key is for this test only.
const chain = `-----BEGIN CERTIFICATE-----
MIIBxjCCAWwCFBEfgBJYtciHdtcMJc9K3fi/FLT1MAoGCCqGSM49BAMCMB8xCzAJ
BgNVBAYTAkRFMRAwDgYDVQQDDAdCZXR3ZWVuMCAXDTI2MTIyMjEyMzIwNFoYDzIx
MjYxMTI4MTIzMjA0WjCBqTELMAkGA1UEBhMCREUxDzANBgNVBAgMBkJheWVybjER
MA8GA1UEBwwITcO8bmNoZW4xDjAMBgNVBAkMBVdlZyAxMQ4wDAYDVQQRDAU4MDMz
MTEPMA0GA1UECgwGQSwgIkIiMQwwCgYDVQQLDANvbmUxDDAKBgNVBAsMA3R3bzEL
MAkGA1UEBRMCNDIxDjAMBgNVBAMMBWZpcnN0MQwwCgYDVQQDDANhZGEwWTATBgcq
hkjOPQIBBggqhkjOPQMBBwNCAASfDTh1Gu2XElf96hcdNvC4f2i+Bui53rKvyQrS
oyHcWEoJIESFh5Pv+k5TTsLxZYI5j2qFdzZfFVCJ0wIncjGfMAoGCCqGSM49BAMC
A0gAMEUCIQCEx5U6z+ne3BGZYiOkokVACUH3zAJ2bJjMQmmR6w2JmgIgdF21XQYW
kDv0Yq0TxRYzjKVKOyKGfmV6V+6toEjN8LE=
-----END CERTIFICATE-----
-----BEGIN CERTIFICATE-----
MIIBoTCCAUegAwIBAgIUCule4ipB8V4UZvVNV5LC/g4CchAwCgYIKoZIzj0EAwIw
HjENMAsGA1UECgwEUm9vdDENMAsGA1UEAwwEUm9vdDAgFw0yNjEyMjIxMjMyMDRa
GA8yMTI2MTEyODEyMzIwNFowHzELMAkGA1UEBhMCREUxEDAOBgNVBAMMB0JldHdl
ZW4wWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAASPdTC+AZHVSIsXRtj0w/UXD/e6
ZixepWwKyLlBaHsXag7T9N7hGGXAeOJ8F9HkHrrh9PKqAvvpoAy3A455sXSzo2Aw
XjAPBgNVHRMBAf8EBTADAQH/MAsGA1UdDwQEAwICBDAdBgNVHQ4EFgQU+Kv43zwz
LtxITyPm23PqZJ/XzB0wHwYDVR0jBBgwFoAUt1xezkLOpx5Mx25NEsfHXVevlzEw
CgYIKoZIzj0EAwIDSAAwRQIhANubFTWR83YHsv1+5gKR4Pheksbif9wa5FWtgCG5
FR92AiBspi353AgBSmEvSWd2CDym4U5+x5V8eXzgdm5mqxQfBw==
-----END CERTIFICATE-----`;
const key = `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgA4yDAfS+bX3ps22o
TyCoIsdBqsaMmpW0iqOf9BSPId6hRANCAASfDTh1Gu2XElf96hcdNvC4f2i+Bui5
3rKvyQrSoyHcWEoJIESFh5Pv+k5TTsLxZYI5j2qFdzZfFVCJ0wIncjGf
-----END PRIVATE KEY-----`;

let tls: PeerTls | undefined;

beforeAll(async () => {
  const server = createServer({ key, cert: chain, requestCert: true, rejectUnauthorized: false });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const secured = once(server, 'secureConnection') as Promise<[TLSSocket]>;
  const client = connect({ host: '127.0.0.1', port, key, cert: chain, rejectUnauthorized: false });
  const [socket] = await secured;
  const seen = peerOf(socket, new ConnectionMemory({ shed() {} }, '')).tls;
  if (seen !== undefined) tls = { ...seen, authorized: true };
  client.destroy();
  server.close();
});

/** Headers that go on. The client states one itself. */
function sent(spec: Record<string, unknown>, peer: Peer = { ...testPeer, tls }): string[] {
  const bench = new FilterBench(certExtractor, { certIndex: 0, target: 'subject', headerKey: 'X-Cert', ...spec });
  const headers = HeaderList.of(['x-cert', 'root'], ['X-Other', '1']);
  const run = bench.send('/', { headers }, (ctx) => Object.defineProperty(ctx, 'peer', { value: peer }));
  expect([run.result, run.end]).toEqual(['', 'passed']);
  return headers.names.map((name, i) => `${name}: ${headers.values[i] ?? ''}`).slice(1);
}

describe('CertExtractor', () => {
  it('has the defaults of Easegress', () => {
    expect(sent({ field: 'CommonName', certIndex: undefined, headerKey: undefined })).toContain(
      'tls-subject-CommonName: ada',
    );
  });

  it.each([
    ['Country', ['DE']],
    ['Province', ['Bayern']],
    ['Locality', [Buffer.from('München').toString('latin1')]],
    ['StreetAddress', ['Weg 1']],
    ['PostalCode', ['80331']],
    ['Organization', ['A, "B"']],
    ['OrganizationalUnit', ['one', 'two']],
    ['SerialNumber', ['42']],
    ['CommonName', ['ada']],
  ])('puts %s into the header that the client cannot write', (field, values) => {
    expect(sent({ field })).toEqual(values.map((value) => `X-Cert: ${value}`));
  });

  it.each([
    [1, 'subject', 'Between'],
    [-1, 'subject', 'Between'],
    [-2, 'subject', 'ada'],
    [2, 'subject', 'ada'],
    [-3, 'subject', 'Between'],
    [0, 'issuer', 'Between'],
    [1, 'issuer', 'Root'],
  ])('finds certificate %i of the chain, and its %s', (certIndex, target, name) => {
    expect(sent({ certIndex, target, field: 'CommonName' })).toEqual([`X-Cert: ${name}`]);
  });

  it('adds nothing for a field that the name does not have', () => {
    expect(sent({ target: 'issuer', field: 'PostalCode' })).toEqual([]);
  });

  it.each<[string, () => Peer]>([
    ['without TLS', () => testPeer],
    ['without a certificate', () => ({ ...testPeer, tls: tls && { ...tls, certificate: null } })],
    ['with one that nobody vouches for', () => ({ ...testPeer, tls: tls && { ...tls, authorized: false } })],
  ])('removes what a client %s states', (_, peer) => {
    expect(sent({ field: 'CommonName' }, peer())).toEqual([]);
  });
});
