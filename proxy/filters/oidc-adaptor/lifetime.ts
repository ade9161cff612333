// When a session began, when its tokens are refreshed, and when it ends. All times are milliseconds since 1970.

import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import type { OidcSpec } from './schema.ts';
import { endOf, refreshAheadMs, type Session } from './session.ts';
import { idClaimsOf } from './user-claims.ts';

/** How long after a login tokens are still refreshed, if `sessionDuration` is not set. */
export const refreshableMs = 7 * 86_400_000;
/** Lifetime of a session whose tokens have no expiry. */
const defaultSeconds = 3600;
/** How far the provider's clock may be behind ours. */
const clockToleranceMs = 300_000;

export interface IssuedTokens {
  readonly expiresIn: number | undefined;
  /** The claim `exp` of a new ID token. */
  readonly exp: number | undefined;
  readonly refreshToken: string | undefined;
}

/** `former` is the session that these tokens refresh. */
export function lifetimeOf(
  { expiresIn = defaultSeconds, exp = Infinity, refreshToken }: IssuedTokens,
  spec: OidcSpec,
  former?: Session,
): Pick<Session, 'loginAt' | 'until' | 'refresh'> {
  const now = Date.now();
  const loginAt = former === undefined ? now : loginTimeOf(former, spec);
  const fixed = durationMs(spec.sessionDuration);
  const last = former?.refresh?.until ?? now + (fixed > 0 ? fixed : refreshableMs);
  const expiry = Math.min(now + expiresIn * 1000, exp * 1000);
  const until = fixed > 0 ? last : expiry;
  const token = refreshToken ?? former?.refresh?.token;
  const at = expiry - Math.min(refreshAheadMs, (expiry - now) / 4);
  return token === undefined || at >= last
    ? { loginAt, until }
    : { loginAt, until, refresh: { token, at, until: last } };
}

/** `maxSessionDuration` is not stored in the cookies, so that a change of it also applies to existing sessions. */
export function limitedEndOf(session: Session, spec: OidcSpec): number {
  const limit = durationMs(spec.maxSessionDuration ?? '0s');
  return Math.min(endOf(session), limit > 0 ? loginTimeOf(session, spec) + limit : Infinity);
}

/**
 * Cookies from releases before 0.8 lack `loginAt`. They have the session's last moment, which is
 * a known time after the login. If nothing tells the time of the login, the result is 0, so that any limit ends the session.
 */
export function loginTimeOf({ loginAt, until, refresh, idToken }: Session, spec: OidcSpec): number {
  if (loginAt !== undefined) return loginAt;
  const claims = idClaimsOf(idToken);
  const timeOf = (name: string): number | null => (typeof claims[name] === 'number' ? claims[name] * 1000 : null);
  const fixed = durationMs(spec.sessionDuration);
  const issuedAt = timeOf('iat');
  const candidates = [
    refresh !== undefined && refresh.until !== until ? refresh.until - refreshableMs : null,
    fixed > 0 ? until - fixed : null,
    refresh === undefined ? (issuedAt ?? until - defaultSeconds * 1000) : null,
    timeOf('auth_time'),
  ];
  // A candidate is after the tokens were issued if `sessionDuration` had another value at the login.
  const latest = (issuedAt ?? Date.now()) + clockToleranceMs;
  return candidates.find((time) => time !== null && time <= latest) ?? 0;
}
