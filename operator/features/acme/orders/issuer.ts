// Orders certificates for one AutoCertManager. Each step is stored before the next, so that another process continues the order.
//
//   key ─▶ new order ─▶ challenge ─▶ proxies or DNS have it ─▶ CA validates ─▶ finalize ─▶ certificate

import { z } from 'zod';
import { newPrivateKey, signingRequest } from '#proxy/common/primitives/crypto/certificate.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { ConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { digest } from '#operator/compile/engine/emit.ts';
import { validateKeyPair } from '#operator/resources/http-server/read-certificates.ts';
import type { ChallengeType, WantedCertificate } from '../compile/certificates.ts';
import type { ResolvedManager } from '../compile/managers.ts';
import { issuerOf, type FailedAttempt } from '../schedule.ts';
import { type Storage, type CertificateRecord, type Issued, accountRecord, readRecord } from '../storage/storage.ts';
import { X509Certificate } from 'node:crypto';
import {
  AcmeClient,
  AcmeError,
  type AcmeResponse,
  keyAuthorizationOf,
  locationOf,
  parseResponse,
  poll,
} from './client.ts';
import { publishTxtRecord, removeTxtRecord, type TxtRecord } from './dns-update.ts';
import { authorize, challengeError } from './authorization.ts';
import { isRejection, classifyFailure, limitScope, OrderRefusedError } from './failures.ts';

/** The work on one certificate. */
export interface Job {
  readonly wanted: WantedCertificate;
  readonly signal: AbortSignal;
  readonly record: CertificateRecord;
  /** In order of preference. */
  readonly challenges: readonly ChallengeType[];
  save(change: Partial<CertificateRecord>): Promise<void>;
  /** Resolves when all proxies answer the stored challenge. */
  waitForProxies(): Promise<void>;
}

type Account = z.infer<typeof accountRecord>;
type Order = NonNullable<CertificateRecord['order']>;
type Post = (url: string, payload?: object) => Promise<AcmeResponse>;

interface PlacedOrder {
  readonly post: Post;
  readonly url: string;
  readonly order: Order;
  readonly accountKey: string;
}

const orderSchema = z.object({
  status: z.string(),
  authorizations: z.array(z.string()).max(16),
  finalize: z.string(),
  certificate: z.string().nullish(),
  error: z.unknown().optional(),
});
const time = z.string().transform(Date.parse).pipe(z.number());
/** A window that does not end after its start counts as no answer (RFC 9773 4.2). */
const windowSchema = z.object({
  suggestedWindow: z.object({ start: time, end: time }).refine(({ start, end }) => end > start),
});
const expirySchema = z.object({ expires: time.optional() }).catch({});

const hour = 3_600_000;
/** For a CA that does not say when an order expires. */
const orderLifetimeMs = 7 * 24 * hour;
/** A rate limit of unknown scope is taken to cover the account once this many names in a row have hit it. */
const accountLimitThreshold = 3;
/** How long a rate-limited account waits without `Retry-After`. Also the longest wait if the limit's scope is a guess. */
const accountBackoffMs = 60_000;

/**
 * An order takes about ten requests, and a TLS handshake costs more than a request. Idle connections are closed after a
 * second, well before servers close them, so that a request does not meet a connection that the CA is closing.
 */
const connectionReuse = { keepAlive: true, timeout: 1000 };

export class Issuer {
  private readonly resolved: ResolvedManager;
  private readonly storage: Storage;
  private readonly outbound: Outbound;
  private readonly client: AcmeClient;
  private readonly accountName: string;
  private registering: Promise<Account> | null = null;
  /** The URL of an account that the CA no longer knows. */
  private lostUrl: string | undefined;
  private readonly limitedNames = new Set<string>();

  constructor(manager: string, resolved: ResolvedManager, storage: Storage, policy: ConnectPolicy) {
    this.resolved = resolved;
    this.storage = storage;
    this.outbound = new Outbound(policy, resolved.inside && new Set(resolved.inside), connectionReuse);
    this.client = new AcmeClient(resolved, this.outbound);
    this.accountName = `account-${digest([manager, resolved.spec.directoryURL, resolved.spec.externalAccount?.keyID ?? ''])}`;
  }

  async order(job: Job): Promise<void> {
    try {
      await this.attempt(job);
    } catch (error) {
      if (!isAccountLost(error)) throw error;
      await this.attempt(job);
    }
  }

