// Logs requested hosts that have no certificate. Rate-limited per host and in total, because each connection repeats
// the request and clients can send any name. Ignores hosts without a route and those that the default certificate
// covers. Each data thread has one instance.

import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { CertificateContent } from '#proxy/common/contract/units/units.ts';
import type { ServedCertificate } from './tls-contexts.ts';

interface Asked {
  readonly host: string;
  readonly served: ServedCertificate;
  readonly isServed: () => boolean;
}

/** Minimum time between two log lines about the same host. */
const quietMs = 3_600_000;
/** Maximum number of hosts to check in that time. */
const maxHosts = 256;

export class MissingHosts {
  private readonly now: () => number;
  private readonly seen = new Set<string>();
  private since = 0;

  /** `now` returns monotonic milliseconds. */
  constructor(now: () => number) {
    this.now = now;
  }

  /** Whether to log that clients get `served` for `host`. */
  isNews({ host, served, isServed }: Asked): boolean {
    if (this.seen.size > 0 && this.now() - this.since >= quietMs) this.seen.clear();
    // Includes the certificate, because a replaced one may cover other hosts.
    const id = `${host} ${served.name}`;
    if (this.seen.has(id) || this.seen.size >= maxHosts || !hostName.test(host) || !isServed()) return false;
    if (this.seen.size === 0) this.since = this.now();
    this.seen.add(id);
    return !isFor(served.content, host);
  }
}

export function isFor({ certificate }: CertificateContent, host: string): boolean {
  const read = new X509Certificate(certificate);
  return (isIP(host) === 0 ? read.checkHost(host) : read.checkIP(host)) !== undefined;
}

/** Only host names are logged; anything else that a client sends as SNI is not. */
const hostName = /^[a-z0-9._-]{1,253}$/;
