// OIDCAdaptor: admits users with a session, and redirects others to the login page of a provider.
//
//   GET /orders ──▶ 302 login page ──▶ GET /callback?code ──▶ tokens from the provider ──▶ 302 /orders, with a session
//
// URLs are those that the browser sees, regardless of rewrites before this filter.

import { randomBytes } from 'node:crypto';
import { dropOtherSpellings } from '#proxy/protocols/exchange/copies.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith, reject, rejection } from '#proxy/pipeline/answers.ts';
import { Claims } from '#proxy/pipeline/claims.ts';
import { defineFilter, type PipelineRequest, type RequestContext } from '#proxy/pipeline/filter.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { ClaimHeaders } from '#proxy/toolkit/credentials/claim-headers.ts';
import { isOutage, LoginRefused } from './provider-requests.ts';
import { openProvider } from './provider.ts';
import { RefreshTable, refreshTableKey, refreshTableWords } from './refresh-table.ts';
import { type SessionWithCookies, Refreshes } from './refreshes.ts';
import { oidcAdaptorSchema } from './schema.ts';
import { CookieSeal } from './sealed-cookies.ts';
import { type Login, newState, SessionCookies, setCookies } from './session-cookies.ts';
import type { Session } from './session.ts';
import { userInfoOf } from './user-claims.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof oidcAdaptorSchema>;

/** The `state` of a first attempt. A second attempt has a suffix, so that a browser without cookies does not loop. */
const firstAttempt = /^[\w-]{43}$/;
/** Changing any other field ends all sessions. The secret enters the cookie key separately, by its value. */
const fieldsOutsideKey: ReadonlySet<string> = new Set([
  'claimHeaders',
  'clientAuthMethod',
  'clientSecret',
  'cookieName',
  'logoutPath',
  'postLogoutRedirectURI',
  'sessionDuration',
  'skipUserInfo',
]);

