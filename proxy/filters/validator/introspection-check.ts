// `oauth2.tokenIntrospect`: asks the authorization server whether a token is active (RFC 7662). Answers are cached
// briefly, so that all requests of a page share one call.

import type { FilterScope, PipelineRequest } from '#proxy/pipeline/filter.ts';
import { durationMs } from '#proxy/primitives/duration.ts';
import { credentialsOf } from './credentials.ts';
import type { IntrospectionSpec } from './oauth2-schema.ts';
import { type Check, type Refusal, tokenRefusal, unavailable } from './refusals.ts';
import { nameUser } from './token-checks.ts';
import { scopeOf } from './token-rules.ts';
import { type Verdict, Verdicts } from './verdicts.ts';

/** Characters. */
const longestToken = 16_384;
const patienceMs = 5000;

interface TokenVerdict extends Verdict {
  readonly subject: string;
  readonly scope: string;
}

export class IntrospectionCheck implements Check {
  private readonly verdicts = new Verdicts<TokenVerdict>();
  private readonly ask: (token: string) => Promise<TokenVerdict | null>;
  private readonly missing: Refusal;
  private readonly inactive: Refusal;
  private readonly unavailable: Refusal;

  constructor(spec: IntrospectionSpec, scope: FilterScope) {
    this.ask = askingServer(spec, scope);
    this.missing = tokenRefusal(scope, 'the request has no token', false);
    this.inactive = tokenRefusal(scope, 'the token is not active');
    this.unavailable = unavailable(scope, 'the token cannot be checked: the introspection request failed');
  }

  check({ headers }: PipelineRequest): Refusal | null | Promise<Refusal | null> {
    const token = credentialsOf(headers, 'bearer') ?? '';
    if (token === '') return this.missing;
    if (token.length > longestToken) return this.inactive;
    const judge = (verdict: TokenVerdict | null): Refusal | null => {
      if (verdict === null) return this.unavailable;
      return verdict.isGood && nameUser(headers, verdict) ? null : this.inactive;
    };
    const known = this.verdicts.known(token);
    return known === undefined ? this.verdicts.find(token, () => this.ask(token)).then(judge) : judge(known);
  }
}

function askingServer(spec: IntrospectionSpec, scope: FilterScope): (token: string) => Promise<TokenVerdict | null> {
  const { endPoint: url, clientId = '', insecureTls: insecure } = spec;
  // Files often end with a line break, which a client secret cannot contain (RFC 6749 A.2).
  const secret = scope.value(spec.clientSecret ?? '').replace(/\r?\n$/, '');
  // The `base64` command wraps its output.
  const basic = scope.value(spec.basicAuth ?? '').replace(/\s/g, '');
  // As in Easegress, `clientId` takes precedence over `basicAuth`.
  const client = clientId === '' ? {} : { client_id: clientId, client_secret: secret };
  const headers = {
    'Content-Type': 'application/x-www-form-urlencoded',
    ...(clientId === '' && basic !== '' ? { Authorization: `Basic ${basic}` } : {}),
  };
  const cacheMs = durationMs(spec.cacheDuration);
  const trouble = scope.trouble(url);
  return async (token) => {
    const body = new URLSearchParams({ token, ...client }).toString();
    try {
      const signal = AbortSignal.timeout(patienceMs);
      return readAnswer(await scope.outbound.fetch({ url, body, headers, insecure, signal }), cacheMs);
    } catch (error) {
      trouble(error);
      return null;
    }
  };
}

function readAnswer(text: string, cacheMs: number): TokenVerdict {
  const answer = objectIn(text);
  const { active, sub, exp } = answer ?? {};
  if (typeof active !== 'boolean') throw new Error('the response does not say whether the token is active');
  const end = typeof exp === 'number' ? exp * 1000 : Number.POSITIVE_INFINITY;
  const now = Date.now();
  const isGood = active && now < end;
  return {
    isGood,
    subject: typeof sub === 'string' ? sub : '',
    scope: scopeOf(answer ?? {}),
    until: isGood ? Math.min(end, now + cacheMs) : now + cacheMs,
  };
}

function objectIn(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? { ...value } : null;
  } catch {
    return null;
  }
}
