// Link certificates: each CA, signed by the one before it. A server that sends them is accepted by clients that only know
// an earlier CA, such as a sidecar that got its CA when its Pod was created.

import { createPublicKey, X509Certificate } from 'node:crypto';
import { linkAuthorities, type KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { pemBlocks } from '#proxy/common/primitives/pem-blocks.ts';

/** A client may miss this many rotations. */
const maxLinks = 8;

/** The links as PEM, newest first, after `next` has replaced `previous`. `links` are those of `previous`. */
export function linksAfter(previous: KeyedCertificate, next: KeyedCertificate, links: string): string {
  if (previous.certificate === next.certificate) return links;
  return linkAuthorities(previous, next) + newestLinks(links, maxLinks - 1);
}

export function newestLinks(links: string, count: number): string {
  return pemBlocks(links, 'CERTIFICATE')
    .slice(0, count)
    .map((link) => `${link.trim()}\n`)
    .join('');
}

/** Whether the links are readable and start at this CA. */
export function linksBelongTo(links: string, { key }: KeyedCertificate): boolean {
  try {
    const [first] = pemBlocks(links, 'CERTIFICATE').map((link) => new X509Certificate(link));
    return first?.publicKey.equals(createPublicKey(key)) === true;
  } catch {
    return false; // The CA works without links.
  }
}
