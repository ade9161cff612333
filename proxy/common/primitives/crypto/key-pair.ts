// Validates user-supplied TLS material (PEM certificates and keys, CAs, revocation lists, a policy) and describes any
// fault in one sentence, never quoting a key. Expiry is not checked, because there is no clock here. The operator calls
// this when it reads objects; OpenSSL makes the final decision when a proxy builds contexts from the same text.

import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { createSecureContext, getCiphers } from 'node:tls';
import { messageOf } from '../errors.ts';

export interface ReadCertificate {
  /** Lower case: host names, `*.a.io`, addresses. */
  readonly names: readonly string[];
  /** Milliseconds since 1970. */
  readonly notBefore: number;
  readonly notAfter: number;
  /** PEM with the key's certificate first and its issuers in order; absent if the text is already in that order. */
  readonly ordered?: string;
}

/** `mismatch`: both parse, but the key belongs to another certificate. */
export interface KeyPairFault {
  readonly part: 'certificate' | 'key' | 'mismatch';
  /** Follows the name of the field: `is no PEM certificate`. */
  readonly message: string;
}

export function readKeyPair(certificate: string, key: string): ReadCertificate | KeyPairFault {
  const chain = readChain(certificate);
  if (typeof chain === 'string') return { part: 'certificate', message: chain };
  const privateKey = readKey(key);
  if (typeof privateKey === 'string') return { part: 'key', message: privateKey };
  const leaf = chain.find((each) => each.checkPrivateKey(privateKey));
  if (leaf === undefined) return { part: 'mismatch', message: mismatch(chain) };
  const sorted = inOrder(leaf, chain);
  const isOrdered = sorted.every((each, index) => each === chain[index]);
  // Keep any text between the certificates, so that OpenSSL validates it.
  const text = isOrdered ? certificate : `${sorted.join('')}${certificate.replaceAll(blocks, '').trim()}`;
  // Also catches faults that only OpenSSL detects: short keys and weak digests.
  const refused = isPlain(text, chain) ? null : contextFault({ cert: text, key, ca: [] });
  if (refused !== null) return { part: 'certificate', message: `is not accepted by OpenSSL (${refused})` };
  const read = { names: namesOf(leaf), notBefore: Date.parse(leaf.validFrom), notAfter: Date.parse(leaf.validTo) };
  return isOrdered ? read : { ...read, ordered: text };
}

/** Why the text cannot serve as a list of CA certificates. Null if it can. */
export function authorityFault(text: string): string | null {
  const chain = readChain(text);
  if (typeof chain === 'string') return chain;
  const refused = contextFault({ ca: text });
  return refused === null ? null : `is not accepted by OpenSSL (${refused})`;
}

export function revocationFault(text: string): string | null {
  if (!text.includes('-----BEGIN X509 CRL-----'))
    return 'is not a revocation list in PEM format (-----BEGIN X509 CRL-----)';
  return contextFault({ crl: text, ca: [] }) === null ? null : 'is a revocation list that cannot be read';
}

/** Cipher suites that this OpenSSL does not support. */
export function unknownCiphers(ciphers: readonly string[]): readonly string[] {
  knownCiphers ??= new Set(getCiphers());
  const known = knownCiphers;
  return ciphers.filter((name) => !known.has(name.toLowerCase()));
}

let knownCiphers: ReadonlySet<string> | null = null;

/** Key exchange groups that this OpenSSL does not support. */
export function unknownCurves(curves: readonly string[]): readonly string[] {
  return curves.filter((name) => contextFault({ ecdhCurve: name, ca: [] }) !== null);
}

const blocks = /-----BEGIN ([A-Z0-9 ]+)-----[^-]*-----END \1-----/g;

/** Keeps the order of the text. */
function readChain(text: string): readonly [X509Certificate, ...X509Certificate[]] | string {
  const certificates: X509Certificate[] = [];
  for (const [block, label = ''] of text.matchAll(blocks)) {
    if (label.endsWith('PRIVATE KEY')) return 'contains a private key; move it to the field for the key';
    if (label !== 'CERTIFICATE' && label !== 'X509 CERTIFICATE')
      return `contains a ${label.toLowerCase()}; expected certificates`;
    try {
      certificates.push(new X509Certificate(block));
    } catch {
      return `has a certificate that cannot be read (number ${certificates.length + 1})`;
    }
  }
  const [leaf, ...others] = certificates;
  return leaf === undefined ? 'is not a certificate in PEM format (-----BEGIN CERTIFICATE-----)' : [leaf, ...others];
}

