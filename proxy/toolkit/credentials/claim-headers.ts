// Hands the claims of a verified token to the rest of the request: to later filters, to servers in the headers that
// `claimHeaders` names, and to the access log if `logUser` names a claim.

import { type Claims, noteClaimsUse } from '#proxy/pipeline/claims.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { dropOtherSpellings } from '#proxy/protocols/exchange/copies.ts';
import { claimAt } from './jwt/claims.ts';

/** A header with the value of a claim. */
export interface ClaimLine {
  readonly name: string;
  readonly claim: string;
  /** Null if the claim is not a valid header value. */
  readonly value: string | null;
}

export class ClaimHeaders {
  private readonly entries: readonly { readonly name: string; readonly lower: string; readonly claim: string }[];
  private readonly loggedClaim: string | undefined;

  constructor(claimsByHeader: Readonly<Record<string, string>> = {}, loggedClaim?: string) {
    this.entries = Object.entries(claimsByHeader).map(([name, claim]) => ({ name, lower: name.toLowerCase(), claim }));
    this.loggedClaim = loggedClaim;
  }

  /** Call this before the token is checked, because `jumpIf` may lead a refused request to a server. */
  removeFrom({ headers }: PipelineRequest): void {
    for (const { lower } of this.entries) {
      dropOtherSpellings(headers, lower);
      headers.delete(lower);
    }
  }

  /** A claim that is absent or null gets no header. */
  linesOf(claims: Claims): ClaimLine[] {
    return this.entries.flatMap(({ name, claim }) => {
      const value = claimAt(claims.values, claim) ?? null;
      if (value === null) return [];
      const text = formatClaim(value);
      return { name, claim, value: unfit.test(text) ? null : Buffer.from(text).toString('latin1') };
    });
  }

  /**
   * Records the claims of a verified token, and sets the headers. A caller that caches the claims can also cache the
   * result of linesOf(), and pass it as `lines`.
   */
  accept(ctx: RequestContext, request: PipelineRequest, claims: Claims, lines?: readonly ClaimLine[]): void {
    ctx.setClaims(claims);
    this.logUser(ctx, claims);
    if (this.entries.length === 0) return;
    noteClaimsUse(ctx, claims);
    this.removeFrom(request);
    for (const { name, claim, value } of lines ?? this.linesOf(claims)) {
      if (value === null) ctx.addTag(`the claim ${claim} is not a valid header value, so ${name} is not sent`);
      else request.headers.set(name, value);
    }
  }

  logUser(ctx: RequestContext, claims: Claims): void {
    const value = this.loggedClaim === undefined ? null : (claimAt(claims.values, this.loggedClaim) ?? null);
    if (value !== null) ctx.login.loggedUser = formatClaim(value);
  }
}

/** Servers remove spaces around a value (RFC 9110 5.5), which would turn the name `admin ` into `admin`. */
// oxlint-disable-next-line no-control-regex -- they are not allowed in a header
const unfit = /[\0-\x1f\x7f]|^ | $/;

function formatClaim(value: unknown): string {
  if (typeof value === 'string') return value;
  if (!Array.isArray(value) || value.some((item) => typeof item === 'object')) return JSON.stringify(value);
  // Without the escapes, a server would read the group `guests,admins` as two groups.
  return value.map((item) => String(item).replace(/[%,]|^ | $/g, encodeURIComponent)).join(',');
}
