// `jwt` and `oauth2.jwt`: the client's token is verified locally.

import { Claims } from '#proxy/pipeline/claims.ts';
import type { FilterScope, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { cookiesOf } from '#proxy/protocols/exchange/cookies.ts';
import { dropOtherSpellings, keepCookie } from '#proxy/protocols/exchange/copies.ts';
import type { ClaimHeaders } from '#proxy/toolkit/credentials/claim-headers.ts';
import { claimsOfVerified, encodedPayload } from '#proxy/toolkit/credentials/jwt/claims.ts';
import { hasUnverifiedEmail, judgesVerification } from '#proxy/toolkit/credentials/jwt/unverified-email.ts';
import { packetSlot } from '#proxy/pipeline/packet.ts';
import { credentialsOf, headerValueOf } from './credentials.ts';
import { hasSeveralIssuers, type JwtSpec, type TokenSpec } from './jwt-schema.ts';
import type { OAuth2Spec } from './oauth2-schema.ts';
import { type Check, insufficientScope, type Refusal, tokenRefusal, unavailable } from './refusals.ts';
import { scopeClaims, type TokenFault, tokenFaults, tokenValidator, type ValidToken } from './token-rules.ts';

interface Subject {
  readonly ctx: RequestContext;
  readonly request: PipelineRequest;
}

/** Verifies tokens and maps each failure to a refusal. */
class Tokens {
  readonly missing: Refusal;
  private readonly validate: ReturnType<typeof tokenValidator>;
  /**
   * Refuses MQTT clients whose username comes from a claim, because two issuers may give the same name to different
   * users. Null unless the filter has several issuers.
   */
  private readonly ambiguousName: Refusal | null;
  private readonly judgesVerification: boolean;
  private readonly scope: FilterScope;
  private readonly claimHeaders: ClaimHeaders;
  private readonly refusals = new Map<TokenFault, Refusal>();

  constructor(spec: TokenSpec, scope: FilterScope, claimHeaders: ClaimHeaders, path: string) {
    this.validate = tokenValidator(spec, scope, path);
    this.ambiguousName = hasSeveralIssuers(spec)
      ? tokenRefusal(scope, '`usernameClaim` cannot name a user, because the filter accepts several issuers')
      : null;
    this.missing = tokenRefusal(scope, 'the request has no token', false);
    this.judgesVerification = judgesVerification(spec.claims);
    this.scope = scope;
    this.claimHeaders = claimHeaders;
    const [needed] = scopeClaims.flatMap((name) => spec.claims[name]?.values ?? []);
    this.refusals.set('scope', insufficientScope(scope, spec.scopes?.join(' ') || needed));
  }

  /** `accept` applies further checks to a valid token. */
  validateToken(
    { ctx, request }: Subject,
    token: string | null,
    accept: (valid: ValidToken) => Refusal | null,
  ): Refusal | null | Promise<Refusal | null> {
    if (token === null || token === '') return this.missing;
    const verdict = (checked: ValidToken | TokenFault): Refusal | null => {
      if (typeof checked === 'string') return this.refusalOf(checked);
      const packet = ctx.get(packetSlot);
      const nameRefusal = packet?.isNamedByClaim === true ? this.refusalOfName(packet.username, token) : null;
      if (nameRefusal !== null) return nameRefusal;
      if (this.judgesVerification) request.isEmailAccepted = true;
      request.verifiedToken = token;
      request.hasSeveralIssuers = this.ambiguousName !== null;
      const refusal = accept(checked);
      if (refusal === null) this.claimHeaders.accept(ctx, request, new Claims(encodedPayload(token)));
      return refusal;
    };
    const checked = this.validate(token);
    return checked instanceof Promise ? checked.then(verdict) : verdict(checked);
  }

  /** For an MQTT client whose user name is a claim of `token`. */
  private refusalOfName(username: string, token: string): Refusal | null {
    if (this.ambiguousName !== null || this.judgesVerification) return this.ambiguousName;
    const claims = claimsOfVerified(token);
    return claims['email'] === username && hasUnverifiedEmail(claims) ? this.refusalOf('email') : null;
  }

  refusalOf(fault: TokenFault): Refusal {
    let refusal = this.refusals.get(fault);
    if (refusal === undefined) {
      const reason = `the token ${tokenFaults[fault]}`;
      refusal = fault === 'unavailable' ? unavailable(this.scope, reason) : tokenRefusal(this.scope, reason);
      this.refusals.set(fault, refusal);
    }
    return refusal;
  }
}

export class JwtCheck implements Check {
  private readonly tokens: Tokens;
  private readonly cookie: string;

  constructor(spec: JwtSpec, scope: FilterScope, claimHeaders: ClaimHeaders) {
    this.tokens = new Tokens(spec, scope, claimHeaders, 'jwt');
    this.cookie = spec.cookieName ?? '';
  }

  check(request: PipelineRequest, ctx: RequestContext): Refusal | null | Promise<Refusal | null> {
    const { headers } = request;
    if (this.cookie === '')
      return this.tokens.validateToken({ ctx, request }, credentialsOf(headers, 'bearer'), acceptAll);
    const [first = '', ...others] = cookiesOf(headers, this.cookie, maxCookies);
    return this.checkCookie({ ctx, request }, first, others);
  }

  /**
   * Tries each cookie of the configured name, because a browser may also send a stale one for another path or domain.
   * If none is valid, the refusal of the first is returned.
   */
  private checkCookie(
    subject: Subject,
    cookie: string,
    [next, ...others]: readonly string[],
    reason?: Refusal,
  ): Refusal | null | Promise<Refusal | null> {
    const { headers } = subject.request;
    const verdict = this.tokens.validateToken(subject, cookie || credentialsOf(headers, 'bearer'), acceptAll);
    const decide = (refusal: Refusal | null): Refusal | null | Promise<Refusal | null> => {
      if (refusal !== null)
        return next === undefined ? (reason ?? refusal) : this.checkCookie(subject, next, others, reason ?? refusal);
      keepCookie(headers, this.cookie, cookie);
      return null;
    };
    return verdict instanceof Promise ? verdict.then(decide) : decide(verdict);
  }
}

/** How many cookies of the same name are tried. Each costs a signature check. */
const maxCookies = 4;

const acceptAll = (): null => null;

export class AccessTokenCheck implements Check {
  private readonly tokens: Tokens;

  constructor(spec: NonNullable<OAuth2Spec['jwt']>, scope: FilterScope, claimHeaders: ClaimHeaders) {
    this.tokens = new Tokens(spec, scope, claimHeaders, 'oauth2.jwt');
  }

  check(request: PipelineRequest, ctx: RequestContext): Refusal | null | Promise<Refusal | null> {
    const { headers } = request;
    return this.tokens.validateToken({ ctx, request }, credentialsOf(headers, 'bearer'), (valid) =>
      nameUser(headers, valid) ? null : this.tokens.refusalOf('malformed'),
    );
  }
}

/** Sets the identity headers, replacing any that the client sent. False if a claim is not a valid header value. */
export function nameUser(
  headers: PipelineRequest['headers'],
  { subject, scope }: Pick<ValidToken, 'subject' | 'scope'>,
): boolean {
  for (const [name, text] of [
    ['X-Authenticated-Userid', subject],
    ['X-Authenticated-Scope', scope],
  ] as const) {
    const value = headerValueOf(text);
    if (value === null) return false;
    dropOtherSpellings(headers, name.toLowerCase());
    if (value === '') headers.delete(name.toLowerCase());
    else headers.set(name, value);
  }
  return true;
}
