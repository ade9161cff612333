// Identifies the clients of a limit.

import { cookieOf } from '#proxy/protocols/exchange/cookies.ts';
import { claimsOfVerified, claimValues } from '#proxy/toolkit/credentials/jwt/claims.ts';
import type { FilterScope, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { clientNetwork } from '#proxy/common/primitives/net/ip.ts';
import type { LimitBy } from './schema.ts';

export type ClientOf = (ctx: RequestContext, request: PipelineRequest) => string;

/** Addresses and values start with different letters, so that a header cannot impersonate another client's address. */
export function clientBy(limitBy: LimitBy, scope: FilterScope): ClientOf {
  const valueOf = readerOf(limitBy);
  if (valueOf === null) return byAddress;
  return (ctx, request) => {
    const value = valueOf(request);
    if (value !== '') return `v${value}`;
    scope.count('anonymous');
    return byAddress(ctx);
  };
}

export function describeClients({ header, cookie, claim }: LimitBy): string {
  if (header !== undefined) return `value of the header ${header}`;
  if (cookie !== undefined) return `value of the cookie ${cookie}`;
  return claim === undefined ? 'client address' : `value of the claim ${claim}`;
}

function byAddress({ realIp }: RequestContext): string {
  return `a${clientNetwork(realIp)}`;
}

function readerOf({ header, cookie, claim }: LimitBy): ((request: PipelineRequest) => string) | null {
  if (header !== undefined) {
    const name = header.toLowerCase();
    return ({ headers }) => headers.get(name) ?? '';
  }
  if (cookie !== undefined) return ({ headers }) => cookieOf(headers, cookie);
  if (claim === undefined) return null;
  return ({ verifiedToken }) => {
    if (verifiedToken === undefined) return '';
    const claims = claimsOfVerified(verifiedToken);
    const values = claimValues(claims, claim);
    // A subject is only unique for its issuer (RFC 7519 4.1.2).
    return values.length === 0 ? '' : JSON.stringify([claims['iss'], values.toSorted()]);
  };
}
