// Validates user-supplied TLS material (PEM certificates and keys, CAs, revocation lists, a policy) and describes any
// fault in one sentence, never quoting a key. Expiry is not checked, because there is no clock here. The operator calls
// this when it reads objects, and sends proxies the canonical PEM that was validated (pem.ts).

import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { createSecureContext, getCiphers } from 'node:tls';
import { messageOf } from '../errors.ts';
import { pemBlocks } from '../pem-blocks.ts';
import { describeDamage, foreignBlockFault, type PemFault, readPem } from './pem.ts';

export interface ReadCertificate {
  /** Lower case: host names, `*.a.io`, addresses. */
  readonly names: readonly string[];
  /** Milliseconds since 1970. */
  readonly notBefore: number;
  readonly notAfter: number;
}

/** Both texts are canonical PEM. */
export interface KeyPair extends ReadCertificate {
  /** The key's certificate first, and then its issuers in order. */
  readonly certificate: string;
  readonly key: string;
}

/** `mismatch`: both parse, but the key belongs to another certificate. */
export interface KeyPairFault {
  readonly part: 'certificate' | 'key' | 'mismatch';
  /** Follows the name of the field: `is no PEM certificate`. */
  readonly message: string;
}

export function readKeyPair(certificateText: string, keyText: string): KeyPair | KeyPairFault {
  const chain = readChain(certificateText, 'certificate');
  if ('fault' in chain) return { part: 'certificate', message: chain.fault };
  const key = readPem(keyText, 'key');
  if (typeof key !== 'string') return { part: 'key', message: key.fault };
  const privateKey = parseKey(key);
  if (privateKey === null) return { part: 'key', message: describeDamage('private key', 0) };
  const leaf = chain.find((each) => each.checkPrivateKey(privateKey));
  if (leaf === undefined) return { part: 'mismatch', message: mismatch(chain) };
  const certificate = inOrder(leaf, chain).join('');
  // OpenSSL's check is slow, and can only object to short keys and weak digests.
  const refused = chain.every(isStrong) ? null : contextFault({ cert: certificate, key, ca: [] });
  if (refused !== null) return { part: 'certificate', message: `is not accepted by OpenSSL (${refused})` };
  const [notBefore, notAfter] = [Date.parse(leaf.validFrom), Date.parse(leaf.validTo)];
  return { certificate, key, names: namesOf(leaf), notBefore, notAfter };
}

/** Returns a bundle of CA certificates as canonical PEM. */
export function readCaBundle(text: string): string | PemFault {
  const chain = readChain(text, 'ca');
  return 'fault' in chain ? chain : chain.join('');
}

/** The TLS settings of a client, in the form that Node takes. */
export interface ClientMaterial {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

/** Reads the CAs, certificate and key with which the gateway connects to a server. `` stands for a field that is not set. */
export function readClientMaterial(
  caText: string,
  certificate: string,
  key: string,
): ClientMaterial | (PemFault & { readonly field: 'rootCertBase64' | 'certBase64' | 'keyBase64' }) {
  // A secure context accepts any text as CAs, and then silently trusts nothing.
  const ca = caText === '' ? '' : readCaBundle(caText);
  if (typeof ca !== 'string') return { field: 'rootCertBase64', ...ca };
  const trust = ca === '' ? {} : { ca };
  if (certificate === '' && key === '') return trust;
  const pair = readKeyPair(certificate, key);
  if ('part' in pair) return { field: pair.part === 'key' ? 'keyBase64' : 'certBase64', fault: pair.message };
  return { ...trust, cert: pair.certificate, key: pair.key };
}

/** Returns one or more revocation lists as canonical PEM. */
export function readRevocationLists(text: string): string | PemFault {
  const pem = readPem(text, 'crl');
  if (typeof pem !== 'string') return pem;
  const damaged = pemBlocks(pem, 'X509 CRL').findIndex((crl) => contextFault({ crl, ca: [] }) !== null);
  return damaged === -1 ? pem : { fault: describeDamage('revocation list', damaged) };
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

/** Keeps the order of the text. The list is never empty. */
function readChain(text: string, kind: 'certificate' | 'ca'): readonly X509Certificate[] | PemFault {
  const pem = readPem(text, kind);
  if (typeof pem !== 'string') return pem;
  const fault = foreignBlockFault(text, kind);
  if (fault !== null) return { fault };
  const certificates: X509Certificate[] = [];
  for (const block of pemBlocks(pem, 'CERTIFICATE')) {
    try {
      certificates.push(new X509Certificate(block));
    } catch {
      return { fault: describeDamage('certificate', certificates.length) };
    }
  }
  return certificates;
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

function mismatch(chain: readonly X509Certificate[]): string {
  const [first] = chain;
  if (chain.length === 1) {
    return `does not belong to the private key, but to another ${publicKeyOf(first)?.asymmetricKeyType ?? ''} key; use the matching key`;
  }
  const shown = chain.slice(0, 3).map(({ subject }) => JSON.stringify(commonName(subject).slice(0, 64)));
  const more = chain.length > 3 ? ', …' : '';
  return `has ${chain.length} certificates (${shown.join(', ')}${more}), and none belongs to the private key; add the certificate of the server`;
}

/** Undefined if OpenSSL cannot decode the key. */
function publicKeyOf(certificate: X509Certificate | undefined): KeyObject | undefined {
  try {
    return certificate?.publicKey;
  } catch {
    return undefined;
  }
}

function isStrong(certificate: X509Certificate): boolean {
  const publicKey = publicKeyOf(certificate);
  const { namedCurve = '', modulusLength = 0 } = publicKey?.asymmetricKeyDetails ?? {};
  const key = publicKey?.asymmetricKeyType === 'rsa' ? modulusLength >= 2048 : strongCurves.has(namedCurve);
  return key && /sha(?:256|384|512)/i.test(certificate.signatureAlgorithm ?? '');
}

const strongCurves: ReadonlySet<string> = new Set(['prime256v1', 'secp384r1', 'secp521r1']);

function parseKey(pem: string): KeyObject | null {
  try {
    return createPrivateKey(pem);
  } catch {
    return null;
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

/** Why OpenSSL refuses these options. Null if it accepts them. */
export function contextFault(options: Parameters<typeof createSecureContext>[0]): string | null {
  try {
    createSecureContext(options);
    return null;
  } catch (error) {
    const text = messageOf(error);
    // `error:0A00018F:SSL routines::ee key too small`.
    return text.slice(text.lastIndexOf(':') + 1).trim();
  }
}
