// Tracks proxies that keep reconnecting without acknowledging anything. Each new session would get another ten seconds,
// so a few such proxies could keep changes from ever becoming Programmed. After three consecutive sessions without an
// ack, spanning more than the ack timeout, a proxy's next session counts only once it acknowledges.

import { evictOldest } from '#proxy/common/primitives/collections.ts';

/** Consecutive sessions without an ack. */
const enough = 3;
/** Milliseconds of absence after which a proxy's record is forgotten. */
const forgetMs = 60_000;

interface Record {
  since: number;
  seen: number;
  sessions: number;
}

export class FlappingProxies {
  private readonly timeoutMs: number;
  private readonly maxConnections: number;
  /** By Pod, or by name without one; least recently seen first. */
  private readonly records = new Map<string, Record>();

  /** `maxConnections`: the maximum number of sessions. */
  constructor(timeoutMs: number, maxConnections: number) {
    this.timeoutMs = timeoutMs;
    this.maxConnections = maxConnections;
  }

  ended(proxy: string, acknowledged: boolean, { from, now }: { readonly from: number; readonly now: number }): void {
    const known = this.recent(proxy, from);
    this.records.delete(proxy);
    if (acknowledged) return;
    this.records.set(proxy, { since: known?.since ?? from, seen: now, sessions: (known?.sessions ?? 0) + 1 });
    evictOldest(this.records, this.maxConnections);
  }

  /** Whether a new session of the proxy counts only once it acknowledges. */
  has(proxy: string, now: number): boolean {
    const known = this.recent(proxy, now);
    return known !== undefined && known.sessions >= enough && now - known.since >= this.timeoutMs;
  }

  private recent(proxy: string, now: number): Record | undefined {
    const known = this.records.get(proxy);
    return known === undefined || now - known.seen > forgetMs ? undefined : known;
  }
}
