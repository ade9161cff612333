// The fleet's default certificate, served when no host's certificate matches and no default Secret is configured. It is
// stored in the Secret `<release>-default-certificate`, which the first replica creates, so that all replicas compile
// the same bytes. The leader renews it before expiry, and any replica recreates it if it is missing or invalid. Startup
// waits only briefly: until the Secret is available, a replica uses a certificate of its own.

import { selfMadeCertificate, type KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { readKeyPair } from '#proxy/common/primitives/crypto/key-pair.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Leadership } from './election/leadership.ts';
import { OwnObject, type OwnObjectOptions } from './own-object.ts';

export interface DefaultCertificateOptions extends Omit<OwnObjectOptions, 'kind' | 'name' | 'type'> {
  readonly release: string;
  readonly leadership: Leadership;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
  /** Aborts a startup that is waiting for the API server. */
  readonly signal?: AbortSignal;
}

export interface DefaultCertificate extends Disposable {
  readonly pair: KeyedCertificate;
  onChange(listener: () => void): () => void;
}

const dayMs = 86_400_000;
/** Interval for checking expiry and for retrying a failed write. */
const lookMs = 30_000;

/** Milliseconds. */
const certificateTimes = { renewBefore: 30 * dayMs, timeout: 5_000 };

export async function openDefaultCertificate(options: DefaultCertificateOptions): Promise<DefaultCertificate> {
  const keeper = new CertificateKeeper(options);
  try {
    await keeper.open();
    return keeper;
  } catch (error) {
    keeper[Symbol.dispose]();
    throw error;
  }
}

class CertificateKeeper implements DefaultCertificate {
  private readonly options: DefaultCertificateOptions;
  private readonly title: string;
  private readonly object: OwnObject;
  private readonly listeners = new Set<() => void>();
  private readonly stops: readonly (() => void)[];
  private known: KeyedCertificate | null = null;
  private makeshift: KeyedCertificate | null = null;
  private writing = false;
  private complained = '';
  private cancelLook = (): void => undefined;

  constructor(options: DefaultCertificateOptions) {
    const { namespace, release, leadership } = options;
    this.options = options;
    const name = `${release}-default-certificate`;
    this.title = `Secret ${namespace}/${name}`;
    this.object = new OwnObject({ ...options, kind: 'Secret', name, type: 'kubernetes.io/tls' });
    this.stops = [this.object.onChange(() => this.changed()), leadership.onChange(() => void this.renew())];
  }

  get pair(): KeyedCertificate {
    return this.known ?? (this.makeshift ??= selfMadeCertificate(this.options.wallClock()));
  }

  /** Resolves when the certificate is available, or after a short timeout. */
  async open(): Promise<void> {
    const { clock, log, signal } = this.options;
    const late = Promise.withResolvers<void>();
    const cancel = clock.timer(certificateTimes.timeout, late.resolve);
    // The object stays watched even if the wait times out, which is logged below.
    void this.object.open().then(() => this.look());
    try {
      await Promise.race([this.object.until(() => this.known !== null, signal), late.promise]);
    } finally {
      cancel();
    }
    if (this.known === null) {
      log.warn({}, `${this.title} is not available; using a temporary default certificate for this replica`);
    }
  }

  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  [Symbol.dispose](): void {
    this.cancelLook();
    for (const stop of this.stops) stop();
    this.object[Symbol.dispose]();
  }

  private changed(): void {
    const read = this.read();
    if (read !== null && (read.certificate !== this.known?.certificate || read.key !== this.known.key)) {
      this.known = read;
      for (const listener of this.listeners) listener();
    }
    void this.renew();
  }

  private look(): void {
    this.cancelLook();
    void this.renew();
    this.cancelLook = this.options.clock.timer(lookMs, () => this.look());
  }

  private async renew(): Promise<void> {
    const { leadership, wallClock, log } = this.options;
    if (this.writing || this.object.current === undefined) return;
    const read = this.read();
    const ends = read !== null && read.notAfter - wallClock() < certificateTimes.renewBefore;
    // Any replica may create a missing certificate, because there is no leader at the first start.
    if (read !== null && !(ends && leadership.mayWrite())) return;
    this.writing = true;
    try {
      const { certificate, key } = selfMadeCertificate(wallClock());
      await this.object.write({ annotations: {}, data: { 'tls.crt': certificate, 'tls.key': key } });
      this.complained = '';
    } catch (error) {
      const text = messageOf(error);
      if (text !== this.complained) log.warn({ err: error }, `${this.title} cannot be written; retrying`);
      this.complained = text;
    } finally {
      this.writing = false;
    }
  }

  /** Null if the stored certificate cannot be served. */
  private read(): (KeyedCertificate & { readonly notAfter: number }) | null {
    const [certificate, key] = [this.object.text('tls.crt'), this.object.text('tls.key')];
    const checked = readKeyPair(certificate, key);
    return 'part' in checked
      ? null
      : { certificate: checked.certificate, key: checked.key, notAfter: checked.notAfter };
  }
}
