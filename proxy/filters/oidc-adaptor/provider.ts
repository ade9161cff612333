// Talks to the identity provider with `openid-client`, which is loaded on first use.

import type * as Client from 'openid-client';
import { withoutEmptyMembers } from '#proxy/toolkit/credentials/jwt/keys.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { parseWithLongIntegers } from '#proxy/common/primitives/exact-json.ts';
import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { LoginRefused, ProviderRequests, timeoutMs, unwrapped } from './provider-requests.ts';
import type { OidcSpec } from './schema.ts';
import { type Login, newState } from './session-cookies.ts';
import type { Session } from './session.ts';
import { addedClaimsOf, idClaimsOf, userInfoOf } from './user-claims.ts';

/** How often the discovery document is fetched. */
const discoveryMs = 600_000;
/** How long after a login tokens are still refreshed, if `sessionDuration` is not set. */
const refreshableMs = 7 * 86_400_000;
/** Refreshing early keeps a token from expiring on its way to the server. */
const refreshAheadMs = 30_000;
/** Maximum concurrent token requests, and separately UserInfo requests. */
const maxRequests = 64;
/** Lifetime of a session whose tokens have no expiry. */
const defaultSeconds = 3600;
/** Matched against the issuer or the logout URL. */
const cognito = /cognito-idp\.|\.amazoncognito\.com\//;

export interface Provider {
  /** Null until discovery has succeeded. */
  loginPage(login: Omit<Login, 'until' | 'target'>, challenge: string, redirectURI: string): string | null;
  /** Exchanges the code in the query for tokens. Rejects with LoginRefused, unless the provider is silent. */
  session(query: string, login: Login, redirectURI: string): Promise<Session>;
  /** Rejects like `session`. */
  refresh(session: Session): Promise<Session>;
  /** Null if the provider has none. */
  logoutPage(idToken: string, redirectURI: string): string | null;
}

type Metadata = Client.ServerMetadata;
type Tokens = Client.TokenEndpointResponse & Client.TokenEndpointResponseHelpers;

export async function openProvider(spec: OidcSpec, secret: string, scope: FilterScope): Promise<Provider> {
  const metadata = metadataSource(spec, scope);
  const client = await import('openid-client');
  // A value from a file or Secret usually ends with a line break.
  const id = scope.value(spec.clientId).replace(/\r?\n$/, '');
  const requests = new ProviderRequests(spec, { id, secret }, scope);
  const scopes = spec.scopes ?? (spec.discovery === undefined ? ['user'] : ['openid', 'profile', 'email']);
  const isOpenId = scopes.includes('openid');
  let latest: { readonly metadata: Metadata; readonly configuration: Client.Configuration } | null = null;
  const [limited, limitedUserInfo] = [limiter(), limiter()];
  const userInfoTrouble = scope.trouble(
    spec.discovery ?? spec.userinfoEndpoint ?? '',
    'the UserInfo request failed; the login continues without its claims',
  );

  function configured(): Client.Configuration | null {
    const { value } = metadata;
    if (value === null) return null;
    if (latest?.metadata === value) return latest.configuration;
    // ProviderRequests adds the secret.
    const configuration = new client.Configuration(value, id, secret, client.None());
    configuration[client.customFetch] = (url, request) => requests.fetch(value, url, request);
    configuration.timeout = timeoutMs / 1000;
    // The configured URL decides whether a provider without TLS is acceptable.
    const configuredUrl = spec.discovery ?? value.token_endpoint ?? '';
    if (configuredUrl.startsWith('http:')) client.allowInsecureRequests(configuration);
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
    const userInfo = idToken === '' ? await askWho(accessToken) : userInfoOf(idToken);
    return { accessToken, idToken, userInfo, ...lifetimeOf(tokens, spec) };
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
    if (tokens.claims()?.sub !== idClaimsOf(former.idToken)['sub'])
      throw new LoginRefused('the refreshed ID token belongs to another user');
    return { ...session, idToken };
  }

  /** For providers without ID tokens. Nothing else identifies the user, so a failure here fails the login. */
  async function askWho(accessToken: string): Promise<string> {
    const url = metadata.value?.userinfo_endpoint;
    if (url === undefined) return btoa('{}');
    const headers = { Authorization: `Bearer ${accessToken}` };
    const { body } = await requests.userInfo({ url, headers, signal: AbortSignal.timeout(timeoutMs) });
    return Buffer.from(JSON.stringify(parseWithLongIntegers(body.trimStart()))).toString('base64');
  }

  /** Adds the UserInfo claims (OpenID Connect Core 5.3). During an outage, the claims of `former` are kept. */
  async function withClaims(session: Session, former?: Session): Promise<Session> {
    const { accessToken, idToken } = session;
    if (idToken === '') return session;
    let claims: Mapping = {};
    try {
      if (spec.skipUserInfo !== true && metadata.value?.userinfo_endpoint !== undefined) {
        const subject = String(idClaimsOf(idToken)['sub']);
        claims = await limitedUserInfo(() => client.fetchUserInfo(required(), accessToken, subject));
      }
    } catch (error) {
      scope.count('userinfo_failed');
      userInfoTrouble(error);
      if (former !== undefined && !(error instanceof LoginRefused)) claims = addedClaimsOf(former);
    }
    return { ...session, userInfo: userInfoOf(idToken, claims) };
  }

  return {
    loginPage({ state, nonce }, challenge, redirectURI) {
      const configuration = configured();
      if (configuration === null) return null;
      const page = client.buildAuthorizationUrl(configuration, {
        ...spec.authorizationParams,
        client_id: id,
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
    logoutPage(idToken, redirectURI) {
      const { issuer, end_session_endpoint: endpoint } = metadata.value ?? {};
      if (endpoint === undefined) return null;
      const { postLogoutRedirectURI: next } = spec;
      if (!cognito.test(`${issuer} ${endpoint}`) && !('cognito:username' in idClaimsOf(idToken))) {
        return client.buildEndSessionUrl(required(), {
          ...(idToken === '' ? {} : { id_token_hint: idToken }),
          ...(next === undefined ? {} : { post_logout_redirect_uri: next }),
        }).href;
      }
      // Cognito has its own parameters, and requires a page to go to next. Its login page will do: the unknown state
      // restarts the login.
      const again = { response_type: 'code', redirect_uri: redirectURI, scope: scopes.join(' '), state: newState(0) };
      return client.buildEndSessionUrl(required(), next === undefined ? again : { logout_uri: next }).href;
    },
    session: async (query, login, redirectURI) => withClaims(await limited(() => exchange(query, login, redirectURI))),
    refresh: async (session) => withClaims(await limited(() => refresh(session)), session),
  };
}

/** Bounds concurrent requests, and translates their errors. */
function limiter(): <T>(request: () => Promise<T>) => Promise<T> {
  let pending = 0;
  return async (request) => {
    if (pending >= maxRequests) throw new Error(`${maxRequests} requests are already waiting for the provider`);
    pending++;
    try {
      return await request();
    } catch (error) {
      throw unwrapped(error);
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
  return withoutEmptyMembers(mappingOf(metadata)) as Metadata;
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
