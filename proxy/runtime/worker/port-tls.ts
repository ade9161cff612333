// TLS state that all ports of a data thread share: the secret for session tickets, counters, and a rate-limited log that
// clients cannot flood.

import { handshakeFailures } from '#proxy/listeners/tls/handshake-failure.ts';
import type { CertificateSource, FailedHandshake, TlsDeps } from '#proxy/listeners/tls/tls-acceptor.ts';
import type { ServedCertificate } from '#proxy/listeners/tls/tls-contexts.ts';
import { MissingHosts } from '#proxy/listeners/tls/tls-missing-hosts.ts';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { TicketSecrets, type TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { SeriesHandle } from '#proxy/common/process/metrics/series.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';
import { tlsCell } from './tls-cells.ts';

export interface PortTlsOptions {
  readonly secret: TicketSecret;
  /** Certificate for ports that have no usable one. */
  readonly selfMade: KeyedCertificate;
  readonly mesh?: TlsDeps['mesh'];
  /** Counters of the thread. */
  readonly cells: SeriesHandle;
  readonly log: Log;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
}

/** Minimum interval between log lines about failed handshakes. Each line has the number since the last one. */
const quietMs = 60_000;

export class PortTls {
  private readonly options: PortTlsOptions;
  private readonly tickets: TicketSecrets;
  private readonly selfMade: ServedCertificate;
  private readonly missing = new MissingHosts(() => performance.now());
  private readonly logThrottle = new Throttle(quietMs);
  private suppressed = 0;

  constructor(options: PortTlsOptions) {
    this.options = options;
    this.tickets = new TicketSecrets(options.secret);
    // Names and times are not used for this certificate.
    const content = { ...options.selfMade, names: [], notBefore: 0, notAfter: 0 };
    this.selfMade = { name: 'self-made', content };
  }

  /** From now on, sessions can be resumed on all proxies of the fleet. */
  takeSecret(secret: TicketSecret): void {
    this.tickets.take(secret, this.options.wallClock());
  }

  depsOf(listener: string, certificates: CertificateSource): TlsDeps {
    const { log, wallClock } = this.options;
    return {
      listener,
      certificates,
      tickets: this.tickets,
      mesh: () => this.options.mesh?.() ?? null,
      wallClock,
      onUnusable: (certificate, reason) =>
        log.error({ listener, certificate, reason }, 'certificate is unusable; serving the default one'),
      selfMade: this.selfMade,
      onDefault: (host, served) => {
        if (!this.missing.isNews({ host, served, isServed: () => certificates.isServed(host) })) return;
        log.warn(
          { listener, host, served: served.name },
          'no certificate for this host, so clients get the default one; add one to `tls` of its Ingress or `certificateRefs` of its HTTPServer',
        );
      },
      onFailed: (failure) => this.failed(listener, failure),
      onContext: (change) => this.add(tlsCell.contexts, change),
    };
  }

  private failed(listener: string, { reason, detail, host, client }: FailedHandshake): void {
    this.add(tlsCell.failed + handshakeFailures.indexOf(reason), 1);
    // Load balancers check a port by connecting and closing.
    if (reason === 'closed' && host === '') return;
    if (!this.logThrottle.allows(performance.now())) {
      this.suppressed++;
      return;
    }
    const others = this.suppressed;
    this.suppressed = 0;
    this.options.log.warn(
      { listener, reason, detail, ...(host === '' ? {} : { host }), client, others },
      'a TLS handshake failed; `others` counts the failures since the previous log line',
    );
  }

  private add(index: number, change: number): void {
    const { cells, base } = this.options.cells;
    cells[base + index] = (cells[base + index] as number) + change;
  }
}
