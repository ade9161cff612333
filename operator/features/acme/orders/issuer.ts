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
import type { ChallengeType, Wanted } from '../compile/certificates.ts';
import type { ManagerAccess } from '../compile/managers.ts';
import { issuerOf } from '../schedule.ts';
import { type Storage, type CertificateRecord, type Issued, accountRecord, readRecord } from '../storage/storage.ts';
import { X509Certificate } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { AcmeClient, AcmeError, type Answer, keyAuthorizationOf, locationOf, parsed } from './client.ts';
import { publishText } from './dns-update.ts';

/** The work on one certificate. */
export interface Job {
  readonly wanted: Wanted;
  readonly signal: AbortSignal;
  readonly record: CertificateRecord;
  /** In order of preference. */
  readonly challenges: readonly ChallengeType[];
  save(change: Partial<CertificateRecord>): Promise<void>;
  /** Resolves when all proxies answer the stored challenge. */
  served(): Promise<void>;
}

type Account = z.infer<typeof accountRecord>;
type Order = NonNullable<CertificateRecord['order']>;
type Post = (url: string, payload?: object) => Promise<Answer>;

const orderSchema = z.object({
  status: z.string(),
  authorizations: z.array(z.string()).max(16),
  finalize: z.string(),
  certificate: z.string().optional(),
  error: z.unknown().optional(),
});
const authorizationSchema = z.object({
  status: z.string(),
  challenges: z.array(
    z.object({
      type: z.string(),
      url: z.string(),
      status: z.string(),
      token: z.string().optional(),
      error: z.unknown().optional(),
    }),
  ),
});
const windowSchema = z.object({ suggestedWindow: z.object({ start: z.coerce.date(), end: z.coerce.date() }) });

const hour = 3_600_000;

export class Issuer {
  private readonly access: ManagerAccess;
  private readonly storage: Storage;
  private readonly outbound: Outbound;
  private readonly client: AcmeClient;
  private readonly accountName: string;
  private registering: Promise<Account> | null = null;
  /** The URL of an account that the CA no longer knows. */
  private lostUrl: string | undefined;

  constructor(manager: string, access: ManagerAccess, storage: Storage, policy: ConnectPolicy) {
    this.access = access;
    this.storage = storage;
    // Without idle connections, a request never meets one that the CA has just closed.
    this.outbound = new Outbound(policy, access.inside && new Set(access.inside), {});
    this.client = new AcmeClient(access, this.outbound);
    this.accountName = `account-${digest([manager, access.spec.directoryURL, access.spec.externalAccount?.keyID ?? ''])}`;
  }

  async order(job: Job): Promise<void> {
    try {
      await this.attempt(job);
    } catch (error) {
      if (!isAccountLost(error)) throw error;
      // The orders of an account are lost with it.
      await job.save({ order: undefined });
      await this.attempt(job);
    }
  }

  private async attempt(job: Job): Promise<void> {
    const issuer = issuerOf(this.access.spec);
    let order = job.record.order?.issuer === issuer ? job.record.order : { issuer, key: newPrivateKey() };
    // This also shows that the result can be stored, and that no other leader is at work.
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
    const url = order.url ?? (await this.place(job, post));
    if (order.url === undefined) await job.save({ order: (order = { ...order, url }) });
    let state = parsed(orderSchema, await post(url));
    if (state.status === 'pending') {
      for (const each of state.authorizations)
        await this.authorize(job, { post, url: each, order, accountKey: account.key });
      state = await settled(() => post(url), orderSchema, 'pending', job.signal);
    }
    if (state.status === 'ready')
      await post(state.finalize, { csr: signingRequest(job.wanted.name, order.key).toString('base64url') });
    if (state.status !== 'valid') state = await settled(() => post(url), orderSchema, 'processing', job.signal);
    if (state.certificate === undefined) throw new AcmeError(state.error ?? { detail: `the order is ${state.status}` });
    const pair = validateKeyPair((await post(state.certificate)).text, order.key);
    if ('part' in pair || !pair.names.includes(job.wanted.name))
      throw new AcmeError({ detail: 'here is a certificate that does not fit the order' });
    const { certificate, notBefore, notAfter } = pair;
    const issued = { certificate, key: order.key, issuer, at: Date.now(), notBefore, notAfter, askAt: 0 };
    await job.save({ issued, order: undefined, failure: undefined });
  }

