// CAs for client certificates in the form that webpki needs. It trusts every CA that it is given, and ignores their dates.
// OpenSSL wants a chain up to a self-signed CA that is valid now, so only those become roots.

import { X509Certificate } from 'node:crypto';
import { pemBlocks } from '#proxy/common/primitives/pem-blocks.ts';

/** OpenSSL's names for verification errors, indexed by the result of `finding` in quic/src/clients.rs. */
export const findings: readonly string[] = [
  '',
  'CERT_HAS_EXPIRED',
  'CERT_NOT_YET_VALID',
  'CERT_REVOKED',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'CERT_SIGNATURE_FAILURE',
  'INVALID_PURPOSE',
  'UNABLE_TO_GET_CRL',
  'CRL_HAS_EXPIRED',
];

export interface Trust {
  /** The key under which the QUIC module caches these CAs. */
  readonly number: number;
  /** PEM: roots, other CAs, and revocation lists. */
  readonly parts: readonly string[];
  /** When a root becomes valid or expires, in milliseconds since 1970. */
  readonly until: number;
}

const known = new WeakMap<object, Trust>();
let lastNumber = 0;

export function trustOf(policy: { readonly ca: string; readonly crl: string }, now: number): Trust {
  const former = known.get(policy);
  if (former !== undefined && now < former.until) return former;
  const all = pemBlocks(policy.ca, 'CERTIFICATE').map((pem) => new X509Certificate(pem));
  const roots = all.filter(({ subject, issuer }) => subject === issuer);
  const valid = roots.filter((root) => root.validFromDate.getTime() <= now && now < root.validToDate.getTime());
  const dates = roots.flatMap((root) => [root.validFromDate.getTime(), root.validToDate.getTime()]);
  const parts = [valid.join(''), all.filter((ca) => !roots.includes(ca)).join(''), policy.crl];
  const trust = { number: ++lastNumber, parts, until: Math.min(...dates.filter((date) => date > now)) };
  known.set(policy, trust);
  return trust;
}

/** Reads DER certificates, each behind four bytes of length, and links them as Node does for a TLS socket. */
export function readChain(data: Buffer): X509Certificate | undefined {
  const chain: X509Certificate[] = [];
  for (let at = 0; at < data.length; at += 4 + data.readUInt32LE(at)) {
    const value = new X509Certificate(data.subarray(at + 4, at + 4 + data.readUInt32LE(at)));
    const issued = chain.at(-1);
    if (issued !== undefined) Object.defineProperty(issued, 'issuerCertificate', { value });
    chain.push(value);
  }
  return chain[0];
}
