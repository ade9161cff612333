// Caches the results of slow credential checks: password hashes, LDAP and introspection. Concurrent requests with the
// same credentials share one check. Each filter instance has its own cache.

import { RecentTexts } from '#proxy/common/primitives/text/recent-texts.ts';
import { type Expiry, hasExpired } from '#proxy/common/process/expiry.ts';

export interface Verdict {
  readonly isGood: boolean;
  readonly until: Expiry;
  /** The characters in a verdict that may be large. */
  readonly size?: number;
}

/** Size of each cache, in characters. */
const remembered = 1024 * 1024;

export class Verdicts<V extends Verdict> {
  /** Separate caches, so that a flood of bad credentials cannot evict good ones. */
  private readonly good = new RecentTexts<V>(remembered);
  private readonly bad = new RecentTexts<V>(remembered);
  private readonly pending = new Map<string, Promise<V | null>>();

  known(credentials: string): V | undefined {
    // An expired acceptance must not hide a newer refusal.
    return unexpired(this.good.get(credentials)) ?? unexpired(this.bad.get(credentials));
  }

  /** `ask` resolves with null if there is no response. */
  find(credentials: string, ask: () => Promise<V | null>): Promise<V | null> {
    const same = this.pending.get(credentials);
    if (same !== undefined) return same;
    const asking = this.ask(credentials, ask);
    this.pending.set(credentials, asking);
    return asking;
  }

  private async ask(credentials: string, ask: () => Promise<V | null>): Promise<V | null> {
    try {
      const verdict = await ask();
      if (verdict !== null) (verdict.isGood ? this.good : this.bad).set(credentials, verdict, verdict.size);
      return verdict;
    } finally {
      this.pending.delete(credentials);
    }
  }
}

function unexpired<V extends Verdict>(verdict: V | undefined): V | undefined {
  return verdict !== undefined && !hasExpired(verdict.until) ? verdict : undefined;
}
