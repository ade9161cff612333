// When a certificate is ordered, renewed, and tried again. Pure. Times are milliseconds since 1970.

import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { truncated } from '#proxy/common/primitives/text/wording.ts';
import type { ManagerSpec } from './resources/manager.ts';
import type { CertificateRecord, Challenge, Issued } from './storage/storage.ts';

/** The current configuration of an AutoCertManager. */
export interface ManagerConfig {
  readonly spec: ManagerSpec;
  /** A digest of the spec and of the values that it refers to. */
  readonly settings: string;
}

type Failure = NonNullable<CertificateRecord['failure']>;

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;

/** Identifies the CA and the profile. A certificate that was issued under another value is replaced at once. */
export function issuerOf({ directoryURL, profile = '' }: ManagerSpec): string {
  return `${directoryURL} ${profile}`;
}

function renewalTime({ notBefore, notAfter, suggestedAt, at }: Issued, { renewBefore }: ManagerSpec): number {
  const lifetime = notAfter - notBefore;
  const usual = suggestedAt ?? notAfter - lifetime / (lifetime < 10 * day ? 2 : 3);
  const configured = notAfter - Math.min(durationMs(renewBefore ?? '0s'), lifetime / 2);
  // The lower bound keeps a CA whose clock or advice is wrong from causing a loop.
  return Math.max(
    Math.min(usual, configured, notAfter - lifetime / 10),
    at + Math.min(Math.max(lifetime / 10, 1000), hour),
  );
}

export function nextAttempt(record: CertificateRecord, config: ManagerConfig): number {
  return Math.max(dueTime(record, config.spec), currentFailure(record, config)?.retryAt ?? 0);
}

/** Whether the record holds an order or a failure from before an edit of the manager, although no renewal is due. */
export function hasStaleAttempt(record: CertificateRecord, config: ManagerConfig, now: number): boolean {
  return (
    (record.order !== undefined || record.failure !== currentFailure(record, config)) &&
    dueTime(record, config.spec) > now
  );
}

function dueTime({ issued, order }: CertificateRecord, spec: ManagerSpec): number {
  const issuer = issuerOf(spec);
  return order?.issuer !== issuer && issued?.issuer === issuer ? renewalTime(issued, spec) : 0;
}

/** The last failure, unless an edit of the manager has cancelled its backoff. */
export function currentFailure(
  { failure, order }: CertificateRecord,
  { spec, settings }: ManagerConfig,
): Failure | undefined {
  if (failure === undefined) return undefined;
  if (failure.settings !== undefined) return failure.settings === settings ? failure : undefined;
  if (failure.account !== undefined) return failure.account === accountOf(spec) ? failure : undefined;
  // In records of version 0.3, only the order names the CA.
  return order === undefined || order.issuer.startsWith(`${spec.directoryURL} `) ? failure : undefined;
}

function accountOf({ directoryURL, externalAccount }: ManagerSpec): string {
  return `${directoryURL} ${externalAccount?.keyID ?? ''}`;
}

/** The HTTP or TLS challenge that the proxies answer: that of the open order, or else the probe of the last failure. */
export function answeredChallenge({ order, failure }: CertificateRecord): Challenge | undefined {
  const challenge = order?.challenge ?? failure?.probe;
  return challenge?.type === 'dns-01' ? undefined : challenge;
}

/**
 * The challenges that the proxies answer, by certificate ID. A TLS handshake only names the host, so a host can show one
 * TLS challenge at a time. The probe of a failed certificate is therefore withdrawn while another certificate for the same
 * host has an open TLS challenge. Otherwise the CA could be shown the probe.
 */
export function answeredChallenges(
  records: readonly (readonly [id: string, CertificateRecord])[],
): Map<string, Challenge | undefined> {
  const validating = new Set(
    records.flatMap(([, { name, order }]) => (order?.challenge?.type === 'tls-alpn-01' ? name : [])),
  );
  const givesWay = ({ name, order, failure }: CertificateRecord): boolean =>
    order?.challenge === undefined && failure?.probe?.type === 'tls-alpn-01' && validating.has(name);
  return new Map(records.map(([id, record]) => [id, givesWay(record) ? undefined : answeredChallenge(record)]));
}

/**
 * Whether a successful probe may end the wait now. A probe can be wrong every time, so the attempts that probes cause are
 * one hour apart, then two, then four. With the regular attempts, that makes at most five in an hour.
 */
export function allowsEarlyAttempt({ failure }: CertificateRecord, { settings }: ManagerConfig, now: number): boolean {
  // A failure with a `Retry-After` has no `settings`.
  if (failure?.settings !== settings || failure.retryAt <= now) return false;
  return failure.early === undefined || now > failure.early.at + hour * 2 ** (failure.early.attempts - 1);
}

export function withEarlyAttempt(failure: Failure, now: number): Failure {
  const attempts = (failure.early?.attempts ?? 0) + 1;
  return { ...failure, retryAt: now, early: { attempts, at: now, regularAt: failure.retryAt } };
}

export interface FailedAttempt {
  readonly message: string;
  /** True if the CA has refused the order. After other errors, the same order is continued. */
  readonly isRefusal: boolean;
  /** The CA's `Retry-After`. */
  readonly retryAfter: number | null;
  /** Another type of challenge may succeed. */
  readonly hasAlternative: boolean;
  /** For how long all names of the account must wait. */
  readonly accountWait?: number;
}

/**
 * The failure to store, with the time of the next attempt. Let's Encrypt allows five failed validations an hour for a
 * name; with this backoff, refused orders are placed at minutes 0, 0, 10, 30 and 70. The failure of an early attempt
 * does not move these times.
 */
export function failureAfter(
  record: CertificateRecord,
  failed: FailedAttempt,
  config: ManagerConfig,
  now: number,
): Failure {
  const { message, isRefusal, retryAfter, hasAlternative, accountWait } = failed;
  const { refusals: refused = 0, outages: missed = 0, early } = currentFailure(record, config) ?? {};
  const isEarly = early !== undefined && early.regularAt > now;
  const [refusals, outages] = isRefusal ? [refused + Number(!isEarly), 0] : [refused, missed + 1];
  const afterRefusal = refusals === 1 && hasAlternative ? 0 : Math.min(5 * minute * 2 ** refused, 6 * hour);
  const backoff = isRefusal ? afterRefusal : Math.min(2000 * 2 ** missed, 30 * minute);
  const wait = isEarly ? Math.min(early.regularAt - now, isRefusal ? Infinity : backoff) : backoff;
  return {
    message: truncated(message, 1000),
    refusals,
    outages,
    retryAt: now + Math.max(wait, Math.min(retryAfter ?? 0, 7 * day)),
    ...(retryAfter === null ? { settings: config.settings } : { account: accountOf(config.spec) }),
    ...(early && { early: isEarly ? { ...early, at: now } : early }),
    ...(accountWait !== undefined && { accountRetryAt: now + Math.min(accountWait, 7 * day) }),
  };
}
