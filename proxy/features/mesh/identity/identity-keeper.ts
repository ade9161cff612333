// Gets the mesh certificate of this process and renews it. Each certificate has a new key, which never leaves the process
// and its state folder. While no operator answers, the current certificate stays in use.
//
//   load ─▶ start ─▶ new key ─▶ request ─▶ use, save ─▶ wait for about two thirds of its life ─▶ new key …
//                                  └─ fails ─▶ back-off, next operator
//
// A certificate is misdated if its dates exclude the present on the clock of this process. Either that clock or the
// operator's is wrong. The process cannot tell which, so it uses the certificate for lack of a better one, and asks again.

import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { MeshCredentials } from '#proxy/common/contract/mesh-identity.ts';
import { serviceClaimHeader, type MeshServiceName } from '#proxy/common/contract/sidecar.ts';
import { backOff } from '#proxy/common/primitives/back-off.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { lookupAddresses } from '#proxy/common/process/dns/lookup.ts';
import { OperatorAddresses } from '#proxy/runtime/sources/operator-addresses.ts';
import { reconnectDelay, firstToken } from '#proxy/runtime/sources/stream.ts';
import { requestCertificate, type Signed } from './signing-client.ts';
import { isUsable, loadIdentity, saveIdentity, type StoredIdentity } from './stored-identity.ts';

export interface KeeperOptions {
  readonly operator: readonly string[];
  readonly tokenFile: string;
  readonly caFile: string;
  /** PEM, instead of `caFile`. */
  readonly ca: string;
  /** Null for a gateway proxy. */
  readonly member: MeshServiceName | null;
  readonly stateDir: string;
  readonly log: Log;
  readonly use: (credentials: MeshCredentials) => void;
  /** Issues a certificate for the key. Tests set this function, so that no operator is asked. */
  readonly sign?: (publicKey: string) => Promise<Signed>;
}

const retryTimes = { firstWait: 100, maxWait: 30_000 };
/** Shorter waits while there is no certificate, because requests fail without one. */
const urgentTimes = { firstWait: 100, maxWait: 2_000 };
/** A misdated certificate is renewed as if its lifetime were `firstMs`. That time doubles with each further one. */
const misdatedLifetimes = { firstMs: 3_000, maxMs: 180_000 };
/** Timers do not advance while a machine sleeps, so the wall clock is checked at this interval. */
const maxSleepMs = 60_000;
/** How long a gateway proxy delays its readiness. Its other routes do not depend on the mesh. */
const gatewayTimeoutMs = 5_000;

interface HeldIdentity extends StoredIdentity {
  /** The dates in the certificate, in milliseconds since 1970. */
  readonly notBefore: number;
  readonly notAfter: number;
  /** `Date.now() - performance.now()` when the certificate arrived. msUntil() converts monotonic time with it. */
  readonly clockOffset: number;
}

export class IdentityKeeper implements AsyncDisposable {
  private readonly options: KeeperOptions;
  private readonly owner: string;
  private readonly operators: OperatorAddresses;
  private readonly stopped = new AbortController();
  private readonly first = Promise.withResolvers<void>();
  /** Resolves when there is a certificate. */
  readonly certified = this.first.promise;
  private readonly counts = { signed: 0, failed: 0 };
  private identity: HeldIdentity | null = null;
  /** How many new certificates in a row had dates that disagree with this process's clock. */
  private misdatedInARow = 0;
  private running: Promise<void> | null = null;
  private renewing: Promise<boolean> | null = null;
  /** Whether to ask for the roots before the certificate is due. */
  private rootsInDoubt = false;
  /** Ends the wait for the next renewal. */
  private wakeUp = (): void => {};
  private delaysReadiness = false;
  private lastError = '';

  constructor(options: KeeperOptions) {
    this.options = options;
    const { operator: addresses, log } = options;
    this.operators = new OperatorAddresses({ addresses, log, random: Math.random, resolve: lookupAddresses });
    this.owner = sha256(JSON.stringify([options.member, options.ca])).toString('hex');
  }

