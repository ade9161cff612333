import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import { createAuthority, linkAuthorities } from '#proxy/common/primitives/crypto/certificate.ts';
import { listen } from '#proxy/common/process/http-server.ts';
import * as openssl from '#test/support/fixtures/revoked.ts';
import { issueClient, revocationList, testAuthority, tlsContent, validFor } from '#test/support/fixtures/tls.ts';
import { ClientTrust } from './client-verifier.ts';

const root = createAuthority('devices', validFor(365));
const inner = createAuthority('devices', validFor(365));
const intermediate = { certificate: linkAuthorities(root, inner), key: inner.key };
const other = testAuthority('other');
const listOf = (...revoked: (typeof root)[]): string => revocationList(root, 'devices', revoked, validFor(30));

const direct = issueClient(root, 'devices', 'direct', validFor(30));
const belowIntermediate = issueClient(inner, 'devices', 'inner', validFor(30));
const certificates = {
  direct: new X509Certificate(direct.certificate),
  expired: new X509Certificate(issueClient(root, 'devices', 'expired', validFor(-1)).certificate),
  alone: new X509Certificate(belowIntermediate.certificate),
  withChain: Object.defineProperty(new X509Certificate(belowIntermediate.certificate), 'issuerCertificate', {
    value: new X509Certificate(intermediate.certificate),
  }),
  good: new X509Certificate(openssl.goodClient.cert),
  revoked: new X509Certificate(openssl.revokedClient.cert),
  none: undefined,
};
const ofOpenssl = { ca: openssl.revokingCa, crl: openssl.revocationList };

it.each<[string, keyof typeof certificates, Partial<TlsContent>, RegExp | null]>([
  ['an expired certificate', 'expired', {}, null],
  ['a certificate whose CA is one of several', 'direct', { ca: other.ca + root.certificate }, null],
  ['a certificate whose CA is gone', 'direct', { ca: other.ca }, /CA .* removed/],
  ['a certificate whose CA was replaced by one of the same name', 'direct', { ca: inner.certificate }, /removed/],
  ['a certificate on a port that has no CA any more', 'direct', { clientAuth: 'none', ca: '' }, /removed/],
  ['any certificate on a port that only requests one', 'direct', { clientAuth: 'requested', ca: other.ca }, null],
  ['a chain that the client has sent', 'withChain', { crl: listOf(direct) }, null],
  ['a chain through the bundle', 'alone', { ca: root.certificate + intermediate.certificate }, null],
  ['a chain whose intermediate CA has left the bundle', 'alone', {}, /removed/],
  ['a chain whose intermediate CA is revoked', 'withChain', { crl: listOf(intermediate) }, /revoked/],
  ['a serial number in the list of another CA', 'direct', { crl: listOf() + other.revocationList([direct]) }, null],
  ['a CA without a list, beside one that has one', 'direct', { crl: other.revocationList([]) }, /no revocation list/],
  ["a certificate that is not in OpenSSL's list", 'good', ofOpenssl, null],
  ["a certificate in OpenSSL's list", 'revoked', ofOpenssl, /revoked/],
  ['no certificate where one is optional', 'none', { clientAuth: 'optional' }, null],
  ['no certificate where one is now required', 'none', {}, /requires/],
])('judges an open connection with %s', (_, name, settings, expected) => {
  const trust = new ClientTrust(tlsContent({ clientAuth: 'required', ca: root.certificate, ...settings }));
  expect(trust.refusalOf(certificates[name])).toEqual(expected && expect.stringMatching(expected));
});

it('judges the chain of a real connection, however often its certificate has been read', async () => {
  const { certificate: cert, key } = other.server('localhost');
  const server = createServer({ cert, key, requestCert: true, rejectUnauthorized: false });
  const port = await listen(server, { host: '127.0.0.1', port: 0 });
  const chain = { cert: belowIntermediate.certificate + intermediate.certificate, key: belowIntermediate.key };
  const client = connect({ host: '127.0.0.1', port, servername: 'localhost', ca: other.ca, ...chain });
  onTestFinished(() => void (client.destroy(), server.close()));
  const [socket] = await once(server, 'secureConnection');
  const trust = new ClientTrust(tlsContent({ clientAuth: 'required', ca: root.certificate }));
  const judge = () => trust.refusalOf(socket.getPeerX509Certificate());
  expect({ first: judge(), second: judge() }).toEqual({ first: null, second: null });
});
