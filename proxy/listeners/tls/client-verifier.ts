// The result of verifying a client certificate for a host. OpenSSL has checked the chain during the handshake. Node cannot
// limit its length, so that is checked here. Node cannot verify a chain again either, so ClientTrust does that for the
// open connections of a port whose CAs or revocation lists have changed.

import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { ClientPolicy } from '#proxy/common/contract/units/host-tls.ts';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import { RevokedCertificates } from '#proxy/common/primitives/crypto/validity.ts';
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
      this.authorities ??= authoritiesIn(this.policy.ca);
      return pathToRoot(certificate, this.authorities, this.policy.depth) !== null
        ? result
        : { ...result, error: 'CERT_CHAIN_TOO_LONG' };
    } catch {
      // One of the certificates has a key that OpenSSL cannot decode.
      return { ...result, error: 'UNABLE_TO_DECODE_ISSUER_PUBLIC_KEY' };
    }
  }
}

/**
 * Checks the certificates of open connections against a port's current CAs and revocation lists. Dates are not checked,
 * because an expired certificate or an overdue list ends no open connection.
 */
export class ClientTrust {
  private readonly clientAuth: TlsContent['clientAuth'];
  private readonly authorities: readonly X509Certificate[];
  private readonly revoked: RevokedCertificates | null;

  constructor({ clientAuth, ca, crl }: TlsContent) {
    this.clientAuth = clientAuth;
    this.authorities = authoritiesIn(ca);
    this.revoked = crl === '' ? null : new RevokedCertificates(crl);
  }

  /** Why the port refuses a client that has presented this certificate, or null. */
  refusalOf(leaf: X509Certificate | undefined): string | null {
    const { clientAuth, revoked } = this;
    if (leaf === undefined) return clientAuth === 'required' ? 'the port requires a client certificate' : null;
    if (clientAuth === 'requested') return null;
    const path = pathToRoot(leaf, this.authorities, maxIntermediates);
    if (path === null) return 'the CA of the client certificate was removed';
    // As in OpenSSL, a port that has any revocation list needs a list from every CA of the path.
    const verdicts = revoked === null ? [] : path.map((certificate) => revoked.has(certificate));
    if (verdicts.includes(true)) return 'the client certificate is revoked';
    return verdicts.includes(undefined) ? 'the CA of the client certificate has no revocation list' : null;
  }
}

function authoritiesIn(pem: string): X509Certificate[] {
  return pemBlocks(pem, 'CERTIFICATE').map((block) => new X509Certificate(block));
}

/**
 * The shortest chain from `leaf` to a self-signed certificate among `authorities`, with at most `maxDepth`
 * intermediates. Null if there is none. Checks signatures, because a client could add certificates whose names suggest
 * a shorter chain.
 */
function pathToRoot(
  leaf: X509Certificate,
  authorities: readonly X509Certificate[],
  maxDepth: number,
): X509Certificate[] | null {
  const roots = authorities.filter(({ subject, issuer }) => subject === issuer);
  if (roots.some(({ raw }) => raw.equals(leaf.raw))) return [leaf];
  const unused = new Set([...authorities, ...sentWith(leaf)]);
  let paths = [{ last: leaf, all: [leaf] }];
  for (let depth = 0; depth <= maxDepth && paths.length > 0; depth++) {
    const shorter = paths;
    paths = [...unused].flatMap((ca) => {
      const issued = shorter.find(({ last }) => last.checkIssued(ca) && last.verify(ca.publicKey));
      return issued === undefined ? [] : [{ last: ca, all: [...issued.all, ca] }];
    });
    const complete = paths.find(({ last }) => roots.includes(last));
    if (complete !== undefined) return complete.all;
    for (const { last } of paths) unused.delete(last);
  }
  return null;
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
