import { createPrivateKey } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { intermediate, root, shop } from '#test/support/fixtures/long-chain.ts';
import { revocationList } from '#test/support/fixtures/revoked.ts';
import { weakCertificate, weakKey } from '#test/support/fixtures/weak-pair.ts';
import { issueClient } from '#test/support/fixtures/tls.ts';
import { createAuthority, issueServer } from './certificate.ts';
import { readCaBundle, readKeyPair, readRevocationLists, unknownCiphers, unknownCurves } from './key-pair.ts';

const validity = { from: new Date('2026-01-02T03:04:05Z'), to: new Date('2027-06-07T08:09:10Z') };
const authority = createAuthority('names', validity);
const names = ['a.test', '*.b.test', '10.0.0.1', '2001:db8::1'];
const { certificate, key } = issueServer(authority, 'names', names, validity);
const other = issueServer(authority, 'names', ['c.test'], validity);

function again(form: { cipher?: string; type: 'pkcs8' | 'sec1' }): string {
  const { cipher, type } = form;
  const how = cipher === undefined ? {} : { cipher, passphrase: 'x' };
  return createPrivateKey(key)
    .export({ type, format: 'pem', ...how })
    .toString();
}

describe('a certificate and its key', () => {
  it('yield the names and validity period, in any form of PEM', () => {
    const expected = {
      names: ['a.test', '*.b.test', '10.0.0.1', '2001:db8:0:0:0:0:0:1'],
      notBefore: validity.from.getTime(),
      notAfter: validity.to.getTime(),
    };
    expect(readKeyPair(certificate, key)).toMatchObject(expected);
    expect(readKeyPair(certificate + authority.certificate, key)).toMatchObject(expected);
    expect(readKeyPair(`Subject: a\n${certificate.replaceAll('\n', '\r\n')}`, again({ type: 'sec1' }))).toMatchObject(
      expected,
    );
  });

  it.each([
    ['the root first', [root, intermediate, shop.certificate], [shop.certificate, intermediate, root]],
    [
      'intermediates in the wrong order',
      [shop.certificate, root, intermediate],
      [shop.certificate, intermediate, root],
    ],
    [
      'another one between',
      [shop.certificate, certificate, intermediate],
      [shop.certificate, intermediate, certificate],
    ],
    [
      'the chain of another first',
      [certificate, intermediate, shop.certificate],
      [shop.certificate, intermediate, certificate],
    ],
  ])('are put in the order that TLS requires: %s', (_, given, ordered) => {
    expect(readKeyPair(given.join(''), shop.key)).toMatchObject({
      names: ['shop.test'],
      certificate: ordered.join(''),
    });
    expect(readKeyPair(ordered.join(''), shop.key)).toHaveProperty('certificate', ordered.join(''));
  });

  it('use the subject name if there are no alternative names', () => {
    const client = issueClient(authority, 'names', 'Old.test', validity);
    expect(readKeyPair(client.certificate, client.key)).toMatchObject({ names: ['old.test'] });
    const person = issueClient(authority, 'names', 'Alice Smith', validity);
    expect(readKeyPair(person.certificate, person.key)).toMatchObject({ names: [] });
  });

  it.each([
    ['the key of another', certificate, other.key, 'mismatch', 'does not belong to the private key'],
    [
      'a chain without its certificate',
      root + intermediate,
      key,
      'mismatch',
      'has 2 certificates ("Root", "Intermediate"), and none belongs to the private key; add the certificate of the server',
    ],
    [
      'something after a chain in the wrong order',
      `${authority.certificate}${certificate}-----BEGIN CERTIFICATE-----\n`,
      key,
      'certificate',
      'number 3',
    ],
    ['a key too short', weakCertificate, weakKey, 'certificate', 'is not accepted by OpenSSL (ee key too small)'],
    ['something after the chain', `${certificate}-----BEGIN CERTIFICATE-----\n`, key, 'certificate', 'number 2'],
    ['no text', '', key, 'certificate', 'is not a certificate in PEM'],
    ['another text', 'hello', key, 'certificate', 'is not a certificate in PEM'],
    ['a PEM cut short', certificate.slice(0, 300), key, 'certificate', 'number 1'],
    ['a PEM with a fault', certificate.replace(/M/, 'A'), key, 'certificate', 'number 1'],
    ['a chain with a fault', certificate + authority.certificate.replace(/M/, 'A'), key, 'certificate', 'number 2'],
    ['a key in the place of the certificate', key, key, 'certificate', 'contains a private key'],
    [
      'a certificate in the place of the key',
      certificate,
      certificate,
      'key',
      'contains a certificate; expected a private key',
    ],
    ['no key', certificate, '', 'key', 'is not a private key in PEM format'],
    ['a key cut short', certificate, `${key.slice(0, 60)}\n-----END PRIVATE KEY-----\n`, 'key', 'cannot be read'],
    ['an encrypted key', certificate, again({ type: 'pkcs8', cipher: 'aes-256-cbc' }), 'key', 'is encrypted'],
    ['a key encrypted the old way', certificate, again({ type: 'sec1', cipher: 'aes-256-cbc' }), 'key', 'is encrypted'],
  ])('are reported as invalid for %s, without revealing any part of the key', (...[, cert, secret, part, text]) => {
    const fault = readKeyPair(cert, secret);
    expect(fault).toMatchObject({ part, message: expect.stringContaining(text) });
    for (const line of [...key.split('\n').slice(1, -2), ...other.key.split('\n').slice(1, -2)]) {
      expect(JSON.stringify(fault)).not.toContain(line.slice(0, 16));
    }
  });
});

describe('validation of other TLS settings', () => {
  it('accepts a CA, or reports what it found instead', () => {
    expect(readCaBundle(authority.certificate)).toBe(authority.certificate);
    expect(readCaBundle(authority.certificate + other.certificate)).toBe(authority.certificate + other.certificate);
    expect(readCaBundle('hello')).toEqual({ fault: expect.stringContaining('is not a certificate in PEM') });
    expect(readCaBundle(key)).toEqual({ fault: expect.stringContaining('private key') });
  });

  it('recognizes a revocation list', () => {
    expect(readRevocationLists(revocationList)).toBe(revocationList);
    expect(readRevocationLists(certificate)).toEqual({
      fault: expect.stringContaining('expected a revocation list in PEM'),
    });
    expect(readRevocationLists(revocationList.replace(/M/, 'A'))).toEqual({
      fault: expect.stringContaining('that cannot be read'),
    });
  });

  it('reports cipher and curve names that OpenSSL does not know', () => {
    expect(unknownCiphers(['TLS_AES_128_GCM_SHA256', 'ECDHE-RSA-AES128-GCM-SHA256', 'RC4', 'HIGH:!aNULL'])).toEqual([
      'RC4',
      'HIGH:!aNULL',
    ]);
    expect(unknownCurves(['X25519MLKEM768', 'X25519', 'prime256v1', 'x', 'P-256:x'])).toEqual(['x', 'P-256:x']);
  });
});
