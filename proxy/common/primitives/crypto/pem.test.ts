import { execFileSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { intermediate, root, shop } from '#test/support/fixtures/long-chain.ts';
import { revocationList } from '#test/support/fixtures/revoked.ts';
import { fc } from '#test/support/property.ts';
import { redactedText, withoutSecrets } from '../schema/redact.ts';
import { readCaBundle, readKeyPair, readRevocationLists } from './key-pair.ts';
import { keyTypeOf } from './key-type.ts';
import { readPem, writePem } from './pem.ts';
import { validityOf } from './validity.ts';

const chain = shop.certificate + intermediate;
const both = shop.key + chain;

const layouts: Record<string, (pem: string) => string> = {
  'no line break between blocks': (pem) => pem.replaceAll('-\n-', '--').trim(),
  CRLF: (pem) => pem.replaceAll('\n', '\r\n'),
  CR: (pem) => pem.replaceAll('\n', '\r'),
  'spaces for line breaks': (pem) => pem.replaceAll('\n', ' '),
  'no line breaks': (pem) => pem.replaceAll('\n', ''),
  'escaped line breaks and quotes': (pem) => JSON.stringify(pem),
  'indentation and empty lines': (pem) => pem.replaceAll(/^/gm, '\n \t\u00A0'),
  'a byte order mark before each block': (pem) => pem.replaceAll('-----BEGIN', '\uFEFF$&'),
  'text between blocks': (pem) => pem.replaceAll('-----BEGIN', 'Bag Attributes\n---\n# Zürich, 東京\n$&'),
};
const encodings = [
  (text: string) => Buffer.from(text),
  (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
  (text: string) => Buffer.from(text, 'utf16le').swap16(),
];

describe('PEM', () => {
  it.each(Object.entries(layouts))('is read with %s, in any encoding', (_, layout) => {
    for (const encode of encodings) {
      for (const decoding of ['latin1', 'utf8'] as const) {
        const saved = (pem: string): string => encode(layout(pem)).toString(decoding);
        expect(readKeyPair(saved(both), saved(both))).toMatchObject({ certificate: chain, key: shop.key });
        expect(readCaBundle(saved(root + shop.key + intermediate))).toBe(root + intermediate);
        expect(readRevocationLists(saved(revocationList + both + revocationList))).toBe(revocationList.repeat(2));
        expect(withoutSecrets(saved(both))).toBe(redactedText);
      }
      expect(withoutSecrets(encode(layout(both)).toString('base64'))).toBe(redactedText);
    }
  });

  const openssl = (command: string, input: string): Buffer => execFileSync('openssl', command.split(' '), { input });
  const der = new X509Certificate(root).raw;

  it.each([
    ['binary (DER); convert it with `openssl x509 -inform DER`', () => der],
    ['base64 without BEGIN and END lines', () => Buffer.from(der.toString('base64'))],
    ['base64-encoded once too often', () => Buffer.from(btoa(root))],
    ['`openssl pkcs7 -print_certs`', () => openssl('crl2pkcs7', revocationList)],
    ['`openssl pkcs7 -inform DER -print_certs`', () => openssl('crl2pkcs7 -outform DER', revocationList)],
    ['PKCS#12', () => openssl('pkcs12 -export -nokeys -passout pass:', root)],
    ['Java keystore', () => Buffer.from('feedfeed0000000200000001', 'hex')],
    ['trust settings', () => openssl('x509 -addreject clientAuth', root)],
    ['signing request', () => Buffer.from(writePem('CERTIFICATE REQUEST', der))],
    ['contains a revocation list', () => Buffer.from(root + revocationList)],
  ])('is told from another form: %s', (words, create) => {
    const bytes = create();
    for (const text of [bytes.toString('latin1'), bytes.toString()])
      expect(readCaBundle(text)).toEqual({ fault: expect.stringContaining(words) });
  });

  it.each([
    ['commented out', intermediate.replaceAll(/^(?=.)/gm, '# ')],
    ['disabled in its first line', `old ${intermediate}`],
    ['behind a block that is cut off', `${shop.certificate.slice(0, 200)}\n${intermediate}`],
  ])('does not trust a CA that is %s', (_, rest) => {
    expect(readCaBundle(root + rest)).toBe(root);
  });

  it('is refused if a later revocation list is cut off', () => {
    expect(readRevocationLists(revocationList + revocationList.slice(0, 99))).toHaveProperty('fault');
  });

  it('never throws, and keeps the key out of other fields, however the text is damaged', async () => {
    const whole = both + revocationList;
    const inserted = fc.constantFrom('', 'A', '\n', '-----', '-----END CERTIFICATE-----', '#', '\0', '=');
    const edits = fc.array(fc.tuple(fc.nat(whole.length), fc.nat(2), inserted), { maxLength: 3 });
    const property = fc.property(edits, (changes) => {
      const text = changes.reduce((all, [at, cut, added]) => all.slice(0, at) + added + all.slice(at + cut), whole);
      const shown: unknown[] = [{ ...readKeyPair(text, text), key: '' }];
      for (const kind of ['certificate', 'ca', 'crl'] as const) {
        const pem = readPem(text, kind);
        shown.push(pem, validityOf(text, kind));
      }
      expect(JSON.stringify(shown)).not.toContain(shop.key.split('\n')[2]);
    });
    await fc.assert(property, { numRuns: 300 });
  });

  it('has the dates of a revocation list that OpenSSL finds', () => {
    const lines = openssl('crl -noout -lastupdate -nextupdate', revocationList).toString().split('\n');
    const [notBefore, notAfter] = lines.map((line) => Date.parse(line.replace(/.*=/, '')));
    expect(validityOf(revocationList, 'crl')).toEqual({ notBefore, notAfter });
  });
});

it.each([
  ['rsa', generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey, 'pkcs1'],
  ['prime256v1', createPrivateKey(shop.key), 'sec1'],
  ['secp384r1', generateKeyPairSync('ec', { namedCurve: 'P-384' }).privateKey, 'sec1'],
  ['secp521r1', generateKeyPairSync('ec', { namedCurve: 'P-521' }).privateKey, 'sec1'],
  ['ed25519', generateKeyPairSync('ed25519').privateKey, 'pkcs8'],
] as const)('recognizes a key of type %s in each format', (expected, key, older) => {
  for (const type of ['pkcs8', older] as const)
    expect(keyTypeOf(key.export({ type, format: 'pem' }).toString())).toBe(expected);
});
