// Hands the claims of a verified token to the rest of the request: to later filters, and to servers in the headers that
// `claimHeaders` names.

import type { Claims } from '#proxy/pipeline/claims.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { dropOtherSpellings } from '#proxy/protocols/exchange/copies.ts';
import { claimAt } from './jwt/claims.ts';

export class ClaimHeaders {
  private readonly entries: readonly { readonly name: string; readonly lower: string; readonly claim: string }[];

  constructor(claimsByHeader: Readonly<Record<string, string>> = {}) {
    this.entries = Object.entries(claimsByHeader).map(([name, claim]) => ({ name, lower: name.toLowerCase(), claim }));
  }

  /** Call this before the token is checked, because `jumpIf` may lead a refused request to a server. */
  removeFrom({ headers }: PipelineRequest): void {
    for (const { lower } of this.entries) {
      dropOtherSpellings(headers, lower);
      headers.delete(lower);
    }
  }

  /** Records the claims of a verified token, and sets the headers. A claim that is absent or null sets no header. */
  accept(ctx: RequestContext, request: PipelineRequest, claims: Claims): void {
    ctx.setClaims(claims);
    if (this.entries.length === 0) return;
    ctx.noteClaimsUse(claims);
    this.removeFrom(request);
    const values = claims.parse();
    for (const { name, claim } of this.entries) {
      const value = claimAt(values, claim) ?? null;
      if (value === null) continue;
      const text = formatClaim(value);
      if (unfit.test(text)) ctx.addTag(`the claim ${claim} is not a valid header value, so ${name} is not sent`);
      else request.headers.set(name, Buffer.from(text).toString('latin1'));
    }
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
