// Shares a token refresh among the requests of a session, in all threads of a proxy. A browser sends many requests before
// it has the new cookie, and a provider that rotates refresh tokens ends the session if one is used twice.

import { setTimeout as sleep } from 'node:timers/promises';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { RecentTexts } from '#proxy/common/primitives/text/recent-texts.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import { type RefreshTable, rememberMs } from './refresh-table.ts';
import type { CookieSeal } from './sealed-cookies.ts';
import { packSession, type Session, unpackSession } from './session.ts';

/** A session and its `Set-Cookie` values. */
export interface SessionWithCookies {
  readonly session: Session;
  readonly cookies: readonly string[];
}

export type RefreshOutcome = SessionWithCookies | 'refused' | 'unavailable';

export interface RefreshDeps {
  readonly table: RefreshTable;
  /** Encrypts the results in the table, so that no other filter can read or forge them. */
  readonly seal: CookieSeal;
  /** Monotonic milliseconds, the same in all threads. */
  readonly now: () => number;
  /** Asks the provider. It must not reject. */
  readonly refresh: (session: Session) => Promise<RefreshOutcome>;
  /** Makes the cookies for a session that another thread has refreshed. */
  readonly keep: (session: Session) => SessionWithCookies | null;
}

interface Entry {
  readonly outcome: Promise<RefreshOutcome>;
  /** Null while the refresh is running, and after a refusal, which is final. */
  until: Expiry | null;
}

/** Longer than all requests of a refresh can take. Another thread takes over after that, because the first has ended. */
const leaseMs = 20_000;
const pollMs = 10;
const retryMs = 5000;
/** Limit on the total length of the old tokens. An outcome uses a few times as much memory. */
const maxCharacters = 1024 * 1024;

export class Refreshes {
  private readonly entries = new RecentTexts<Entry>(maxCharacters);
  private readonly deps: RefreshDeps;

  constructor(deps: RefreshDeps) {
    this.deps = deps;
  }

  async of(session: Session): Promise<RefreshOutcome> {
    const key = JSON.stringify(session);
    const known = this.entries.get(key);
    if (known !== undefined && (known.until === null || !hasExpired(known.until, this.deps.now())))
      return known.outcome;
    const shared = this.refreshOnce(session, sha256(this.deps.seal.mark + key));
    const entry: Entry = { outcome: shared.then(({ outcome }) => outcome), until: null };
    this.entries.set(key, entry);
    if ((await entry.outcome) !== 'refused') entry.until = (await shared).until;
    return entry.outcome;
  }

  private async refreshOnce(session: Session, digest: Buffer): Promise<{ outcome: RefreshOutcome; until: Expiry }> {
    const { table, seal, refresh, now } = this.deps;
    const purpose = `refresh ${digest.toString('hex')}`;
    let found = table.claim(digest, now(), leaseMs);
    while (found === 'running') {
      await sleep(pollMs);
      found = table.claim(digest, now(), leaseMs);
    }
    if (found !== 'claimed') {
      const stored = seal.open(purpose, found.result);
      if (stored !== null) return { outcome: this.unpack(stored), until: found.until };
    }
    const outcome = await refresh(session);
    const until = expiryIn(rememberedFor(outcome), now());
    table.finish(
      digest,
      seal.seal(purpose, typeof outcome === 'string' ? outcome : packSession(outcome.session)),
      until,
    );
    return { outcome, until };
  }

  private unpack(stored: Buffer): RefreshOutcome {
    const text = stored.toString('latin1');
    return text === 'refused' || text === 'unavailable' ? text : (this.deps.keep(unpackSession(stored)) ?? 'refused');
  }
}

function rememberedFor(outcome: RefreshOutcome): number {
  if (outcome === 'unavailable') return retryMs;
  return outcome === 'refused' ? rememberMs : Math.min(rememberMs, outcome.session.until - Date.now());
}
