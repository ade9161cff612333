// The sections `oidc` and `jwt` of a SecurityPolicy, and the rules of `authorization` on claims. In Envoy only `jwt` yields
// claims, so a policy with a login hands one of the login's tokens to it: the access token in `Authorization`, or a token
// in a cookie. An OIDCAdaptor has no such cookies, and yields the claims itself.

import { isDeepStrictEqual } from 'node:util';
import { type Mapping, mappingOf, mappingsIn, tryJson } from '#proxy/common/primitives/mapping.ts';
import { tlsPolicyOf } from './backend.ts';
import { headerVariable } from './conditions.ts';
import type { Field } from './field.ts';
import { type Part, rewriter, type Scope, secretValue, setHeader, type Step } from './sections.ts';

/**
 * What decides about a user who has logged in:
 * - `token`: the token in `Authorization`, exactly as in Envoy.
 * - `idToken`, `accessToken`: Envoy reads that token from a cookie. Here the claims of the login stand for it.
 * - `login`: the login alone, because `jwt` is for other clients.
 */
type BrowserCheck = 'token' | 'idToken' | 'accessToken' | 'login';

const differences = {
  lists: 'a claim that is a list is sent with commas between its items, and an object as JSON, without base64',
  accessToken:
    "the claims of a login come from its ID token and UserInfo, not from its access token; check that they include all claims that the policy's rules and headers use",
  login:
    'users who have logged in pass without a bearer token, and are judged by the claims of their ID token and UserInfo',
  domain: 'the hosts of `cookieDomain` only share a session if their routes use the same Pipeline or GlobalFilter',
};

/** Also has the steps of `jwt`, because a jump between the two must not cross from one pipeline into another. */
export function oidc(field: Field, scope: Scope): Part {
  const jwtField = scope.spec.at('jwt');
  const check = browserCheckOf(scope.spec);
  const token = jwtField.isSet ? tokenStep(jwtField, scope) : null;
  const claimHeaders = check === 'token' ? undefined : token?.filter['claimHeaders'];
  const header = field.at('forwardAccessToken').flag() ? 'Authorization' : undefined;
  const login: Step[] = [
    { filter: { ...loginFilter(field, scope), claimHeaders } },
    ...setHeader('access-token', header, `Bearer ${headerVariable('X-Access-Token')}`),
    ...(check === 'idToken' || check === 'accessToken' ? cookieChecks(check, scope.spec) : []),
  ];
  const notes = [
    check === 'accessToken' && differences.accessToken,
    check === 'login' && differences.login,
    field.at('cookieDomain').isSet && differences.domain,
    token?.filter['claimHeaders'] !== undefined && differences.lists,
  ];
  const difference = notes.filter(Boolean).join('; ') || undefined;
  if (!field.at('passThroughAuthHeader').flag())
    return { steps: token === null || check !== 'token' ? login : [...login, token], difference };
  if (token === null || !providersOf(jwtField).every(readsBearerTokens))
    field.at('passThroughAuthHeader').refuse('it needs a section `jwt` that reads `Authorization: Bearer`');
  jwtField.at('optional').flag();
  const isBearer = { value: headerVariable('Authorization'), matches: '(?i)^bearer ' };
  const hasToken = {
    ...rewriter('has-token', [{ when: [isBearer], do: [{ result: 'result0' }] }]),
    skips: login.length,
  };
  const afterLogin = login.map((step) =>
    step === login.at(-1) && check !== 'token' ? { ...step, passesOver: 1 } : step,
  );
  return { steps: [hasToken, ...afterLogin, ...(token === null ? [] : [token])], difference };
}

function browserCheckOf(spec: Field): BrowserCheck {
  const cookies = spec.at('jwt.providers').first().at('extractFrom.cookies').value;
  const inCookie = (['idToken', 'accessToken'] as const).find((token) =>
    isDeepStrictEqual(cookies, [spec.at(`oidc.cookieNames.${token}`).value]),
  );
  const isForOthers =
    spec.at('oidc.passThroughAuthHeader').value === true && spec.at('oidc.forwardAccessToken').value !== true;
  return inCookie ?? (isForOthers ? 'login' : 'token');
}

