// Identifies a server by the subject alternative names of its certificate, whatever name was sent as SNI. Node calls the
// check after it has verified the chain. The common name never counts (RFC 9525 2).

import type { PeerCertificate } from 'node:tls';

export type IdentityCheck = (host: string, certificate: Pick<PeerCertificate, 'subjectaltname'>) => Error | undefined;

/** One of the names must match. A name with a colon is a URI, and is compared exactly. */
export function expectAltNames(names: readonly string[]): IdentityCheck {
  const uris = new Set(names.filter((name) => name.includes(':')));
  const hosts = names.filter((name) => !name.includes(':')).map((name) => name.toLowerCase());
  return (_, { subjectaltname = '' }) => {
    // Node writes a value with a comma as a JSON string and escapes the comma, so a value cannot pose as two entries.
    for (const entry of subjectaltname.split(', ')) {
      if (entry.startsWith('URI:') && uris.has(valueOf(entry))) return undefined;
      if (entry.startsWith('DNS:') && hosts.some((host) => sameHost(host, valueOf(entry).toLowerCase())))
        return undefined;
    }
    const error = new Error('the certificate has none of the expected subject alternative names');
    return Object.assign(error, { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  };
}

function valueOf(entry: string): string {
  const text = entry.slice(entry.indexOf(':') + 1);
  return text.startsWith('"') ? String(JSON.parse(text)) : text;
}

function sameHost(expected: string, presented: string): boolean {
  return expected === presented || covers(presented, expected) || covers(expected, presented);
}

/** A wildcard matches exactly one label, and never directly below a top-level domain. */
function covers(pattern: string, host: string): boolean {
  const dot = host.indexOf('.');
  return pattern.startsWith('*.') && pattern.includes('.', 2) && dot > 0 && host.slice(dot) === pattern.slice(1);
}
