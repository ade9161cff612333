// Authenticates a peer in a cluster as the Pod that its ServiceAccount token is bound to, according to the API server.
// The ServiceAccount determines what it may see. There is one verifier for proxies (`easegress-push`) and one for other
// replicas (`easegress-peer`).
//
//   token ─▶ for us, of an allowed account, not over? ─▶ review, at most 60 s old ─▶ identity until the token ends
//              refused lately? share of its address?       └─ nobody answers ─▶ an older one, else the signature
//
// While the API server is unreachable, a token new to this replica is verified by its signature, issuer, audience,
// validity and Pod claim (signed-token.ts). A deleted Pod then goes undetected, at most until its token expires.

import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { IdentityVerifier, TokenPeer, VerifiedIdentity } from '#operator/fleet/publish/verifier.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { ReviewShares } from './review-shares.ts';
import { claimsOf } from './token-claims.ts';
import type { TokenCheck, TokenOwner } from './token-owner.ts';

export interface AllowedAccount {
  readonly namespace: string;
  readonly name: string;
  readonly audiences: readonly string[];
}

export interface ServiceAccountOptions {
  /** The audience that the token must have. */
  readonly audience: string;
  /** With `any`, identities have no audiences, and the caller decides based on their ServiceAccount. */
  readonly accounts: readonly AllowedAccount[] | 'any';
  readonly check: TokenCheck;
  /** Used when `check` cannot decide and no result is cached. */
  readonly fallback?: TokenCheck;
  /** The issuer's time in milliseconds since 1970, for token expiry. */
  readonly now: () => number;
  /** Measures the age of cached results, unaffected by changes to the wall clock. */
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
}

export interface ReviewCounts {
  accepted: number;
  refused: number;
  /** Reviews that could not be completed. */
  failed: number;
  /** Served from the cache because the review could not be completed. */
  remembered: number;
  fallback: number;
  /** Deferred because the per-address or global limit was reached. */
  shed: number;
  /** Reviews currently cached. */
  kept: number;
  refusals: number;
}

export interface ServiceAccountVerifier extends IdentityVerifier {
  readonly counts: Readonly<ReviewCounts>;
}

/** How long the review of a token is used without asking the API server again. */
export const freshMs = 60_000;
/** Short, because a new Pod may not be known to every API server yet. */
const refusedMs = 10_000;
const maxCachedRefusals = 10_000;
/** Limits concurrent reviews, since unauthenticated peers can present any token. */
const maxConcurrentReviews = 64;
/** Timers overflow after 24 days. A session ends long before that. */
const maxValidityMs = 86_400_000;

interface Review {
  readonly owner: TokenOwner;
  readonly at: number;
  readonly expires: number;
}

/** The token's owner could not be determined. */
class ReviewError extends Error {}

export function serviceAccountVerifier(options: ServiceAccountOptions): ServiceAccountVerifier {
  return new Verifier(options);
}

class Verifier implements ServiceAccountVerifier {
  readonly counts: ReviewCounts = {
    accepted: 0,
    refused: 0,
    failed: 0,
    remembered: 0,
    fallback: 0,
    shed: 0,
    kept: 0,
    refusals: 0,
  };
  private readonly options: ServiceAccountOptions;
  /** By the token's digest, least recently reviewed first. */
  private readonly reviews = new Map<string, Review>();
  /** Digest of a refused token → when the cached refusal expires. Oldest first. */
  private readonly refusals = new Map<string, number>();
  private readonly shares: ReviewShares;
  private readonly running = new Map<string, Promise<TokenOwner | null>>();
  private complained = false;

  constructor(options: ServiceAccountOptions) {
    this.options = options;
    this.shares = new ReviewShares(() => options.clock.now());
  }

