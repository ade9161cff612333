// Refreshes a session once for all of its requests. A browser sends many requests before it has the new cookie, and a
// provider that rotates refresh tokens ends the session if one is used twice.
//
//   requests of a thread ─▶ threads of a proxy (refresh-table.ts) ─▶ proxies of the fleet (fleet-refreshes.ts) ─▶ provider

import { setTimeout as sleep } from 'node:timers/promises';
import { maxRecordMs } from '#proxy/common/contract/reports/login-refreshes.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { RecentTexts } from '#proxy/common/primitives/text/recent-texts.ts';
import { pause, type Timer } from '#proxy/common/process/clock.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import type { FleetRefreshes, RefreshRecord } from './fleet-refreshes.ts';
import { leaseMs, type RefreshTable, rememberMs } from './refresh-table.ts';
import type { CookieSeal } from './sealed-cookies.ts';
import { packSession, refreshAheadMs, type RefreshKind, type Session, unpackSession } from './session.ts';

/** A session and its `Set-Cookie` values. */
export interface SessionWithCookies {
  readonly session: Session;
  readonly cookies: readonly string[];
}

export type RefreshOutcome = SessionWithCookies | 'refused' | 'unavailable';

export interface Refresh {
  readonly outcome: Promise<RefreshOutcome>;
  /** Resolves with null when requests whose session is still valid should stop waiting for the outcome. */
  readonly waitEnded: Promise<null>;
}

export interface RefreshDeps {
  readonly table: RefreshTable;
  readonly fleet: FleetRefreshes;
  /** The namespace of the filter, by which the leader bounds its memory. */
  readonly namespace: string;
  /** Encrypts the shared outcomes, so that neither another filter nor an operator can read or forge them. */
  readonly seal: CookieSeal;
  /** Monotonic milliseconds, the same in all threads. */
  readonly now: () => number;
  readonly timer: Timer;
  readonly forwardsTokens: boolean;
  /** Asks the provider. It must not reject. Once `waitEnded` resolves, new tokens no longer wait for UserInfo. */
  readonly refresh: (session: Session, kind: RefreshKind, waitEnded: Promise<null> | null) => Promise<RefreshOutcome>;
  /** Makes the cookies for a session that another thread or proxy has refreshed. */
  readonly keep: (session: Session) => SessionWithCookies | null;
}

interface Entry extends Refresh {
  /** Null while the refresh is running, and after a refusal, which is final. */
  until: Expiry | null;
}

/**
 * How long a valid session waits for its refresh. Without any wait, the response would usually leave before the new cookies
 * exist. With `sessionDuration`, a valid session may have expired tokens, which servers may refuse, so it waits longer.
 * Tokens that servers get are awaited longest, because some providers revoke the former token as soon as they refresh it.
 */
export const patienceMs = { validTokens: 500, expiredTokens: 1500, forwardedTokens: 5000 };
/** After a failure of the provider, valid sessions do not wait at all for this long. */
const outageMs = 15_000;
const pollMs = 10;
const retryMs = 5000;
/** After a failed retry of UserInfo, the other sessions pause too, so that many users do not flood a failing provider. */
const userInfoPauseMs = 1000;
const postponed: Refresh = { outcome: Promise.resolve('unavailable'), waitEnded: Promise.resolve(null) };
/** Limit on the total length of the old tokens. An outcome uses a few times as much memory. */
const maxCharacters = 1024 * 1024;

export class Refreshes {
  private readonly entries = new RecentTexts<Entry>(maxCharacters);
  private readonly deps: RefreshDeps;
  private readonly outageUntil = { tokens: -Infinity, userInfo: -Infinity };
  private nextUserInfoRetryAt = -Infinity;

  constructor(deps: RefreshDeps) {
    this.deps = deps;
  }

