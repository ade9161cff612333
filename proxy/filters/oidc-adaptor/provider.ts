// Talks to the identity provider with `openid-client`, which is loaded on first use.

import type * as Client from 'openid-client';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { durationMs } from '#proxy/primitives/duration.ts';
import type { OidcSpec } from './schema.ts';
import type { Login, Session } from './session-cookies.ts';

/** How often the discovery document is fetched. */
const discoveryMs = 600_000;
const patienceMs = 5000;
/** How long after a login tokens are refreshed, without `sessionDuration`. */
const refreshableMs = 7 * 86_400_000;
/** So that a token does not expire on its way to the server. */
const refreshAheadMs = 30_000;
/** Concurrent token requests. */
const mostExchanges = 64;
/** Lifetime of a session whose tokens have no expiry. */
const defaultSeconds = 3600;
/** Characters. */
const longestReason = 200;

/** The provider works, but this login or refresh is invalid. */
export class LoginRefused extends Error {}

export interface Provider {
  /** Null until discovery has succeeded. */
  loginPage(login: Omit<Login, 'until' | 'target'>, challenge: string, redirectURI: string): string | null;
  /**
   * Exchanges the authorization response in the query for tokens. Rejects with LoginRefused, or with another error if
   * the provider does not respond.
   */
  session(query: string, login: Login, redirectURI: string): Promise<Session>;
  /** Rejects like `session`. */
  refresh(session: Session): Promise<Session>;
  /** Null if the provider has none. */
  logoutPage(idToken: string): string | null;
}

type Metadata = Client.ServerMetadata;
type Tokens = Client.TokenEndpointResponse & Client.TokenEndpointResponseHelpers;

