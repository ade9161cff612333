// Sends the requests of `openid-client` through the connect policy, and repairs harmless deviations in the responses,
// which the library would reject. It also distinguishes a refusal, which ends a login or session, from an outage, which
// does not.

import { withoutEmptyMembers } from '#proxy/toolkit/credentials/jwt/keys.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { parseWithLongIntegers } from '#proxy/common/primitives/exact-json.ts';
import { isMapping, type Mapping } from '#proxy/common/primitives/mapping.ts';
import { statusError } from '#proxy/common/primitives/net/outbound-errors.ts';
import { jsonObjectIn, type OAuthAnswer, OAuthClient } from '#proxy/toolkit/credentials/oauth-client.ts';
import type { OidcSpec } from './schema.ts';

export const timeoutMs = 5000;
/** Characters. */
const maxReason = 200;

/** The provider works, but this login, refresh or access token is invalid. */
export class LoginRefused extends Error {
  /** The provider's error code, if it sent one. */
  readonly code: string;

  constructor(message: string, code = '') {
    super(message);
    this.code = code;
  }
}

interface Endpoints {
  readonly jwks_uri?: string;
  readonly token_endpoint_auth_methods_supported?: readonly string[];
}

interface LibraryRequest {
  readonly body: unknown;
  readonly headers: Record<string, string>;
  readonly signal?: AbortSignal;
}

export class ProviderRequests {
  private readonly redirectURI: string;
  private readonly outbound: FilterScope['outbound'];
  private readonly client: OAuthClient;

  constructor(
    spec: OidcSpec,
    credentials: { readonly id: string; readonly secret: string },
    { outbound }: FilterScope,
  ) {
    this.redirectURI = spec.redirectURI;
    this.outbound = outbound;
    this.client = new OAuthClient({ ...credentials, method: spec.clientAuthMethod }, outbound);
  }

  async fetch(endpoints: Endpoints, url: string, request: LibraryRequest): Promise<Response> {
    const { body, headers, signal = AbortSignal.timeout(timeoutMs) } = request;
    const call = { url, headers, signal };
    if (body instanceof URLSearchParams) {
      // This must exactly match what the login page received, but the library derives it from the callback URL.
      if (body.has('redirect_uri') && !this.redirectURI.startsWith('/')) body.set('redirect_uri', this.redirectURI);
      const takesPost = endpoints.token_endpoint_auth_methods_supported?.includes('client_secret_post') ?? true;
      const answer = await this.client.post(call, body, takesPost ? 'client_secret_post' : 'client_secret_basic');
      return Response.json(tokensIn(answer));
    }
    if (url === URL.parse(endpoints.jwks_uri ?? '')?.href)
      return Response.json(keysIn(await this.outbound.fetch(call)));
    const { type, body: text } = await this.userInfo(call);
    // The library calls json(), which would round long integers, such as the IDs of users.
    const json = async (): Promise<unknown> => parseWithLongIntegers(text.trimStart());
    return Object.assign(new Response(text, { headers: { 'Content-Type': type } }), { json });
  }

  async userInfo(call: Parameters<FilterScope['outbound']['ask']>[0]): Promise<{ type: string; body: string }> {
    const answer = await this.outbound.ask({ ...call, repeatable: true });
    const { status } = answer;
    if (status === 401 || status === 403) throw new LoginRefused(`UserInfo refuses the access token with ${status}`);
    if (status !== 200) throw statusError(status);
    return answer;
  }
}

/** Whether an OAuth error code reports a problem of the provider, as opposed to a refusal of the user. */
export function isOutage(code: string): boolean {
  return ['temporarily_unavailable', 'server_error', 'slow_down', 'invalid_client'].includes(code);
}

function tokensIn(answer: OAuthAnswer): Mapping {
  const { status, json, error } = answer;
  if (status !== 200 || (error !== '' && json['access_token'] === undefined)) throw failureOf(answer);
  if (Object.keys(json).length === 0) throw new Error('the response of the token endpoint is not a JSON object');
  // The granted scopes are not used, and providers send them in various forms.
  return withoutEmptyMembers({ ...json, scope: null });
}

/**
 * Providers refuse with many codes besides `invalid_grant`, so the status decides. GitHub refuses with 200. A 403 without a
 * code comes from a firewall, and a 404 from a router whose provider is gone.
 */
function failureOf({ status, json, error }: OAuthAnswer): Error {
  const { error_description: text } = json;
  const detail = typeof text === 'string' ? `: ${text}` : '';
  const reason = `the provider responds with ${error || status}${detail}`.slice(0, maxReason);
  const isVerdict =
    [200, 400, 401].includes(status) || (status === 403 && error !== '') || (status < 500 && error === 'invalid_grant');
  if (isVerdict && !isOutage(error)) return new LoginRefused(reason, error || String(status));
  if (error === 'invalid_client')
    return new Error(`${reason}; check \`clientId\`, \`clientSecret\` and \`clientAuthMethod\``);
  return error === '' ? statusError(status) : new Error(reason);
}

function keysIn(text: string): Mapping {
  const { keys } = jsonObjectIn(text);
  if (!Array.isArray(keys) || keys.length === 0) throw new Error('the response from `jwks_uri` has no keys');
  // The library compares even an empty `kid` with that of the token.
  return { keys: keys.filter(isMapping).map((key) => ({ ...withoutEmptyMembers(key), kid: key['kid'] })) };
}

/** The library's error codes for responses that are invalid, as opposed to missing. */
const wrongAnswers: ReadonlySet<unknown> = new Set([
  'OAUTH_INVALID_RESPONSE',
  'OAUTH_JSON_ATTRIBUTE_COMPARISON_FAILED',
  'OAUTH_JWT_CLAIM_COMPARISON_FAILED',
  'OAUTH_JWT_TIMESTAMP_CHECK_FAILED',
  'OAUTH_KEY_SELECTION_FAILED',
]);

/** The library wraps errors, also those of `fetch`. Messages of the JSON parser would quote the response. */
export function unwrapped(thrown: unknown): Error {
  let inner = thrown;
  while (inner instanceof Error && inner.cause instanceof Error && !(inner.cause instanceof SyntaxError))
    inner = inner.cause;
  if (inner instanceof LoginRefused) return inner;
  const reason = inner instanceof Error ? inner.message : 'unknown error';
  const isWrong = thrown instanceof Error && 'code' in thrown && wrongAnswers.has(thrown.code);
  return isWrong ? new LoginRefused(reason) : new Error(reason, { cause: thrown });
}