  async verify(token: string, { address }: TokenPeer): Promise<VerifiedIdentity | null> {
    const { audience, now } = this.options;
    const claims = claimsOf(token);
    // The unverified claims serve only to refuse early what a review would refuse anyway.
    if (claims === null || claims.expires <= now() || !claims.audiences.includes(audience)) return this.refuse();
    if (this.accountOf(claims) === undefined) return this.refuse();
    const owner = await this.ownerOf(token, { expires: claims.expires, address });
    const account = owner === null ? undefined : this.accountOf(owner);
    const left = claims.expires - now();
    if (owner === null || account === undefined || left <= 0) return this.refuse();
    this.counts.accepted++;
    return {
      name: `${owner.namespace}/${owner.pod}`,
      audiences: account.audiences,
      validForMs: Math.min(left, maxValidityMs),
      pod: { namespace: owner.namespace, name: owner.pod, uid: owner.podUid },
      ...(this.options.accounts === 'any' ? { serviceAccount: owner.serviceAccount } : {}),
    };
  }

  private refuse(): null {
    this.counts.refused++;
    return null;
  }

  private accountOf({ namespace, serviceAccount }: Pick<TokenOwner, 'namespace' | 'serviceAccount'>) {
    const { accounts } = this.options;
    if (accounts === 'any') return { audiences: [] };
    return accounts.find((one) => one.namespace === namespace && one.name === serviceAccount);
  }

  private async ownerOf(
    token: string,
    { expires, address }: { readonly expires: number; readonly address: string },
  ): Promise<TokenOwner | null> {
    const key = sha256(token).toString('base64');
    const known = this.reviews.get(key);
    if (known !== undefined && this.options.clock.now() - known.at < freshMs) return known.owner;
    const running = this.running.get(key);
    if (running !== undefined) return running;
    if ((this.refusals.get(key) ?? 0) > this.options.clock.now()) return null;
    if (this.running.size >= maxConcurrentReviews)
      throw this.shed(`${maxConcurrentReviews} tokens are being reviewed already`);
    if (!this.shares.begin(address))
      throw this.shed(`too many tokens of ${address} are being reviewed or were refused`);
    let outcome: 'good' | 'refused' = 'good';
    const review = this.review(token, { key, expires, known })
      .then((owner) => {
        if (owner === null) outcome = 'refused';
        return owner;
      })
      .finally(() => {
        this.running.delete(key);
        this.shares.ended(address, outcome);
      });
    this.running.set(key, review);
    return review;
  }

  private shed(message: string): ReviewError {
    this.counts.shed++;
    return new ReviewError(message);
  }

  private async review(
    token: string,
    { key, expires, known }: { key: string; expires: number; known: Review | undefined },
  ): Promise<TokenOwner | null> {
    const { check, audience } = this.options;
    try {
      const owner = await check(token, audience);
      this.complained = false;
      this.reviews.delete(key);
      if (owner !== null) this.keep(key, { owner, at: this.options.clock.now(), expires });
      else this.refused(key);
      this.counts.kept = this.reviews.size;
      return owner;
    } catch (error) {
      this.counts.failed++;
      if (!this.complained) {
        this.options.log.warn(
          { err: error },
          'cannot review tokens; earlier reviews stay valid until their tokens expire',
        );
      }
      this.complained = true;
      if (known !== undefined) {
        this.counts.remembered++;
        return known.owner;
      }
      return this.fallBack(token, error);
    }
  }

  private async fallBack(token: string, error: unknown): Promise<TokenOwner | null> {
    const { fallback, audience } = this.options;
    if (fallback === undefined) throw error;
    const owner = await fallback(token, audience);
    this.counts.fallback++;
    return owner;
  }

  private refused(key: string): void {
    this.refusals.delete(key);
    this.refusals.set(key, this.options.clock.now() + refusedMs);
    evictOldest(this.refusals, maxCachedRefusals);
    this.counts.refusals = this.refusals.size;
  }

  private keep(key: string, review: Review): void {
    this.reviews.set(key, review);
    if (this.reviews.size > maxCachedRefusals) this.forget();
  }

  /** Evicts expired entries, then the oldest if that is not enough. */
  private forget(): void {
    const now = this.options.now();
    for (const [key, { expires }] of this.reviews) if (expires <= now) this.reviews.delete(key);
    evictOldest(this.reviews, maxCachedRefusals);
  }
}