export const oidcAdaptor = defineFilter({
  schema: oidcAdaptorSchema,
  async create(spec, scope) {
    const redirect = new URL(spec.redirectURI, 'http://relative');
    const fixedOrigin = spec.redirectURI.startsWith('/') ? null : redirect.origin;
    // Clients choose the host, but the provider only accepts registered URLs.
    const originOf = ({ request, sentAuthority }: RequestContext): string =>
      fixedOrigin ?? `${request?.scheme ?? ''}://${sentAuthority}`;
    const redirectOf = (ctx: RequestContext): string =>
      fixedOrigin === null ? (URL.parse(spec.redirectURI, originOf(ctx))?.href ?? '') : spec.redirectURI;
    const secret = scope.value(spec.clientSecret);
    const { cookieName: name, logoutPath, postLogoutRedirectURI } = spec;
    const trusted = Object.fromEntries(Object.entries(spec).filter(([field]) => !fieldsOutsideKey.has(field)));
    const owner = canonicalJson(['OIDCAdaptor', scope.id, trusted]);
    const cookies = new SessionCookies({ name, secret, owner, loginPath: redirect.pathname });
    const afterLogout = postLogoutRedirectURI === undefined ? null : new URL(postLogoutRedirectURI).href;
    const trouble = scope.trouble(spec.discovery ?? spec.tokenEndpoint ?? '');
    // Files, and Secrets made from them, usually end with a line break.
    const provider = await openProvider(spec, secret.replace(/\r?\n$/, ''), scope);
    const sizeTrouble = scope.trouble(name, 'a session is too long for cookies; request fewer scopes or claims');
    const claimHeaders = new ClaimHeaders(spec.claimHeaders);
    const logins = scope.shared('logins', 1);
    const refreshes = new Refreshes({
      table: new RefreshTable(scope.sharedByAll(refreshTableKey, refreshTableWords).words),
      seal: new CookieSeal(secret, owner),
      now: () => scope.now(),
      keep,
      async refresh(former) {
        try {
          const kept = keep(await provider.refresh(former));
          scope.count(kept === null ? 'refresh_failed' : 'refreshed');
          return kept ?? 'refused';
        } catch (error) {
          scope.count('refresh_failed');
          if (error instanceof LoginRefused) return 'refused';
          trouble(error);
          return 'unavailable';
        }
      },
    });

    const nothing = rejection(scope, 401, 'there is no request to check in this namespace');
    const noPage = rejection(
      scope,
      401,
      'there is no session, and only page navigations are redirected to the login page',
    );
    const unavailable = rejection(scope, 503, 'the identity provider is unavailable or sent an invalid response');
    const tooLong = rejection(scope, 502, 'the tokens are too long for cookies; request fewer scopes or claims');
    const unknown = rejection(
      scope,
      403,
      'the login cookie is missing or older than 10 minutes; logins must start on the scheme and host of `redirectURI`',
    );

    /** If a session is too long, this drops its UserInfo claims, and then its refresh token. */
    function keep(whole: Session): SessionWithCookies | null {
      const plain = whole.idToken === '' ? whole : { ...whole, userInfo: userInfoOf(whole.idToken) };
      const { refresh: _, ...short } = plain;
      for (const session of [whole, plain, short]) {
        const values = cookies.keep(session);
        if (values !== null) return { session, cookies: values };
        if (session !== whole) continue;
        scope.count('too_long');
        sizeTrouble(`its tokens and claims have ${JSON.stringify(whole).length} characters`);
      }
      return null;
    }

    function refuse(ctx: RequestContext, error: typeof nothing): Result {
      const headers = HeaderList.of(['Cache-Control', 'no-store']);
      if (error.status === 503) headers.append('Retry-After', '1');
      reject(ctx, error, headers);
      return 'oidcFiltered';
    }

    function send(ctx: RequestContext, location: string, values: readonly string[]): Result {
      const headers = HeaderList.of(['Location', location]);
      setCookies(headers, values, originOf(ctx));
      answerWith(ctx, 302, '', headers);
      return 'oidcFiltered';
    }

    function logIn(ctx: RequestContext, request: PipelineRequest, isRetry = false): Result {
      if (!isNavigation(request)) return refuse(ctx, noPage);
      const state = newState(Atomics.add(logins.words, 0, 1)) + (isRetry ? '-2' : '');
      const [nonce, verifier] = [randomText(), randomText()];
      const page = provider.loginPage(
        { state, nonce, verifier },
        sha256(verifier).toString('base64url'),
        redirectOf(ctx),
      );
      if (page === null) return refuse(ctx, unavailable);
      return send(ctx, page, cookies.begin({ state, nonce, verifier, target: isRetry ? '/' : targetOf(ctx, request) }));
    }

    async function finishLogin(ctx: RequestContext, query: string, login: Login, ended: string[]): Promise<Result> {
      let kept: SessionWithCookies | null;
      try {
        kept = keep(await provider.session(query, login, redirectOf(ctx)));
      } catch (error) {
        // Anyone can send an invalid code. Other error codes from the provider indicate a problem with the client
        // settings.
        if (!(error instanceof LoginRefused) || !['', 'invalid_grant'].includes(error.code)) trouble(error);
        return refuse(ctx, error instanceof LoginRefused ? rejection(scope, 401, error.message) : unavailable);
      }
      if (kept === null) return refuse(ctx, tooLong);
      // Includes the host, so that a path that begins with two slashes cannot redirect to another site.
      return send(ctx, originOf(ctx) + login.target, [...kept.cookies, ...ended]);
    }

    function logOut(ctx: RequestContext, session: Session | null): Result {
      const page = provider.logoutPage(session?.idToken ?? '', redirectOf(ctx)) ?? afterLogout;
      if (page !== null) return send(ctx, page, cookies.clear());
      // A redirect to the site would log the user in again.
      const headers = HeaderList.of(['Content-Type', 'text/plain; charset=utf-8']);
      setCookies(headers, cookies.clear(), originOf(ctx));
      answerWith(ctx, 200, 'You are logged out.\n', headers);
      return 'oidcFiltered';
    }

    async function refresh(ctx: RequestContext, request: PipelineRequest, session: Session): Promise<Result> {
      const outcome = await refreshes.of(session);
      if (typeof outcome === 'object') {
        const origin = originOf(ctx);
        ctx.onResponse(({ headers }) => setCookies(headers, outcome.cookies, origin));
        return pass(ctx, request, outcome.session);
      }
      if (Date.now() < session.until) return pass(ctx, request, session);
      return outcome === 'refused' ? logIn(ctx, request) : refuse(ctx, unavailable);
    }

    function pass(ctx: RequestContext, request: PipelineRequest, { accessToken, idToken, userInfo }: Session): Result {
      const { headers } = request;
      cookies.remove(headers);
      for (const name of ['x-access-token', 'x-id-token', 'x-user-info', 'x-origin-request-url'])
        dropOtherSpellings(headers, name);
      headers.set('X-Access-Token', accessToken);
      if (idToken === '') headers.delete('x-id-token');
      else headers.set('X-ID-Token', idToken);
      headers.set('X-User-Info', userInfo);
      headers.set('X-Origin-Request-URL', originOf(ctx) + ctx.sentTarget);
      claimHeaders.accept(ctx, request, new Claims(userInfo));
      return '';
    }

    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return refuse(ctx, nothing);
        claimHeaders.removeFrom(request);
        const session = cookies.session(request.headers);
        if (targetAt(logoutPath, ctx, request) !== null) return logOut(ctx, session);
        const callback = targetAt(redirect.pathname, ctx, request);
        const answer = callback === null ? null : answerIn(callback);
        if (callback === null || answer === null) {
          if (session === null) return logIn(ctx, request);
          const isDue = session.refresh !== undefined && Date.now() >= session.refresh.at;
          return isDue ? refresh(ctx, request, session) : pass(ctx, request, session);
        }

        const state = answer.get('state') ?? '';
        const login = cookies.login(request.headers, state);
        const error = answer.get('error');
        if (login === null) {
          // The user reloaded the page, or logged in elsewhere meanwhile.
          if (session !== null) return send(ctx, `${originOf(ctx)}/`, []);
          if (error !== null || !firstAttempt.test(state)) return refuse(ctx, unknown);
          // The login page was open for too long, or comes from a bookmark. Its code is never used.
          ctx.addTag('the login cookie is missing or expired; starting a new login');
          return logIn(ctx, request, true);
        }
        if (error === null) return finishLogin(ctx, rawQueryOf(callback), login, cookies.end(request.headers, login));
        const [status, verb] = isOutage(error) ? [503, 'failed'] : [403, 'refused'];
        return refuse(ctx, rejection(scope, status, `the provider ${verb} the login: ${error.slice(0, 100)}`));
      },
    };
  },
});

function randomText(): string {
  return randomBytes(32).toString('base64url');
}

/** Scripts and images cannot follow a redirect to a login page. Old browsers do not say what they load. */
function isNavigation({ headers }: PipelineRequest): boolean {
  return (headers.get('sec-fetch-mode') ?? 'navigate') === 'navigate';
}

/** Where the user is sent after the login. Browsers return with GET and without a body. */
function targetOf({ sentTarget }: RequestContext, { method }: PipelineRequest): string {
  return (method === 'GET' || method === 'HEAD') && sentTarget.startsWith('/') ? sentTarget : '/';
}

/** The target of the request if it has this path, as it was sent or as it was rewritten. */
function targetAt(
  path: string | undefined,
  { sentTarget }: RequestContext,
  { target }: PipelineRequest,
): string | null {
  if (rawPathOf(sentTarget) === path) return sentTarget;
  return target !== sentTarget && rawPathOf(target) === path ? target : null;
}

/** The authorization response in the query; null if there is none. */
function answerIn(target: string): URLSearchParams | null {
  const query = new URLSearchParams(rawQueryOf(target));
  return query.has('state') && (query.has('code') || query.has('error')) ? query : null;
}