/** Clients do not follow longer chains, and searching many certificates for each issuer is slow. */
const maxChainLength = 10;

/** RFC 5246 7.4.2: the sender's certificate, then each one's issuer, then the rest in their original order. */
function inOrder(leaf: X509Certificate, chain: readonly X509Certificate[]): readonly X509Certificate[] {
  const sorted = [leaf];
  const rest = new Set(chain);
  rest.delete(leaf);
  for (let last = leaf; sorted.length < maxChainLength;) {
    const issuer = [...rest].find((each) => last.checkIssued(each));
    if (issuer === undefined) break;
    sorted.push(issuer);
    rest.delete(issuer);
    last = issuer;
  }
  return [...sorted, ...rest];
}

function mismatch(chain: readonly [X509Certificate, ...X509Certificate[]]): string {
  const [first] = chain;
  if (chain.length === 1) {
    return `does not belong to the private key, but to another ${first.publicKey.asymmetricKeyType ?? ''} key`;
  }
  const shown = chain.slice(0, 3).map(({ subject }) => JSON.stringify(commonName(subject).slice(0, 64)));
  const more = chain.length > 3 ? ', …' : '';
  return `has ${chain.length} certificates (${shown.join(', ')}${more}), and none belongs to the private key; add the certificate of the server`;
}

/** True for a strong chain with no other text. OpenSSL accepts it, so its slow check can be skipped. */
function isPlain(text: string, chain: readonly X509Certificate[]): boolean {
  return text.split('-----BEGIN ').length === chain.length + 1 && chain.every(isStrong);
}

function isStrong({ publicKey, signatureAlgorithm }: X509Certificate): boolean {
  const { namedCurve = '', modulusLength = 0 } = publicKey.asymmetricKeyDetails ?? {};
  const key = publicKey.asymmetricKeyType === 'rsa' ? modulusLength >= 2048 : strongCurves.has(namedCurve);
  return key && /sha(?:256|384|512)/i.test(signatureAlgorithm ?? '');
}

const strongCurves: ReadonlySet<string> = new Set(['prime256v1', 'secp384r1', 'secp521r1']);

function readKey(text: string): KeyObject | string {
  if (!/-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----/.test(text)) return 'is not a private key in PEM format';
  if (/-----BEGIN ENCRYPTED PRIVATE KEY-----|^Proc-Type: 4,ENCRYPTED/m.test(text)) {
    return 'is encrypted, which is not supported; decrypt it first (openssl pkey)';
  }
  try {
    return createPrivateKey(text);
  } catch {
    return 'is a private key that cannot be read';
  }
}

/** The names that the certificate covers. The subject counts only if there are no alternative names (RFC 9525 6.3). */
function namesOf(certificate: X509Certificate): readonly string[] {
  const altNames = certificate.subjectAltName;
  if (altNames !== undefined) {
    const names = [...altNames.matchAll(/(?:^|, )(?:DNS|IP Address):("(?:[^"\\]|\\.)*"|[^,]*)/g)];
    return [...new Set(names.map(([, name = '']) => name.toLowerCase()).filter(isName))];
  }
  const common = commonName(certificate.subject).toLowerCase();
  return isName(common) ? [common] : [];
}

function commonName(subject: string): string {
  return /(?:^|\n)CN=(.*)$/m.exec(subject)?.[1] ?? '';
}

function isName(name: string): boolean {
  return /^(?:\*\.)?[a-z0-9._-]+$|^[0-9a-f:.]+$/.test(name);
}

function contextFault(options: Parameters<typeof createSecureContext>[0]): string | null {
  try {
    createSecureContext(options);
    return null;
  } catch (error) {
    const text = messageOf(error);
    // `error:0A00018F:SSL routines::ee key too small`.
    return text.slice(text.lastIndexOf(':') + 1).trim();
  }
}
