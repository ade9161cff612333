// Announces the end of the operator's own CA, after which no proxy can connect. The CA belongs to no object, so its
// finding goes to the log.

import { validityOf } from '#proxy/common/primitives/crypto/validity.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { repeatContained } from '#proxy/common/process/clock.ts';
import type { Authority } from './authority.ts';

const day = 86_400_000;
/** In a cluster, the CA is replaced 90 days before its end, so a warning there means that the replacement has failed. */
const warnMs = 80 * day;

interface ExpiryDeps {
  readonly log: Pick<Log, 'warn'>;
  readonly metrics: Metrics;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
  readonly inCluster: boolean;
}

export function announceExpiry(authority: Pick<Authority, 'certificate' | 'path'>, deps: ExpiryDeps): Disposable {
  const { log, metrics, wallClock, inCluster } = deps;
  const end = (): number => validityOf(authority.certificate, 'ca')?.notAfter ?? Number.POSITIVE_INFINITY;
  metrics.gauge(
    {
      name: 'easegress_certificate_expiry_seconds',
      help: "Seconds until the operator's CA expires; negative once it has.",
    },
    () => [[{ certificate: 'operator-ca' }, Math.round((end() - wallClock()) / 1000)]],
  );
  const remedy = inCluster
    ? 'let the operator update the Secret of the CA, which it then renews itself'
    : 'remove ca.key beside this file, restart the operator, and give every proxy the new ca.pem';
  const check = (): void => {
    const left = end() - wallClock();
    if (left >= warnMs) return;
    const code = left > 0 ? 'CertificateExpiring' : 'CertificateExpired';
    log.warn(
      { code, ca: authority.path, expires: new Date(end()).toISOString(), remedy },
      "proxies cannot connect once the operator's CA has expired",
    );
  };
  check();
  return repeatContained(day, check);
}
