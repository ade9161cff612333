// The state and the next step of a CA rotation without downtime. Pure: cluster-authority.ts stores the state and
// schedules the steps.
//
//   issuing ──asked, or its end is near──▶ issuing + next ──announced, then 10 min──▶ next issues + former ──10 min──▶ issuing
//                                          proxies trust both                         proxies trust both
//
// Proxies read their trust bundle from a mounted ConfigMap, which the kubelet updates within a minute or two. The next
// CA must therefore be announced for a while before any server presents a certificate from it.

import { X509Certificate } from 'node:crypto';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';

export interface KeyRing {
  readonly issuing: KeyedCertificate;
  readonly next: KeyedCertificate | null;
  /** When the next CA starts issuing, in milliseconds since 1970; null = not announced yet. */
  readonly nextFrom: number | null;
  /** The previous CA as PEM; `` = none. */
  readonly former: string;
  readonly formerUntil: number;
}

export interface RingFacts {
  readonly now: number;
  /** The proxies' trust bundle as stored in the API server. */
  readonly announced: string;
  /** A rotation was requested. */
  readonly asked: boolean;
  /** The CA that this process has used so far; null = none yet. */
  readonly remembered: KeyedCertificate | null;
  /** How long both CAs are trusted, in milliseconds. */
  readonly overlapMs: number;
  /** How long the previous CA stays trusted, in milliseconds. Default: `overlapMs`. */
  readonly retainMs?: number | undefined;
  readonly create: () => KeyedCertificate;
}

/** Renew well before expiry, in case the operator is not running at that time. */
export const renewBeforeMs = 90 * 86_400_000;

/** The trust bundle as PEM. */
export function bundleOf({ issuing, next, former }: KeyRing): string {
  return issuing.certificate + (next?.certificate ?? '') + former;
}

/** Returns the ring as it should be now; the same object if no step is due. A null `ring` is unusable. */
export function turned(ring: KeyRing | null, facts: RingFacts): KeyRing {
  const { now, announced, asked, overlapMs, retainMs = overlapMs, create } = facts;
  if (ring === null || endOf(ring.issuing) <= now) return created(facts);
  const { issuing, next, nextFrom, former, formerUntil } = ring;
  if (next !== null) {
    if (nextFrom === null) return announced === bundleOf(ring) ? { ...ring, nextFrom: now + overlapMs } : ring;
    if (now < nextFrom) return ring;
    return { issuing: next, next: null, nextFrom: null, former: issuing.certificate, formerUntil: now + retainMs };
  }
  if (former !== '') return now < formerUntil ? ring : { ...ring, former: '', formerUntil: 0 };
  const near = endOf(issuing) - renewBeforeMs <= now;
  return asked || near ? { ...ring, next: create(), nextFrom: null } : ring;
}

/** Deleting the Secret requests a new CA. The old CA's certificates stay valid until proxies trust the new one. */
function created({ now, remembered, create }: RingFacts): KeyRing {
  const none = { next: null, nextFrom: null, former: '', formerUntil: 0 };
  if (remembered === null || endOf(remembered) <= now) return { ...none, issuing: create() };
  return { ...none, issuing: remembered, next: create() };
}

function endOf({ certificate }: KeyedCertificate): number {
  return new X509Certificate(certificate).validToDate.getTime();
}
