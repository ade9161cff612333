// Gets the mesh certificate of this process and renews it. Each certificate has a new key, which never leaves the process
// and its state folder. While no operator answers, the current certificate stays in use.
//
//   load ─▶ start ─▶ new key ─▶ request ─▶ use, save ─▶ wait for about two thirds of its life ─▶ new key …
//                                  └─ fails ─▶ back-off, next operator

import { generateKeyPairSync } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import type { MeshCredentials } from '#proxy/common/contract/mesh-identity.ts';
import { serviceClaimHeader, type MeshServiceName } from '#proxy/common/contract/sidecar.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { lookupAddresses } from '#proxy/common/process/dns/lookup.ts';
import { OperatorAddresses } from '#proxy/runtime/sources/operator-addresses.ts';
import { reconnectDelay, firstToken } from '#proxy/runtime/sources/stream.ts';
import { requestCertificate } from './signing-client.ts';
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
}

const retryTimes = { firstWait: 100, maxWait: 30_000 };
/** Shorter waits while there is no certificate, because requests fail without one. */
const urgentTimes = { firstWait: 100, maxWait: 2_000 };
/** Timers do not advance while a machine sleeps, so the wall clock is checked at this interval. */
const maxSleepMs = 60_000;
/** How long a gateway proxy delays its readiness. Its other routes do not depend on the mesh. */
const gatewayTimeoutMs = 5_000;

export class IdentityKeeper implements AsyncDisposable {
  private readonly options: KeeperOptions;
  private readonly owner: string;
  private readonly operators: OperatorAddresses;
  private readonly stopped = new AbortController();
  private readonly first = Promise.withResolvers<void>();
  /** Resolves when there is a certificate. */
  readonly certified = this.first.promise;
  private readonly counts = { signed: 0, failed: 0 };
  private identity: StoredIdentity | null = null;
  private running: Promise<void> | null = null;
  private renewing: Promise<boolean> | null = null;
  /** Whether to ask for the roots before the certificate is due. */
  private rootsInDoubt = false;
  private wakeUp = new AbortController();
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
    this.wakeUp.abort();
  };

  /** Also used for the push stream. */
  get headers(): Readonly<Record<string, string>> {
    const { member } = this.options;
    return member === null ? {} : { [serviceClaimHeader]: `${member.namespace}/${member.name}` };
  }

  /** Uses the stored certificate until an operator responds. It may belong to a previous root or ServiceAccount. */
  async load(): Promise<void> {
    const stored = await loadIdentity(this.options.stateDir, this.owner);
    this.identity = stored === null ? null : { ...stored, renewAt: 0 };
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
      () => (this.identity === null ? [] : [[{}, Math.floor(this.identity.expiresAt / 1000)]]),
    );
    metrics.counter(
      { name: 'easegress_proxy_mesh_certificate_requests_total', help: 'Requests for a mesh certificate, by outcome.' },
      () => (this.running === null ? [] : Object.entries(this.counts).map(([outcome, count]) => [{ outcome }, count])),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stopped.abort();
    this.wakeUp.abort();
    await Promise.all([this.running, this.renewing]);
  }

  private get isValid(): boolean {
    return (this.identity?.expiresAt ?? 0) > Date.now();
  }

  private get hasExpired(): boolean {
    return this.identity !== null && !this.isValid;
  }

  private async run(): Promise<void> {
    const { signal } = this.stopped;
    let failures = 0;
    let wasExpired = false;
    while (!signal.aborted) {
      let waitMs = (this.identity?.renewAt ?? 0) - Date.now();
      this.wakeUp = new AbortController();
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
      // The sleep only rejects when it is ended early.
      await delay(Math.min(waitMs, maxSleepMs), undefined, { signal: this.wakeUp.signal, ref: false }).catch(() => {});
    }
  }

  private async tryRenewal(onlyForNewRoots: boolean): Promise<boolean> {
    const { log, stateDir } = this.options;
    const address = await this.operators.next();
    let identity: StoredIdentity;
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
    log.info({ expires: new Date(identity.expiresAt).toISOString() }, 'received a mesh certificate');
    await saveIdentity(stateDir, identity).catch((error: unknown) => {
      log.warn({ err: error }, 'cannot save the mesh certificate; a restart will need an operator');
    });
    return true;
  }

  private async request(address: string): Promise<StoredIdentity> {
    const { publicKey, privateKey: key } = generateKeyPairSync('ec', {
      namedCurve: 'P-256',
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    const [ca, token] = [await this.readCa(), firstToken(await readFile(this.options.tokenFile, 'utf8'))];
    const { headers, stopped } = this;
    const signed = await requestCertificate({ address, ca, token, headers, publicKey, signal: stopped.signal });
    const { certificate, roots, operatorCa, validForMs } = signed;
    const now = Date.now();
    // The jitter keeps Pods that started together from renewing together.
    const renewAt = now + validForMs * (0.62 + 0.1 * Math.random());
    const identity = { owner: this.owner, certificate, key, roots, operatorCa, renewAt, expiresAt: now + validForMs };
    if (!isUsable(identity)) throw new Error('the operator has sent a certificate that cannot be used');
    return identity;
  }

  private use({ certificate, key, roots }: StoredIdentity): void {
    this.options.use({ certificate, key, roots });
    this.delaysReadiness = false;
    this.first.resolve();
  }
}