  /** Also used for the push stream. The operator's current CAs replace an inline CA, which cannot be updated. */
  readonly readCa = async (): Promise<string> => {
    const { ca, caFile } = this.options;
    return ca === '' ? readFile(caFile, 'utf8') : (this.identity?.operatorCa ?? ca);
  };

  /** An operator may have a new root after a restore. If so, the certificate is renewed at once. */
  readonly checkRoots = (): void => {
    this.rootsInDoubt = true;
    this.wakeUp();
  };

  /** Also used for the push stream. */
  get headers(): Readonly<Record<string, string>> {
    const { member } = this.options;
    return member === null ? {} : { [serviceClaimHeader]: `${member.namespace}/${member.name}` };
  }

  /** Uses the stored certificate until an operator responds. It may belong to a previous root or ServiceAccount. */
  async load(): Promise<void> {
    const stored = await loadIdentity(this.options.stateDir, this.owner);
    this.identity = stored === null ? null : hold({ ...stored, renewAt: 0 });
    if (this.identity !== null && this.isValid) this.use(this.identity);
  }

  /** `serving`: the process may already be ready, and must then stay ready. */
  start(serving = false): void {
    if (this.running !== null || this.stopped.signal.aborted) return;
    this.delaysReadiness = !serving && !this.isValid;
    if (this.options.member === null) setTimeout(() => (this.delaysReadiness = false), gatewayTimeoutMs).unref();
    this.running = this.run();
  }

  /** Requests a new certificate, unless a request is already running. Resolves to true on success. */
  renew(onlyForNewRoots = false): Promise<boolean> {
    return (this.renewing ??= this.tryRenewal(onlyForNewRoots).finally(() => (this.renewing = null)));
  }

  notReady(): string | null {
    const cause = this.lastError === '' ? '' : `: ${this.lastError}`;
    if (this.options.member !== null && this.hasExpired) {
      return `the certificate of the mesh has expired, and no operator has renewed it${cause}`;
    }
    return this.delaysReadiness ? `waiting for a certificate of the mesh${cause}` : null;
  }

