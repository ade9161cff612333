// What a data thread remembers of the customers of its sales, so that most requests need no call to Redis. It decides
// nothing by itself: it only tells whether an earlier outcome of script.ts still holds.

import { LRUCache } from 'lru-cache';
import { roomLimits } from './limits.ts';
import { outcomes, stepSize } from './script.ts';
import type { Rules, SaleStatus, StoreCall, StoreReply } from './store.ts';

export type Verdict =
  | { readonly state: 'admitted' | 'soldOut' | 'early' | 'full' | 'unavailable' }
  | { readonly state: 'waiting'; readonly position: number };

/** The customers that one call to Redis is about. */
export type Sent = Pick<StoreCall, 'visits' | 'renewals' | 'present'>;

interface Entry {
  /** The set of the entry's sale in which its key waits to be sent to Redis. */
  readonly unsent: Set<string>;
  /** The time of the customer's last request that Redis knows of, or that waits in `unsent`. */
  seenAt: number;
}

interface Outcome extends Entry {
  /** A ticket, or one of `outcomes`. */
  readonly code: number;
  /** How many places were taken when Redis gave this outcome. */
  readonly claimed: number;
  readonly at: number;
}

const admitted: Verdict = { state: 'admitted' };

/** The customers of all sales of a thread. A key is a sale's prefix and a customer. */
export class CustomerCaches {
  readonly sessions = cacheOf<Entry>(roomLimits.knownAdmitted);
  /** Customers who are not admitted. They have their own cache, so that a crowd displaces no admitted customer. */
  readonly others = cacheOf<Outcome>(roomLimits.knownWaiting);
  private sales = 0;

  newPrefix(): string {
    return `${this.sales++} `;
  }
}

export class KnownCustomers {
  private readonly sessions: CustomerCaches['sessions'];
  private readonly others: CustomerCaches['others'];
  private readonly prefix: string;
  /** The keys that the next calls to Redis must report. They leave with their entries, so the caches bound them too. */
  private readonly renewals = new Set<string>();
  private readonly present = new Set<string>();
  /** Sessions without a request since this time have ended. It never goes back, so a longer `session` revives none. */
  private endedUpTo = -Infinity;

  constructor(caches: CustomerCaches) {
    this.sessions = caches.sessions;
    this.others = caches.others;
    this.prefix = caches.newPrefix();
  }

  /** Whether one call cannot take all reports. */
  get hasBacklog(): boolean {
    return Math.max(this.renewals.size, this.present.size) >= stepSize;
  }

  has(customer: string): boolean {
    const key = this.prefix + customer;
    return this.sessions.has(key) || this.others.has(key);
  }

  /** Whether the customer's session lasts for more than `marginMs`. If so, this request extends it. */
  isAdmitted(customer: string, sessionMs: number, now: number, marginMs = 0): boolean {
    const key = this.prefix + customer;
    const session = this.sessions.get(key);
    if (session === undefined || session.seenAt - marginMs <= this.endSessions(sessionMs, now)) return false;
    if (now - session.seenAt > slackOf(sessionMs)) {
      session.seenAt = now;
      this.renewals.add(key);
    }
    return true;
  }

  /** For a customer who is not admitted. Null if only Redis can tell. `opensAt` is on the clock of `now`. */
  recall(customer: string, status: SaleStatus, times: { now: number; opensAt: number }, rules: Rules): Verdict | null {
    const outcome = this.others.get(this.prefix + customer);
    if (outcome === undefined) return null;
    const { code } = outcome;
    const isSoldOut = status.claimed >= (rules.places ?? Infinity);
    // Whoever has taken a place since may be this customer, at another proxy.
    if (code === outcomes.soldOut)
      return isSoldOut && outcome.claimed === status.claimed ? verdictOf(code, status, rules) : null;
    if (code === outcomes.early) return times.now < times.opensAt ? verdictOf(code, status, rules) : null;
    if (code < 0) return times.now - outcome.at < roomLimits.pollMs ? verdictOf(code, status, rules) : null;
    if (code <= status.turn) return null;
    return verdictOf(isSoldOut ? outcomes.soldOut : code, status, rules);
  }