export async function openProvider(spec: OidcSpec, secret: string, scope: FilterScope): Promise<Provider> {
  const metadata = metadataSource(spec, scope);
  const client = await import('openid-client');
  const fetching = fetchThrough(scope, spec.redirectURI);
  const scopes = spec.scopes ?? (spec.discovery === undefined ? ['user'] : ['openid', 'profile', 'email']);
  const isOpenId = scopes.includes('openid');
  let latest: { readonly metadata: Metadata; readonly configuration: Client.Configuration } | null = null;
  const limited = limiter();

  function configured(): Client.Configuration | null {
    const { value } = metadata;
    if (value === null) return null;
    if (latest?.metadata === value) return latest.configuration;
    const methods = value.token_endpoint_auth_methods_supported ?? ['client_secret_post'];
    const authentication = methods.includes('client_secret_post') ? client.ClientSecretPost : client.ClientSecretBasic;
    const configuration = new client.Configuration(value, spec.clientId, secret, authentication(secret));
    configuration[client.customFetch] = fetching;
    configuration.timeout = patienceMs / 1000;
    // Whether a provider without TLS is good enough was decided with its URL.
    const stated = spec.discovery ?? value.token_endpoint ?? '';
    if (stated.startsWith('http:')) client.allowInsecureRequests(configuration);
    // The library only verifies public-key signatures. Tokens straight from the token endpoint need no such check
    // (OpenID Connect Core 3.1.3.7).
    const onlyHmac = /^(?:HS\d+,?)+$/.test(String(value.id_token_signing_alg_values_supported));
    if (value.jwks_uri !== undefined && !onlyHmac) client.enableNonRepudiationChecks(configuration);
    latest = { metadata: value, configuration };
    return configuration;
  }

  function required(): Client.Configuration {
    const configuration = configured();
    if (configuration === null) throw new Error('the discovery document has not been loaded yet');
    return configuration;
  }

  async function exchange(query: string, login: Login, redirectURI: string): Promise<Session> {
    const url = new URL(redirectURI);
    url.search = query;
    // The issuer is only known from a discovery document.
    if (spec.discovery === undefined) url.searchParams.delete('iss');
    const tokens = await client.authorizationCodeGrant(required(), url, {
      expectedState: login.state,
      pkceCodeVerifier: login.verifier,
      idTokenExpected: isOpenId,
      ...(isOpenId ? { expectedNonce: login.nonce } : {}),
    });
    const { id_token: idToken = '' } = tokens;
    const accessToken = accessTokenOf(tokens);
    const userInfo = idToken === '' ? await askWho(accessToken) : (idToken.split('.')[1] ?? '');
    return { accessToken, idToken, userInfo: toBase64(userInfo), ...lifetimeOf(tokens, spec) };
  }

  async function refresh(former: Session): Promise<Session> {
    const tokens = await client.refreshTokenGrant(required(), former.refresh?.token ?? '');
    const session = {
      idToken: former.idToken,
      userInfo: former.userInfo,
      accessToken: accessTokenOf(tokens),
      ...lifetimeOf(tokens, spec, former.refresh),
    };
    const { id_token: idToken } = tokens;
    if (idToken === undefined || former.idToken === '') return session;
    // OpenID Connect Core 12.2.
    const { sub } = JSON.parse(Buffer.from(former.userInfo, 'base64').toString()) as { readonly sub: string };
    if (tokens.claims()?.sub !== sub) throw new LoginRefused('the refreshed ID token belongs to another user');
    return { ...session, idToken, userInfo: toBase64(idToken.split('.')[1] ?? '') };
  }

  /** As base64url, like the claims of an ID token. */
  async function askWho(accessToken: string): Promise<string> {
    const url = metadata.value?.userinfo_endpoint;
    if (url === undefined) return Buffer.from('{}').toString('base64url');
    const headers = { Authorization: `Bearer ${accessToken}`, 'User-Agent': 'easegress' };
    const text = await scope.outbound.fetch({ url, headers, signal: AbortSignal.timeout(patienceMs) });
    return Buffer.from(JSON.stringify(JSON.parse(text))).toString('base64url');
  }

  return {
    loginPage({ state, nonce }, challenge, redirectURI) {
      const configuration = configured();
      if (configuration === null) return null;
      const page = client.buildAuthorizationUrl(configuration, {
        ...spec.authorizationParams,
        client_id: spec.clientId,
        response_type: 'code',
        redirect_uri: redirectURI,
        scope: scopes.join(' '),
        state,
        ...(isOpenId ? { nonce } : {}),
        code_challenge: challenge,
        code_challenge_method: 'S256',
      });
      return page.href;
    },
    logoutPage(idToken) {
      if (metadata.value?.end_session_endpoint === undefined) return null;
      const { postLogoutRedirectURI: next } = spec;
      return client.buildEndSessionUrl(required(), {
        ...(idToken === '' ? {} : { id_token_hint: idToken }),
        ...(next === undefined ? {} : { post_logout_redirect_uri: next }),
      }).href;
    },
    session: (query, login, redirectURI) => limited(() => exchange(query, login, redirectURI)),
    refresh: (session) => limited(() => refresh(session)),
  };
}

/** Bounds the concurrent token requests, and translates their errors. */
function limiter(): (request: () => Promise<Session>) => Promise<Session> {
  let pending = 0;
  return async (request) => {
    if (pending >= mostExchanges)
      throw new Error(`${mostExchanges} token requests are already waiting for the provider`);
    pending++;
    try {
      return await request();
    } catch (error) {
      throw explained(error);
    } finally {
      pending--;
    }
  };
}

function metadataSource(spec: OidcSpec, scope: FilterScope): { readonly value: Metadata | null } {
  const { discovery: url } = spec;
  if (url !== undefined) {
    return scope.background(url, async (signal) => readMetadata(await scope.outbound.read(url, signal)), discoveryMs);
  }
  const { authorizationEndpoint = '', tokenEndpoint = '', userinfoEndpoint = '' } = spec;
  return {
    value: {
      issuer: new URL(authorizationEndpoint).origin,
      authorization_endpoint: authorizationEndpoint,
      token_endpoint: tokenEndpoint,
      userinfo_endpoint: userinfoEndpoint,
    },
  };
}