  register(metrics: Metrics): void {
    metrics.gauge(
      {
        name: 'easegress_proxy_mesh_certificate_expiry_timestamp_seconds',
        help: 'When the mesh certificate of this proxy expires.',
      },
      () => (this.identity === null ? [] : [[{}, Math.floor(this.identity.notAfter / 1000)]]),
    );
    metrics.counter(
      { name: 'easegress_proxy_mesh_certificate_requests_total', help: 'Requests for a mesh certificate, by outcome.' },
      () => (this.running === null ? [] : Object.entries(this.counts).map(([outcome, count]) => [{ outcome }, count])),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stopped.abort();
    this.wakeUp();
    await Promise.all([this.running, this.renewing]);
  }

  private get isValid(): boolean {
    return this.msUntil('expiresAt') > 0;
  }

  /** Follows the clock that is further on: the wall clock may be set back, and the monotonic clock stops during sleep. */
  private msUntil(time: 'renewAt' | 'expiresAt'): number {
    const { identity } = this;
    return identity === null ? 0 : identity[time] - Math.max(Date.now(), performance.now() + identity.clockOffset);
  }

  private get isMisdated(): boolean {
    return this.identity !== null && misdatingOf(this.identity) !== null;
  }

  private get hasExpired(): boolean {
    return this.identity !== null && !this.isValid;
  }

  private async run(): Promise<void> {
    const { signal } = this.stopped;
    let failures = 0;
    let wasExpired = false;
    while (!signal.aborted) {
      const hasBecomeMisdated = this.isMisdated && this.misdatedInARow === 0;
      let waitMs = hasBecomeMisdated ? 0 : this.msUntil('renewAt');
      const woken = Promise.withResolvers<void>();
      this.wakeUp = woken.resolve;
      if (waitMs <= 0 || this.rootsInDoubt || failures > 0) {
        this.rootsInDoubt = false;
        failures = (await this.renew(waitMs > 0)) ? 0 : failures + 1;
        waitMs = reconnectDelay(failures, this.isValid ? retryTimes : urgentTimes, Math.random);
        if (this.hasExpired && !wasExpired && !signal.aborted) {
          const message = 'the mesh certificate has expired; calls with mutual TLS fail until an operator renews it';
          this.options.log.error({ reason: this.lastError }, message);
        }
        wasExpired = this.hasExpired;
      }
      const timer = setTimeout(woken.resolve, Math.min(waitMs, maxSleepMs)).unref();
      await woken.promise;
      clearTimeout(timer);
    }
  }

  private async tryRenewal(onlyForNewRoots: boolean): Promise<boolean> {
    const { log, stateDir } = this.options;
    const address = await this.operators.next();
    let identity: HeldIdentity;
    try {
      identity = await this.request(address);
    } catch (error) {
      if (this.stopped.signal.aborted) return false;
      this.counts.failed++;
      const reason = messageOf(error);
      if (reason !== this.lastError) log.warn({ operator: address, reason }, 'cannot get a mesh certificate; retrying');
      this.lastError = reason;
      return false;
    }
    this.counts.signed++;
    this.lastError = '';
    if (onlyForNewRoots && identity.roots === this.identity?.roots) return true;
    this.identity = identity;
    this.use(identity);
    const misdating = misdatingOf(identity);
    this.misdatedInARow = misdating === null ? 0 : this.misdatedInARow + 1;
    if (misdating === null)
      log.info({ expires: new Date(identity.notAfter).toISOString() }, 'received a mesh certificate');
    else if (this.misdatedInARow === 1)
      log.warn({ reason: misdating }, 'using a misdated mesh certificate; asking again');
    await saveIdentity(stateDir, identity).catch((error: unknown) => {
      log.warn({ err: error }, 'cannot save the mesh certificate; a restart will need an operator');
    });
    return true;
  }

  private async request(address: string): Promise<HeldIdentity> {
    const { publicKey, privateKey: key } = generateKeyPairSync('ec', {
      namedCurve: 'P-256',
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    const signed = await (this.options.sign?.(publicKey) ?? this.askOperator(address, publicKey));
    const { certificate, roots, operatorCa, validForMs } = signed;
    const now = Date.now();
    const stored = { owner: this.owner, certificate, key, roots, operatorCa, renewAt: 0, expiresAt: now + validForMs };
    if (!isUsable(stored)) throw new Error('the operator has sent a certificate that cannot be used');
    const identity = hold(stored);
    const misdating = misdatingOf(identity);
    // An expired certificate never replaces one that works.
    if (misdating !== null && identity.notAfter < now && this.isValid && !this.isMisdated) throw new Error(misdating);
    // If the clocks differ by less than the lifetime, `notAfter` may come before `validForMs` has passed.
    const { firstMs, maxMs } = misdatedLifetimes;
    const datedMs =
      misdating === null ? Math.max(identity.notAfter - now, maxMs) : backOff(firstMs, maxMs, this.misdatedInARow);
    // The jitter keeps Pods that started together from renewing together.
    return { ...identity, renewAt: now + Math.min(validForMs, datedMs) * (0.62 + 0.1 * Math.random()) };
  }

  private async askOperator(address: string, publicKey: string): Promise<Signed> {
    const [ca, token] = [await this.readCa(), firstToken(await readFile(this.options.tokenFile, 'utf8'))];
    return requestCertificate({ address, ca, token, headers: this.headers, publicKey, signal: this.stopped.signal });
  }

  private use({ certificate, key, roots }: StoredIdentity): void {
    this.options.use({ certificate, key, roots });
    this.delaysReadiness = false;
    this.first.resolve();
  }
}

function hold(stored: StoredIdentity): HeldIdentity {
  const { validFromDate, validToDate } = new X509Certificate(stored.certificate);
  const clockOffset = Date.now() - performance.now();
  return { ...stored, notBefore: validFromDate.getTime(), notAfter: validToDate.getTime(), clockOffset };
}

/** Why the certificate's dates exclude the present, as a message for the log. Null if they include it. */
function misdatingOf({ notBefore, notAfter }: HeldIdentity): string | null {
  const now = Date.now();
  if (now >= notBefore && now <= notAfter) return null;
  const state = now < notBefore ? 'is not valid yet' : 'has already expired';
  return `by the clock of this machine, the operator's certificate ${state}; correct this clock or the operator's`;
}