function loginFilter(field: Field, scope: Scope): Step['filter'] {
  for (const name of ['authorizationEndpoint', 'tokenEndpoint', 'endSessionEndpoint'])
    field.at(`provider.${name}`).skip("the endpoint in the issuer's discovery document is used");
  for (const name of ['cookieNames', 'cookieConfig', 'defaultTokenTTL', 'csrfTokenTTL'])
    field.at(name).skip('OIDCAdaptor has its own cookies');
  field.at('defaultRefreshTokenTTL').skip('sessions are refreshed for up to 7 days');
  field.at('denyRedirect').skip('OIDCAdaptor recognises requests of scripts by itself');
  field.at('refreshToken').accept(true);
  field.at('disableTokenEncryption').flag();
  const issuer = field.at('provider.issuer').text();
  return {
    name: 'oidc',
    kind: 'OIDCAdaptor',
    clientId: field.at('clientID').text() ?? secretValue(field.at('clientIDRef'), 'client-id'),
    clientSecret: secretValue(field.at('clientSecret'), 'client-secret'),
    discovery: issuer?.replace(/\/?$/, '/.well-known/openid-configuration'),
    service: serviceOf(field.at('provider'), issuer, scope),
    // A path alone gets the scheme and host of each request, as Envoy's placeholders do.
    redirectURI: (field.at('redirectURL').text() ?? '/oauth2/callback').replace(/^[^/]+\/\/%REQ\(:authority\)%/i, ''),
    cookieDomain: field.at('cookieDomain').text(),
    logoutPath: field.at('logoutPath').text() ?? '/logout',
    scopes: [...new Set(['openid', ...(field.at('scopes').list() ?? [])])],
  };
}

/** The Service in `backendRefs` of a provider whose public URL is `url`. */
function serviceOf(provider: Field, url: string | undefined, { object, objects }: Scope): Mapping | undefined {
  provider.at('backendSettings').skip('the provider is called with the default settings');
  const references = provider.at(provider.at('backendRef').isSet ? 'backendRef' : 'backendRefs');
  if (!references.isSet) return undefined;
  const reference = provider.at('backendRef').isSet ? references : references.first();
  const [name = '', namespace = object.namespace] = ['name', 'namespace'].map((key) => reference.at(key).text());
  const isService = (reference.at('kind').text() ?? 'Service') === 'Service' && !reference.at('group').text();
  if (
    isService &&
    references.items().length <= 1 &&
    tlsPolicyOf({ kind: 'Service', namespace, name }, objects) === undefined
  ) {
    reference.at('weight').accept(1);
    return { name, namespace, port: reference.at('port').number() };
  }
  // Over HTTPS, the public URL proves that it is the same provider, so it admits nobody new.
  const reason = 'only one Service without a BackendTLSPolicy can be converted';
  if (url?.startsWith('https:') === true) references.skip(`${reason}, so the provider is called at its public URL`);
  else references.refuse(reason);
  return undefined;
}

/** Keeps what Envoy demands of a token in a cookie, besides its signature. */
function cookieChecks(token: 'idToken' | 'accessToken', spec: Field): Step[] {
  const providers = spec.at('jwt.providers');
  const issuer = spec.at('oidc.provider.issuer').value;
  const own = providers.items().find((one) => (one.at('issuer').value ?? issuer) === issuer);
  if (own === undefined) providers.refuse('no provider has the issuer of `oidc`, whose token is in this cookie');
  const audiences = own?.at('audiences').list() ?? [];
  if (audiences.length === 0) return [];
  if (token === 'accessToken')
    own?.at('audiences').refuse('the access token is only checked with `forwardAccessToken` and without `extractFrom`');
  return [{ filter: { name: 'audience', kind: 'Validator', claims: { aud: { values: audiences } } } }];
}

export function jwt(field: Field, scope: Scope): Part {
  for (const name of ['optional', 'failOpen']) field.at(name).accept(false);
  if (scope.spec.at('oidc').isSet) return {};
  const step = tokenStep(field, scope);
  return { steps: [step], difference: step.filter['claimHeaders'] === undefined ? undefined : differences.lists };
}

/** One Validator checks the tokens of all providers, so they must agree on where tokens are and which headers they set. */
function tokenStep(field: Field, scope: Scope): Step {
  const providers = providersOf(field);
  const [first = field.at('providers').first()] = providers;
  const checks = (providers.length === 0 ? [first] : providers).map((provider) => tokenCheck(provider, scope));
  const headers = providers.map(claimHeadersOf);
  const issuers = providers.map((provider) => provider.at('issuer').value);
  for (const [index, provider] of providers.length > 1 ? providers.entries() : []) {
    if (issuers[index] === undefined || issuers.indexOf(issuers[index]) < index)
      provider.refuse('each of several providers needs an `issuer` of its own, because the issuer selects the keys');
    if (
      ['extractFrom', 'claimToHeaders'].some(
        (name) => !isDeepStrictEqual(provider.at(name).value, first.at(name).value),
      )
    )
      provider.refuse('all providers must have the same `extractFrom` and `claimToHeaders`');
  }
  const { cookieName, clockTolerance } = checks[0] ?? {};
  const entries = checks.map((check) => ({ ...check, cookieName: undefined, clockTolerance: undefined }));
  const check = checks.length === 1 ? checks[0] : { issuers: entries, cookieName, clockTolerance };
  return { filter: { name: 'jwt', kind: 'Validator', jwt: check, claimHeaders: headers[0] } };
}