  /** Asks when to renew (RFC 9773). Without an answer, the former time stays. */
  async askForRenewal(job: Job, issued: Issued): Promise<void> {
    let change: Partial<Issued> = { askAt: Date.now() + 6 * hour };
    try {
      const { renewalInfo } = await this.client.directory(job.signal);
      const id = renewalIdOf(issued.certificate);
      if (renewalInfo !== undefined && id !== undefined) {
        const answer = await this.client.send(`${renewalInfo.replace(/\/$/, '')}/${id}`, job.signal);
        const { start, end } = parsed(windowSchema, answer).suggestedWindow;
        const { suggestedAt: former = 0 } = issued;
        const suggestedAt =
          former >= +start && former <= +end ? former : Math.round(+start + Math.random() * (+end - +start));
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
    const { email } = this.access.spec;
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

  private async place({ wanted, record: { issued }, signal }: Job, post: Post): Promise<string> {
    const { spec } = this.access;
    const { newOrder, renewalInfo } = await this.client.directory(signal);
    const request = { identifiers: [{ type: 'dns', value: wanted.name }], profile: spec.profile };
    const replaces =
      renewalInfo !== undefined && issued?.issuer === issuerOf(spec) ? renewalIdOf(issued.certificate) : undefined;
    try {
      return locationOf(await post(newOrder, { ...request, replaces }), newOrder);
    } catch (error) {
      // After a replacement that broke off, the CA refuses further ones until the certificate expires.
      const isRefused = error instanceof AcmeError && error.status < 500 && error.status !== 429;
      if (replaces === undefined || !isRefused) throw error;
      return locationOf(await post(newOrder, request), newOrder);
    }
  }

  private async authorize(
    job: Job,
    step: { post: Post; url: string; order: Order; accountKey: string },
  ): Promise<void> {
    const { post, url, order, accountKey } = step;
    const { status, challenges } = parsed(authorizationSchema, await post(url));
    if (status === 'valid') return;
    const begun = job.record.order?.challenge?.type ?? [];
    const [chosen] = [begun, job.challenges]
      .flat()
      .flatMap((type) => challenges.filter((each) => each.type === type).map((each) => ({ ...each, type })));
    if (chosen?.token === undefined || !/^[\w-]{1,512}$/.test(chosen.token)) {
      throw new AcmeError({ detail: `use ${challenges.map(({ type }) => type).join(' or ')} for this name` });
    }
    const { type, token } = chosen;
    const keyAuthorization = await keyAuthorizationOf(token, accountKey);
    await job.save({ order: { ...order, challenge: { type, token, keyAuthorization } } });
    await using _record = type === 'dns-01' ? await this.publish(job, keyAuthorization) : null;
    if (type !== 'dns-01') await job.served();
    if (status === 'pending' && chosen.status === 'pending') await post(chosen.url, {});
    const result = await settled(() => post(url), authorizationSchema, 'pending', job.signal);
    const error = result.challenges.find((each) => each.error !== undefined)?.error;
    if (result.status !== 'valid') throw new AcmeError(error ?? { detail: `the authorization is ${result.status}` });
  }

  private publish({ wanted: { name }, signal }: Job, keyAuthorization: string): Promise<AsyncDisposable> {
    const { spec, secrets } = this.access;
    const index = spec.domains.findIndex((each) => each.name === name && each.dnsProvider !== undefined);
    const provider = spec.domains[index]?.dnsProvider;
    if (provider === undefined) throw new AcmeError({ detail: 'the order needs a `dnsProvider`' });
    const zone = { ...provider, secret: secrets[index] ?? '', outbound: this.outbound };
    return publishText(
      zone,
      `_acme-challenge.${name.replace('*.', '')}`,
      sha256(keyAuthorization).toString('base64url'),
      signal,
    );
  }
}

function isAccountLost(error: unknown): boolean {
  return error instanceof AcmeError && error.type === 'accountDoesNotExist';
}

/** Reads a resource until it has left the status. The job's signal bounds the wait. */
async function settled<T extends { status: string }>(
  read: () => Promise<Answer>,
  schema: z.ZodType<T>,
  status: string,
  signal: AbortSignal,
): Promise<T> {
  for (let wait = 250; ; wait = Math.min(2 * wait, 10_000)) {
    const answer = await read();
    const resource = parsed(schema, answer);
    if (resource.status !== status) return resource;
    await sleep(Math.min(Math.max(answer.retryAfter ?? 0, wait), 60_000), undefined, { signal });
  }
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