  of(session: Session, kind: RefreshKind): Refresh {
    const { seal, now, refresh, forwardsTokens } = this.deps;
    // Proxies of all releases must derive the same key for a refresh of the tokens.
    const key = JSON.stringify([
      kind === 'tokens' ? session.refresh?.at : kind,
      session.refresh?.token,
      session.accessToken,
    ]);
    const known = this.entries.get(key);
    if (known !== undefined && (known.until === null || !hasExpired(known.until, now()))) return known;
    const isRetry = kind === 'userInfo' && session.pendingUserInfo?.isMissing === true;
    if (isRetry && now() < this.nextUserInfoRetryAt) return postponed;
    const [startedAt, isValid, isOutage] = [now(), Date.now() < session.until, now() < this.outageUntil[kind]];
    const hasValidTokens = Date.now() < (session.refresh?.at ?? Infinity) + refreshAheadMs;
    const usualMs = hasValidTokens ? patienceMs.validTokens : patienceMs.expiredTokens;
    const usualWait = pause(this.deps, usualMs).then(() => null);
    const needsNewTokens = kind === 'tokens' && forwardsTokens && isValid;
    const shared = this.onceInProxy(
      () => refresh(session, kind, needsNewTokens ? usualWait : null),
      sha256(seal.mark + key),
      isValid ? startedAt + (isOutage ? 0 : usualMs) : Infinity,
    );
    const waitMs = needsNewTokens ? patienceMs.forwardedTokens : usualMs;
    const entry: Entry = {
      waitEnded: pause(this.deps, isOutage ? 0 : waitMs).then(() => null),
      until: null,
      outcome: shared.then(({ outcome, until }) => {
        // A UserInfo endpoint that fails at once is worth waiting for, so that the first reload after its recovery works.
        const endsWaits = outcome === 'unavailable' && (kind === 'tokens' || now() >= startedAt + usualMs);
        this.outageUntil[kind] = endsWaits ? now() + outageMs : -Infinity;
        if (isRetry && outcome === 'unavailable') this.nextUserInfoRetryAt = now() + userInfoPauseMs;
        if (outcome !== 'refused') entry.until = until;
        return outcome;
      }),
    };
    this.entries.set(key, entry, session.userInfo.length);
    return entry;
  }

  /** After the monotonic time `awaitedUntil`, the requests may have stopped waiting for the outcome. */
  private async onceInProxy(
    ask: () => Promise<RefreshOutcome>,
    digest: Buffer,
    awaitedUntil: number,
  ): Promise<{ outcome: RefreshOutcome; until: Expiry }> {
    const { table, now } = this.deps;
    let found = table.claim(digest, now(), leaseMs);
    while (found === 'running') {
      await sleep(pollMs);
      found = table.claim(digest, now(), leaseMs);
    }
    if (found !== 'claimed') {
      const outcome = this.open(digest, found.result);
      if (outcome !== null) return { outcome, until: found.until };
    }
    const { outcome, record, ms } = await this.onceInFleet(ask, digest, awaitedUntil);
    const until = expiryIn(ms, now());
    table.finish(digest, record, until);
    return { outcome, until };
  }

  private async onceInFleet(
    ask: () => Promise<RefreshOutcome>,
    digest: Buffer,
    awaitedUntil: number,
  ): Promise<RefreshRecord & { outcome: RefreshOutcome }> {
    const { fleet, namespace, seal, now } = this.deps;
    const subject = { namespace, digest: digest.toString('base64url') };
    const found = await fleet.claim(subject);
    if (typeof found === 'object') {
      const outcome = this.open(digest, found.record);
      if (outcome !== null) return { ...found, outcome };
    }
    const outcome = await fleet.holdLease(subject, ask());
    const record = seal.seal(purposeOf(digest), typeof outcome === 'string' ? outcome : packSession(outcome.session));
    const ms = rememberedFor(outcome, now() >= awaitedUntil);
    // Without the lease, a refusal may only mean that another proxy has used the refresh token first.
    if (found === 'claimed' || typeof outcome === 'object') fleet.finish(subject, { record, ms });
    return { outcome, record, ms };
  }

  /** Null if the record was overwritten, or is not this filter's. */
  private open(digest: Buffer, record: string): RefreshOutcome | null {
    const stored = this.deps.seal.open(purposeOf(digest), record);
    if (stored === null) return null;
    const text = stored.toString('latin1');
    return text === 'refused' || text === 'unavailable' ? text : (this.deps.keep(unpackSession(stored)) ?? 'refused');
  }
}

/** A record is sealed for another purpose than a cookie, so it cannot be used as one. */
function purposeOf(digest: Buffer): string {
  return `refresh ${digest.toString('hex')}`;
}

/** If no request has waited for the new tokens, the browser only gets them with its next request, which may be much later. */
function rememberedFor(outcome: RefreshOutcome, isLate: boolean): number {
  if (typeof outcome === 'string') return outcome === 'refused' ? rememberMs : retryMs;
  return isLate ? maxRecordMs : Math.min(rememberMs, outcome.session.until - Date.now());
}