  /** Classifies an error that `order()` threw. If it ends the order, this also removes the challenge's DNS record. */
  async handleFailure(job: Job, error: unknown): Promise<FailedAttempt & Pick<CertificateRecord, 'order'>> {
    const { record, wanted, challenges } = job;
    const classified = classifyFailure(error, record, Date.now());
    if (classified.order === undefined) await this.removeDnsRecord(job);
    const scope = record.order?.url === undefined ? limitScope(error, wanted.name) : null;
    if (scope === 'unknown') this.limitedNames.add(wanted.name);
    const wait = classified.retryAfter ?? accountBackoffMs;
    const isShared = scope === 'unknown' && this.limitedNames.size >= accountLimitThreshold;
    return {
      ...classified,
      hasAlternative: error instanceof OrderRefusedError && challenges.length > 1,
      ...(scope === 'account' && { accountWait: wait }),
      ...(isShared && { accountWait: Math.min(wait, accountBackoffMs) }),
    };
  }

  /** Removes the DNS record of the stored challenge, if there is one. A record that stays behind does no harm. */
  async removeDnsRecord(job: Job): Promise<void> {
    const record = this.challengeTxtRecord(job);
    if (record !== null) await removeTxtRecord(record, job.signal).catch(() => undefined);
  }

  private async attempt(job: Job): Promise<void> {
    const issuer = issuerOf(this.resolved.spec);
    if (job.record.order?.issuer !== issuer) await this.removeDnsRecord(job);
    let order: Order = job.record.order?.issuer === issuer ? job.record.order : { issuer, key: newPrivateKey() };
    // Saving first proves that the storage works and that no other leader has the record, before the CA is contacted.
    await job.save({ order });
    const account = await (this.registering ??= this.account(job.signal).finally(() => (this.registering = null)));
    const post: Post = async (url, payload) => {
      try {
        return await this.client.post(account, url, payload ?? null, job.signal);
      } catch (error) {
        if (isAccountLost(error)) this.lostUrl = account.url;
        throw error;
      }
    };
    // Only the account that has placed an order can continue it.
    if (order.account !== undefined && order.account !== account.url) {
      await this.removeDnsRecord(job);
      await job.save({ order: (order = { issuer, key: order.key }) });
    }
    const { url, expiresAt } =
      order.url === undefined ? await this.placeOrder(job, post) : { ...order, url: order.url };
    if (order.url === undefined)
      await job.save({ order: (order = { issuer, key: order.key, url, expiresAt, account: account.url }) });
    const chain = await this.complete(job, { post, url, order, accountKey: account.key });
    const pair = validateKeyPair(chain, order.key);
    if ('part' in pair && pair.part === 'certificate') throw new Error(`the CA's certificate ${pair.message}`);
    if ('part' in pair || !pair.names.includes(job.wanted.name))
      throw new OrderRefusedError({ detail: 'here is a certificate that does not fit the order' });
    await this.removeDnsRecord(job);
    const { certificate, notBefore, notAfter } = pair;
    const issued = { certificate, key: order.key, issuer, at: Date.now(), notBefore, notAfter, askAt: 0 };
    await job.save({ issued, order: undefined, failure: undefined });
  }

  /** Asks the CA when to renew (ARI, RFC 9773). If it does not answer, the previous suggestion is kept. */
  async updateRenewalInfo(job: Job, issued: Issued): Promise<void> {
    let change: Partial<Issued> = { askAt: Date.now() + 6 * hour };
    try {
      const { renewalInfo } = await this.client.directory(job.signal);
      const id = renewalIdOf(issued.certificate);
      if (renewalInfo !== undefined && id !== undefined) {
        const answer = await this.client.send(`${renewalInfo.replace(/\/$/, '')}/${id}`, job.signal);
        const { start, end } = parseResponse(windowSchema, answer).suggestedWindow;
        const { suggestedAt: former = 0 } = issued;
        const suggestedAt =
          former >= start && former <= end ? former : Math.round(start + Math.random() * (end - start));
        change = {
          suggestedAt,
          askAt: Date.now() + Math.min(Math.max(answer.retryAfter ?? 6 * hour, 60_000), 24 * hour),
        };
      }
    } catch {
      change = { askAt: Date.now() + hour };
    }
    await job.save({ issued: { ...issued, ...change } });
  }

  private async account(signal: AbortSignal): Promise<Account> {
    const { storage, accountName } = this;
    const { email } = this.resolved.spec;
    const stored = readRecord(storage, accountName, accountRecord);
    if (stored?.url !== undefined && stored.url !== this.lostUrl && stored.email === email) return stored;
    const { key = newPrivateKey() } = stored ?? {};
    // A key for external account binding often works only once, so the account's key must not get lost.
    if (stored === undefined) await storage.write(accountName, JSON.stringify({ version: 1, key }));
    const account: Account = { version: 1, key, email, url: await this.client.register(key, signal) };
    await storage.write(accountName, JSON.stringify(account));
    this.lostUrl = undefined;
    return account;
  }

