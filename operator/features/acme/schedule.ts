// When a certificate is ordered, renewed, and tried again. Pure. Times are milliseconds since 1970.

import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { truncated } from '#proxy/common/primitives/text/wording.ts';
import type { ManagerSpec } from './resources/manager.ts';
import type { CertificateRecord, Issued } from './storage/storage.ts';

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;

/** A certificate of another CA or profile is replaced at once. */
export function issuerOf({ directoryURL, profile = '' }: ManagerSpec): string {
  return `${directoryURL} ${profile}`;
}

function renewalTime({ notBefore, notAfter, suggestedAt, at }: Issued, { renewBefore }: ManagerSpec): number {
  const lifetime = notAfter - notBefore;
  const usual = suggestedAt ?? notAfter - lifetime / (lifetime < 10 * day ? 2 : 3);
  const stated = notAfter - Math.min(durationMs(renewBefore ?? '0s'), lifetime / 2);
  // The lower bound keeps a CA whose clock or advice is wrong from causing a loop.
  return Math.max(
    Math.min(usual, stated, notAfter - lifetime / 10),
    at + Math.min(Math.max(lifetime / 10, 1000), hour),
  );
}

/** `settings` is a digest of the manager. */
export function nextAttempt(
  { issued, failure, order }: CertificateRecord,
  spec: ManagerSpec,
  settings: string,
): number {
  const due = order === undefined && issued?.issuer === issuerOf(spec) ? renewalTime(issued, spec) : 0;
  return Math.max(due, failure !== undefined && (failure.settings ?? settings) === settings ? failure.retryAt : 0);
}

export interface Setback {
  readonly message: string;
  /** The CA has refused the order. Otherwise it gave no verdict, and the order goes on. */
  readonly isRefusal: boolean;
  /** The CA's `Retry-After`. */
  readonly retryAfter: number | null;
  /** Another type of challenge may succeed. */
  readonly hasAlternative: boolean;
}

/** Let's Encrypt allows five failed validations an hour for a name. These waits allow 0, 0, 10, 30 and 70 minutes. */
export function failureAfter(
  former: CertificateRecord['failure'],
  setback: Setback,
  settings: string,
  now: number,
): NonNullable<CertificateRecord['failure']> {
  const { message, isRefusal, retryAfter, hasAlternative } = setback;
  const { refusals: refused = 0, outages: missed = 0 } =
    former !== undefined && (former.settings ?? settings) === settings ? former : {};
  const [refusals, outages] = isRefusal ? [refused + 1, 0] : [refused, missed + 1];
  const afterRefusal = refusals === 1 && hasAlternative ? 0 : Math.min(5 * minute * 2 ** refused, 6 * hour);
  const wait = isRefusal ? afterRefusal : Math.min(2000 * 2 ** missed, 30 * minute);
  const failure = { message: truncated(message, 1000), refusals, outages };
  if (retryAfter === null) return { ...failure, retryAt: now + wait, settings };
  return { ...failure, retryAt: now + Math.max(wait, Math.min(retryAfter, 7 * day)) };
}