function readMetadata(text: string): Metadata {
  let metadata: unknown;
  try {
    metadata = JSON.parse(text);
  } catch {
    throw new Error('the response is not JSON');
  }
  for (const name of ['issuer', 'authorization_endpoint', 'token_endpoint']) {
    const url = (metadata as Readonly<Record<string, unknown>> | null)?.[name];
    if (typeof url !== 'string' || !URL.canParse(url)) throw new Error(`the response has no URL as \`${name}\``);
  }
  // No token has this issuer. Accepting every tenant would let in anyone with a Microsoft account.
  if ((metadata as Metadata).issuer.includes('{tenantid}')) {
    throw new Error(
      'the document is for all tenants of Entra ID; in `discovery`, write the ID of your tenant instead of `common` or `organizations`',
    );
  }
  return metadata as Metadata;
}

/** Applies the connect policy to the requests of the library. */
function fetchThrough({ outbound }: FilterScope, redirectURI: string): Client.CustomFetch {
  return async (url, { body, headers, signal }) => {
    // It must exactly match what the login page received, but the library derives it from the callback URL.
    if (body instanceof URLSearchParams && body.has('redirect_uri') && !redirectURI.startsWith('/'))
      body.set('redirect_uri', redirectURI);
    const text = body instanceof URLSearchParams ? body.toString() : undefined;
    const answer = await outbound.ask({
      url,
      headers,
      signal: signal ?? AbortSignal.timeout(patienceMs),
      ...(text === undefined ? {} : { body: text }),
    });
    return new Response(answer.body === '' ? null : answer.body, {
      status: answer.status,
      headers: { 'Content-Type': answer.type },
    });
  };
}

/** Codes of the library for answers that are wrong, not missing. */
const wrongAnswers: ReadonlySet<unknown> = new Set([
  'OAUTH_INVALID_RESPONSE',
  'OAUTH_JWT_CLAIM_COMPARISON_FAILED',
  'OAUTH_JWT_TIMESTAMP_CHECK_FAILED',
  'OAUTH_KEY_SELECTION_FAILED',
]);

function explained(thrown: unknown): Error {
  if (thrown instanceof LoginRefused) return thrown;
  const { code, error, error_description: text } = thrown as Readonly<Record<string, unknown>>;
  if (typeof error === 'string') {
    const reason = `the provider responds with ${error}${typeof text === 'string' ? `: ${text}` : ''}`;
    // The code or refresh token was used before, revoked, or has expired.
    const Kind = error === 'invalid_grant' ? LoginRefused : Error;
    return new Kind(reason.slice(0, longestReason), { cause: thrown });
  }
  let inner = thrown;
  while (inner instanceof Error && inner.cause instanceof Error) inner = inner.cause;
  const reason = inner instanceof Error ? inner.message : 'unknown error';
  return wrongAnswers.has(code) ? new LoginRefused(reason, { cause: thrown }) : new Error(reason, { cause: thrown });
}

function accessTokenOf({ access_token: token }: Tokens): string {
  if (!/^[\x21-\x7e]+$/.test(token)) throw new LoginRefused('the access token contains invalid characters');
  return token;
}

function lifetimeOf(tokens: Tokens, spec: OidcSpec, former?: Session['refresh']): Pick<Session, 'until' | 'refresh'> {
  const now = Date.now();
  const fixed = durationMs(spec.sessionDuration);
  const last = former?.until ?? now + (fixed > 0 ? fixed : refreshableMs);
  const expiry = Math.min(
    now + (tokens.expires_in ?? defaultSeconds) * 1000,
    (tokens.claims()?.exp ?? Infinity) * 1000,
  );
  const until = fixed > 0 ? last : expiry;
  const token = tokens.refresh_token ?? former?.token;
  const at = expiry - Math.min(refreshAheadMs, (expiry - now) / 4);
  return token === undefined || at >= last ? { until } : { until, refresh: { token, at, until: last } };
}

function toBase64(base64url: string): string {
  return Buffer.from(base64url, 'base64url').toString('base64');
}