  private async placeOrder({ wanted, record: { issued }, signal }: Job, post: Post) {
    const { spec } = this.resolved;
    const { newOrder, renewalInfo } = await this.client.directory(signal);
    const request = { identifiers: [{ type: 'dns', value: wanted.name }], profile: spec.profile };
    const replaces =
      renewalInfo !== undefined && issued?.issuer === issuerOf(spec) ? renewalIdOf(issued.certificate) : undefined;
    const answer = await post(newOrder, { ...request, replaces }).catch((error: unknown) => {
      // If an earlier order with `replaces` was abandoned, the CA refuses that field until the certificate expires.
      const isConflict = error instanceof AcmeError && error.status === 409;
      if (replaces === undefined || !(isConflict || isRejection(error))) throw error;
      return post(newOrder, request);
    });
    this.limitedNames.clear();
    const { expires = Date.now() + orderLifetimeMs } = parseResponse(expirySchema, answer);
    return { url: locationOf(answer, newOrder), expiresAt: expires };
  }

  /**
   * Drives the order to its end, and returns the certificate chain. A status that was already handled comes from a
   * lagging replica of the CA, so polling continues.
   */
  private async complete(job: Job, placed: PlacedOrder): Promise<string> {
    const { post, url, order } = placed;
    const { signal, challenges: types, wanted } = job;
    const present = (type: ChallengeType, token: string) => this.present(job, placed, { type, token });
    const passed = new Set(['processing']);
    for (;;) {
      for await (const { status, certificate, authorizations, finalize, error } of poll(
        () => post(url),
        orderSchema,
        signal,
      )) {
        if (status === 'valid' && certificate) return (await post(certificate)).text;
        if (status === 'valid' || passed.has(status)) continue;
        passed.add('pending').add(status);
        if (status === 'pending') {
          for (const each of authorizations)
            await authorize(each, { post, signal, types, previousType: order.challenge?.type, present });
        } else if (status === 'ready') {
          await post(finalize, { csr: signingRequest(wanted.name, order.key).toString('base64url') });
        } else {
          const reason =
            error ??
            (await post(authorizations[0] ?? url)
              .then(challengeError)
              .catch(() => undefined));
          throw new OrderRefusedError(reason ?? { detail: `the order is ${status}` });
        }
        // The order has just advanced, so polling restarts with its shortest interval.
        break;
      }
    }
  }

  private async present(
    job: Job,
    { order, accountKey }: PlacedOrder,
    { type, token }: { type: ChallengeType; token: string },
  ): Promise<void> {
    const keyAuthorization = await keyAuthorizationOf(token, accountKey);
    if (type !== 'dns-01') await this.removeDnsRecord(job);
    await job.save({ order: { ...order, challenge: { type, token, keyAuthorization } } });
    const record = this.challengeTxtRecord(job);
    await (record === null ? job.waitForProxies() : publishTxtRecord(record, job.signal));
  }

  private challengeTxtRecord({ wanted: { name }, record: { order } }: Job): TxtRecord | null {
    if (order?.challenge?.type !== 'dns-01') return null;
    const { spec, secrets } = this.resolved;
    const index = spec.domains.findIndex((each) => each.name === name && each.dnsProvider !== undefined);
    const provider = spec.domains[index]?.dnsProvider;
    if (provider === undefined) return null;
    return {
      zone: { ...provider, secret: secrets[index] ?? '', outbound: this.outbound },
      name: `_acme-challenge.${name.replace('*.', '')}`,
      value: sha256(order.challenge.keyAuthorization).toString('base64url'),
    };
  }
}

function isAccountLost(error: unknown): boolean {
  return error instanceof AcmeError && error.type === 'accountDoesNotExist';
}

/** The key identifier of the authority and the serial number (RFC 9773 4.1). */
function renewalIdOf(certificate: string): string | undefined {
  const { raw, serialNumber } = new X509Certificate(certificate);
  // The extension's OID, an OCTET STRING, a SEQUENCE, and the identifier after its length.
  const [, length, rest] = /^(?:..)*?0603551d2304(?:81)?..30(?:81)?..80(..)(.*)/.exec(raw.toString('hex')) ?? [];
  if (length === undefined || rest === undefined) return undefined;
  const serial = serialNumber
    .padStart(serialNumber.length + (serialNumber.length % 2), '0')
    .replace(/^(?=[89A-F])/i, '00');
  return [rest.slice(0, 2 * Number.parseInt(length, 16)), serial]
    .map((hex) => Buffer.from(hex, 'hex').toString('base64url'))
    .join('.');
}
