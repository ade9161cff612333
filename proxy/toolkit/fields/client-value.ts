// Reads the header, cookie or verified claim by which a filter tells clients apart. Further copies of that header or
// cookie are removed, so that the server sees the value that the filter has used.

import { cookieOf } from '#proxy/protocols/exchange/cookies.ts';
import { keepCookie, keepHeader } from '#proxy/protocols/exchange/copies.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { claimsOfVerified, claimValues } from '#proxy/toolkit/credentials/jwt/claims.ts';

type ValuePlace = Readonly<Partial<Record<'header' | 'cookie' | 'claim', string | undefined>>>;

/** Returns `` for a request without the value. */
export type ClientValueReader = (request: PipelineRequest, ctx: RequestContext) => string;

/** Null if no place is set. */
export function clientValueReader({ header, cookie, claim }: ValuePlace): ClientValueReader | null {
  if (header !== undefined) {
    const name = header.toLowerCase();
    return ({ headers }) => keepHeader(headers, name);
  }
  if (cookie !== undefined) {
    return ({ headers }) => {
      const value = cookieOf(headers, cookie);
      keepCookie(headers, cookie, value);
      return value;
    };
  }
  if (claim === undefined) return null;
  return ({ verifiedToken }, { verifiedClaims }) => {
    const claims = verifiedToken === undefined ? (verifiedClaims?.values ?? {}) : claimsOfVerified(verifiedToken);
    const values = claimValues(claims, claim);
    // A subject is only unique for its issuer (RFC 7519 4.1.2).
    return values.length === 0 ? '' : JSON.stringify([claims['iss'], values.toSorted()]);
  };
}
