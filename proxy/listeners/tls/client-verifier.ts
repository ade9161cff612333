// The result of verifying a client certificate for a host. OpenSSL has checked the chain during the handshake. Node cannot
// limit its length, so that is checked here.

import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { ClientPolicy } from '#proxy/common/contract/units/host-tls.ts';
import type { HostVerification } from '#proxy/protocols/http/server-context.ts';
import { pemBlocks } from '#proxy/common/primitives/pem-blocks.ts';

/** Further certificates that a client sends do not count as intermediates. */
const maxIntermediates = 16;

export class ClientVerifier {
  private readonly policy: ClientPolicy;
  private authorities: readonly X509Certificate[] | null = null;

  constructor(policy: ClientPolicy) {
    this.policy = policy;
  }

  verify(socket: TLSSocket): HostVerification {
    return this.check(socket.getPeerX509Certificate(), socket.authorized ? '' : String(socket.authorizationError));
  }

  /** `error`: the finding of the TLS library, or ``. */
  check(certificate: X509Certificate | undefined, error: string): HostVerification {
    const result = { policy: this.policy.id, certificate, error: '' };
    if (certificate === undefined) return result;
    if (error !== '') return { ...result, error };
    try {
      return this.isWithinDepth(certificate) ? result : { ...result, error: 'CERT_CHAIN_TOO_LONG' };
    } catch {
      // One of the certificates has a key that OpenSSL cannot decode.
      return { ...result, error: 'UNABLE_TO_DECODE_ISSUER_PUBLIC_KEY' };
    }
  }

  /** Checks signatures, because a client could add certificates whose names suggest a shorter chain. */
  private isWithinDepth(leaf: X509Certificate): boolean {
    this.authorities ??= pemBlocks(this.policy.ca, 'CERTIFICATE').map((pem) => new X509Certificate(pem));
    const roots = this.authorities.filter(({ subject, issuer }) => subject === issuer);
    if (roots.some(({ raw }) => raw.equals(leaf.raw))) return true;
    const unused = new Set([...this.authorities, ...sentWith(leaf)]);
    let level = [leaf];
    for (let depth = 0; depth <= this.policy.depth && level.length > 0; depth++) {
      const issued = level;
      level = [...unused].filter((ca) => issued.some((one) => one.checkIssued(ca) && one.verify(ca.publicKey)));
      if (level.some((ca) => roots.includes(ca))) return true;
      for (const ca of level) unused.delete(ca);
    }
    return false;
  }
}

function sentWith(leaf: X509Certificate): X509Certificate[] {
  const sent: X509Certificate[] = [];
  for (
    let next = leaf.issuerCertificate;
    next !== undefined && sent.length < maxIntermediates;
    next = next.issuerCertificate
  ) {
    sent.push(next);
  }
  return sent.filter(({ ca }) => ca);
}
