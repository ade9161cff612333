// A token's owner, and the interface of the two checks that determine it (token-review.ts, signed-token.ts).

export interface TokenOwner {
  readonly namespace: string;
  readonly serviceAccount: string;
  readonly pod: string;
  readonly podUid: string;
}

/** Resolves with null if the token has no known owner. Rejects if the check could not be completed. */
export type TokenCheck = (token: string, audience: string) => Promise<TokenOwner | null>;
