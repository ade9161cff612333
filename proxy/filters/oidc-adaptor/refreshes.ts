// Shares a token refresh among the requests of a session. A browser sends many requests before it has the new cookie, and a
// provider that rotates refresh tokens ends the session if one is used twice.

import { RecentTexts } from '#proxy/common/primitives/text/recent-texts.ts';
import type { Session } from './session.ts';

/** A session and its `Set-Cookie` values. */
export interface SessionWithCookies {
  readonly session: Session;
  readonly cookies: readonly string[];
}

export type RefreshOutcome = SessionWithCookies | 'refused' | 'unavailable';

interface Entry {
  readonly outcome: Promise<RefreshOutcome>;
  /** Milliseconds since 1970. */
  until: number;
}

const retryMs = 5000;
/** The new cookie only arrives with a response, which may be slow. */
const rememberMs = 60_000;
/** Limit on the total length of the old tokens. An outcome uses a few times as much memory. */
const maxCharacters = 1024 * 1024;

export class Refreshes {
  private readonly entries = new RecentTexts<Entry>(maxCharacters);
  private readonly refresh: (session: Session) => Promise<RefreshOutcome>;

  /** `refresh` must not reject. */
  constructor(refresh: (session: Session) => Promise<RefreshOutcome>) {
    this.refresh = refresh;
  }

  async of(session: Session): Promise<RefreshOutcome> {
    const key = JSON.stringify(session);
    const known = this.entries.get(key);
    if (known !== undefined && Date.now() < known.until) return known.outcome;
    const entry = { outcome: this.refresh(session), until: Number.POSITIVE_INFINITY };
    this.entries.set(key, entry);
    const outcome = await entry.outcome;
    if (outcome === 'unavailable') entry.until = Date.now() + retryMs;
    else if (outcome !== 'refused') entry.until = Math.min(Date.now() + rememberMs, outcome.session.until);
    return outcome;
  }
}