  /** Notes the request of a customer who is not admitted, unless Redis knows of one within the last `intervalMs`. */
  markPresent(customer: string, now: number, intervalMs: number): void {
    const key = this.prefix + customer;
    const outcome = this.others.peek(key);
    if (outcome === undefined || now - outcome.seenAt < intervalMs) return;
    outcome.seenAt = now;
    this.present.add(key);
  }

  /** The reports for one call. They stay due until `learn` gets the reply. */
  reports(sessionMs: number, now: number): Omit<Sent, 'visits'> {
    const endedUpTo = this.endSessions(sessionMs, now);
    const first = (keys: Set<string>) => keys.values().take(stepSize);
    const customerOf = (key: string) => key.slice(this.prefix.length);
    const ageOf = (key: string) => {
      const seenAt = this.sessions.peek(key)?.seenAt ?? endedUpTo;
      return Math.ceil(seenAt > endedUpTo ? now - seenAt : 2 * sessionMs);
    };
    return {
      renewals: Array.from(first(this.renewals), (key) => [customerOf(key), ageOf(key)]),
      present: Array.from(first(this.present), customerOf),
    };
  }

  learn({ status, isLost, outcomes: codes, sessions }: StoreReply, call: Sent, now: number): void {
    for (const [customer] of call.renewals) this.renewals.delete(this.prefix + customer);
    for (const customer of call.present) this.present.delete(this.prefix + customer);
    if (isLost) {
      this.forgetWaiting();
      // Ended sessions are reported too, because their customers hold places.
      for (const key of this.keysIn(this.sessions)) this.renewals.add(key);
    }
    for (const [customer, ageMs] of sessions) this.admit(customer, now - ageMs);
    for (const [index, customer] of call.visits.entries()) {
      const code = codes[index] ?? outcomes.full;
      if (code === outcomes.admitted || code === outcomes.newlyAdmitted) this.admit(customer, now);
      else {
        const outcome = { unsent: this.present, seenAt: now, code, claimed: status.claimed, at: now };
        this.others.set(this.prefix + customer, outcome);
      }
    }
  }

  /** After an edit of the opening time, tickets may be drawn again. */
  forgetWaiting(): void {
    for (const key of this.keysIn(this.others)) this.others.delete(key);
  }

  private endSessions(sessionMs: number, now: number): number {
    return (this.endedUpTo = Math.max(this.endedUpTo, now - sessionMs - slackOf(sessionMs)));
  }

  private keysIn(cache: { keys(): Iterable<string> }): string[] {
    return [...cache.keys()].filter((key) => key.startsWith(this.prefix));
  }

  private admit(customer: string, seenAt: number): void {
    const key = this.prefix + customer;
    const session = this.sessions.get(key);
    if (session === undefined) this.sessions.set(key, { unsent: this.renewals, seenAt });
    else session.seenAt = Math.max(session.seenAt, seenAt);
    this.others.delete(key);
  }
}

/** The shortest time between two renewals of a session. To make up for that delay, Redis keeps sessions this much longer. */
export function slackOf(sessionMs: number): number {
  return Math.min(sessionMs / 10, 60_000);
}

export function verdictOf(code: number, status: SaleStatus, rules: Rules): Verdict {
  switch (code) {
    case outcomes.admitted:
    case outcomes.newlyAdmitted:
      return admitted;
    case outcomes.soldOut:
      return { state: 'soldOut' };
    case outcomes.early:
      return { state: 'early' };
    case outcomes.full:
      return { state: 'full' };
    default:
      return { state: 'waiting', position: positionOf(code, status, rules) };
  }
}

/**
 * Called customers for whom `maxActive` has no room, such as those who return to their places, come before the queue.
 * They have no order among themselves, so each has the position of the last.
 */
function positionOf(code: number, status: SaleStatus, { maxActive = Infinity }: Rules): number {
  const ahead = Math.max(0, status.called - Math.max(0, maxActive - status.admitted));
  return Math.max(1, ahead + Math.max(0, code - status.turn));
}

/** A cache with `maxSize` allocates as it fills, unlike one with `max`. */
function cacheOf<T extends Entry>(maxSize: number): LRUCache<string, T> {
  return new LRUCache({ maxSize, sizeCalculation: () => 1, dispose: ({ unsent }, key) => void unsent.delete(key) });
}