function providersOf(jwtField: Field): Field[] {
  return jwtField.at('providers').items();
}

function claimHeadersOf(provider: Field): Mapping | undefined {
  const field = provider.at('claimToHeaders');
  const pairs = field.items().map((one) => [one.at('header').text() ?? '', one.at('claim').text()] as const);
  if (new Set(pairs.map(([header]) => header.toLowerCase())).size < pairs.length)
    field.refuse('a header can hold only one claim');
  return pairs.length === 0 ? undefined : Object.fromEntries(pairs);
}

function readsBearerTokens(provider: Field): boolean {
  const headers = mappingsIn(provider.at('extractFrom.headers').value);
  const isBearer = ({ name, valuePrefix }: Mapping): boolean =>
    String(name).toLowerCase() === 'authorization' && String(valuePrefix).toLowerCase() === 'bearer ';
  return !provider.at('extractFrom').isSet || (headers.length === 1 && headers.every(isBearer));
}

function tokenCheck(provider: Field, scope: Scope): Mapping {
  provider.at('name').text();
  provider.at('recomputeRoute').accept(false);
  provider.at('localJWKS.type').accept('Inline');
  const cache = provider.at('remoteJWKS.cacheDuration');
  if (!cache.accept('300s', '5m')) cache.skip('keys are fetched every 5 minutes');
  const inline = provider.at('localJWKS.inline');
  const keys = mappingsIn(mappingOf(tryJson(inline.text() ?? ''))['keys']);
  if (keys.length === 0 || keys.some((key) => 'k' in key || 'd' in key))
    inline.refuse('it is not a set of public keys, so it is not printed; use a Secret');
  const cookies = provider.at('extractFrom.cookies');
  const [cookieName, ...others] = cookies.list() ?? [];
  if (others.length > 0) cookies.refuse('only one cookie can be read');
  if (readsBearerTokens(provider)) for (const leaf of provider.at('extractFrom.headers').leaves()) leaf.text();
  const jwksUrl = provider.at('remoteJWKS.uri').text();
  const audiences = provider.at('audiences').list();
  return {
    issuer: provider.at('issuer').text(),
    audiences: audiences?.length === 0 ? undefined : audiences,
    jwksUrl,
    service: serviceOf(provider.at('remoteJWKS'), jwksUrl, scope),
    jwks: inline.text(),
    cookieName: browserCheckOf(scope.spec).endsWith('Token') ? undefined : cookieName,
    clockTolerance: '60s',
  };
}

/** Converts `principal.jwt` of a rule that allows. The checks of `oidc` and `jwt` have run before these steps. */
export function claimChecks(principal: Field, scope: Scope): Step[] {
  if (!principal.isSet) return [];
  const { spec } = scope;
  const providers = providersOf(spec.at('jwt'));
  const provider = providers.find((one) => one.at('name').value === principal.at('provider').value);
  if (provider === undefined) return [];
  principal.at('provider').text();
  const claims = principal.at('claims').items();
  for (const claim of claims) claim.at('valueType').accept('String', 'StringArray');
  const scopes = principal.at('scopes').list() ?? [];
  const check = browserCheckOf(spec);
  const issuer = provider.at('issuer').text();
  if (
    spec
      .at('jwt')
      .leaves()
      .some(({ outcome }) => outcome.state === 'refused')
  )
    principal.refuse('`jwt` is not converted');
  else if (check !== 'token' && scopes.length > 0)
    principal
      .at('scopes')
      .refuse('a login has no scopes; they are only checked with `forwardAccessToken` and without `extractFrom`');
  else if (check === 'login' && issuer === undefined)
    principal.refuse('its provider has no `issuer`, so it is unknown whether the rule covers the users of `oidc`');
  const conditions = [
    ...(providers.length > 1 || check === 'login' ? [['iss', [issuer]] as const] : []),
    ...claims.map((claim) => [claim.at('name').text() ?? '', claim.at('values').list()] as const),
  ];
  // A Validator has one condition for each claim, so a further condition on the same claim goes to a further Validator.
  const rounds = Map.groupBy(
    conditions,
    ([name], index) => conditions.slice(0, index).filter(([other]) => other === name).length,
  );
  const checks = Array.from(rounds.values(), (round) => ({
    claims: Object.fromEntries(round.map(([name, values]) => [name, { values }])),
  }));
  const scopeCheck = scopes.length === 0 ? [] : [{ jwt: { ...tokenCheck(provider, scope), scopes } }];
  return [...checks, ...scopeCheck].map((one, index) => ({
    filter: { name: `claim-${index + 1}`, kind: 'Validator', ...one },
  }));
}
