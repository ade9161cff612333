// What a data thread remembers of the customers of one sale, so that most requests need no call to Redis. It decides
// nothing by itself: it only tells whether an earlier outcome of script.ts still holds.

import { LRUCache } from 'lru-cache';
import { roomLimits } from './limits.ts';
import { outcomes } from './script.ts';
import type { Rules, SaleStatus, StoreReply } from './store.ts';

export type Verdict =
  | { readonly state: 'admitted' | 'soldOut' | 'early' | 'full' | 'unavailable' }
  | { readonly state: 'waiting'; readonly position: number };

interface Outcome {
  /** A ticket, or one of `outcomes`. */
  readonly code: number;
  /** How many places were taken when Redis gave this outcome. */
  readonly claimed: number;
  readonly at: number;
}

const admitted: Verdict = { state: 'admitted' };

export class KnownCustomers {
  /** For each admitted customer: the time of the last request that Redis knows of, or that waits in `renewals`. */
  private readonly sessions = new LRUCache<string, number>({ maxSize: roomLimits.knownAdmitted, sizeCalculation: one });
  /** Customers who are not admitted. They have their own cache, so that a crowd displaces no admitted customer. */
  private readonly others = new LRUCache<string, Outcome>({ maxSize: roomLimits.knownWaiting, sizeCalculation: one });
  /** Admitted customers whose sessions the next calls to Redis must extend. */
  readonly renewals = new Set<string>();

  has(customer: string): boolean {
    return this.sessions.has(customer) || this.others.has(customer);
  }

  /** Whether the customer's session still lasts. If so, this request extends it. */
  isAdmitted(customer: string, sessionMs: number, now: number): boolean {
    const storedAt = this.sessions.get(customer);
    if (storedAt === undefined || now - storedAt >= sessionMs + slackOf(sessionMs)) return false;
    if (now - storedAt > slackOf(sessionMs)) {
      this.sessions.set(customer, now);
      if (this.renewals.size < roomLimits.knownAdmitted) this.renewals.add(customer);
    }
    return true;
  }

  /** For a customer who is not admitted. Null if only Redis can tell. `opensAt` is on the clock of `now`. */
  recall(customer: string, status: SaleStatus, times: { now: number; opensAt: number }, rules: Rules): Verdict | null {
    const outcome = this.others.get(customer);
    if (outcome === undefined) return null;
    const { code } = outcome;
    const isSoldOut = status.claimed >= (rules.places ?? Infinity);
    // Whoever has taken a place since may be this customer, at another proxy.
    if (code === outcomes.soldOut)
      return isSoldOut && outcome.claimed === status.claimed ? verdictOf(code, status) : null;
    if (code === outcomes.early) return times.now < times.opensAt ? verdictOf(code, status) : null;
    if (code < 0) return times.now - outcome.at < roomLimits.pollMs ? verdictOf(code, status) : null;
    if (code <= status.turn) return null;
    return verdictOf(isSoldOut ? outcomes.soldOut : code, status);
  }

  learn({ status, isLost, outcomes: codes, sessions }: StoreReply, visits: readonly string[], now: number): void {
    if (isLost) {
      this.others.clear();
      for (const customer of this.sessions.keys()) this.renewals.add(customer);
    }
    for (const [customer, ageMs] of sessions) this.admit(customer, now - ageMs);
    for (const [index, customer] of visits.entries()) {
      const code = codes[index] ?? outcomes.full;
      if (verdictOf(code, status) === admitted) this.admit(customer, now);
      else this.others.set(customer, { code, claimed: status.claimed, at: now });
    }
  }

  /** After an edit of the opening time, tickets may be drawn again. */
  forgetWaiting(): void {
    this.others.clear();
  }

  private admit(customer: string, storedAt: number): void {
    this.sessions.set(customer, Math.max(storedAt, this.sessions.peek(customer) ?? -Infinity));
    this.others.delete(customer);
  }
}

/** The shortest time between two renewals of a session. To make up for that delay, Redis keeps sessions this much longer. */
export function slackOf(sessionMs: number): number {
  return Math.min(sessionMs / 10, 60_000);
}

export function verdictOf(code: number, { turn }: SaleStatus): Verdict {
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
      return { state: 'waiting', position: Math.max(1, code - turn) };
  }
}

/** A cache with `maxSize` allocates as it fills, unlike one with `max`. */
function one(): number {
  return 1;
}
