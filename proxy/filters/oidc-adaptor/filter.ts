// OIDCAdaptor: lets people with a session pass, and sends others to the login page of a provider.
//
//   GET /orders ──▶ 302 login page ──▶ GET /callback?code ──▶ tokens from the provider ──▶ 302 /orders, with a session

import { randomBytes } from 'node:crypto';
import { HeaderList } from '#proxy/exchange/headers.ts';
import { answerWith, reject, rejection } from '#proxy/pipeline/answers.ts';
import { defineFilter, type PipelineRequest, type RequestContext } from '#proxy/pipeline/filter.ts';
import { canonicalJson } from '#proxy/primitives/canonical.ts';
import { sha256 } from '#proxy/primitives/crypto/digest.ts';
import { rawPathOf, rawQueryOf } from '#proxy/primitives/request-path.ts';
import { LoginRefused, openProvider } from './provider.ts';
import { Refreshes } from './refreshes.ts';
import { oidcAdaptorSchema } from './schema.ts';
import { type Login, newState, type Session, SessionCookies, setCookies } from './session-cookies.ts';

/** Characters of what the login cookie can hold. */
const longestTarget = 1024;
/** The `state` of a first attempt. A second one has a suffix, so that a browser without cookies does not loop. */
const firstAttempt = /^[\w-]{43}$/;

export const oidcAdaptor = defineFilter({
  schema: oidcAdaptorSchema,
  async create(spec, scope) {
    const redirect = new URL(spec.redirectURI, 'http://relative');
    const fixedOrigin = spec.redirectURI.startsWith('/') ? null : redirect.origin;
    // Clients choose the host, but the provider only accepts registered URLs.
    const originOf = ({ request }: RequestContext): string =>
      fixedOrigin ?? `${request?.scheme ?? ''}://${request?.authority ?? ''}`;
    const redirectOf = (ctx: RequestContext): string =>
      fixedOrigin === null ? (URL.parse(spec.redirectURI, originOf(ctx))?.href ?? '') : spec.redirectURI;
    const secret = scope.value(spec.clientSecret);
    const {
      cookieName: name,
      sessionDuration: _,
      clientSecret: __,
      logoutPath,
      postLogoutRedirectURI,
      ...trusted
    } = spec;
    const owner = canonicalJson(['OIDCAdaptor', scope.id, trusted]);
    const cookies = new SessionCookies({ name, secret, owner, loginPath: redirect.pathname });
    const afterLogout = postLogoutRedirectURI === undefined ? null : new URL(postLogoutRedirectURI).href;
    const trouble = scope.trouble(spec.discovery ?? spec.tokenEndpoint ?? '');
    // Files, and Secrets made from them, usually end with a line break.
    const provider = await openProvider(spec, secret.replace(/\r?\n$/, ''), scope);
    const logins = scope.shared('logins', 1);
    const refreshes = new Refreshes(async (former) => {
      try {
        const session = await provider.refresh(former);
        scope.count('refreshed');
        return { session, cookies: cookies.keep(session) };
      } catch (error) {
        scope.count('refresh_failed');
        if (error instanceof LoginRefused) return 'refused';
        trouble(error);
        return 'unavailable';
      }
    });

    const nothing = rejection(scope, 401, 'there is no request to check in this namespace');
    const noPage = rejection(
      scope,
      401,
      'there is no session, and only page navigations are redirected to the login page',
    );
    const unavailable = rejection(scope, 503, 'the identity provider is unavailable or sent an invalid response');
    const unknown = rejection(
      scope,
      403,
      'the login cookie is missing or older than 10 minutes; logins must start on the scheme and host of `redirectURI`',
    );

    function refuse(ctx: RequestContext, error: typeof nothing): string {
      const headers = HeaderList.of(['Cache-Control', 'no-store']);
      if (error.status === 503) headers.append('Retry-After', '1');
      reject(ctx, error, headers);
      return 'oidcFiltered';
    }

    function send(ctx: RequestContext, location: string, values: readonly string[]): string {
      const headers = HeaderList.of(['Location', location]);
      setCookies(headers, values, originOf(ctx));
      answerWith(ctx, 302, '', headers);
      return 'oidcFiltered';
    }

    function logIn(ctx: RequestContext, request: PipelineRequest, isRetry = false): string {
      if (!isNavigation(request)) return refuse(ctx, noPage);
      const state = newState(Atomics.add(logins, 0, 1)) + (isRetry ? '-2' : '');
      const [nonce, verifier] = [randomText(), randomText()];
      const page = provider.loginPage(
        { state, nonce, verifier },
        sha256(verifier).toString('base64url'),
        redirectOf(ctx),
      );
      if (page === null) return refuse(ctx, unavailable);
      return send(ctx, page, [cookies.begin({ state, nonce, verifier, target: isRetry ? '/' : targetOf(request) })]);
    }

    async function comeBack(ctx: RequestContext, query: string, login: Login): Promise<string> {
      let kept: string[];
      try {
        kept = cookies.keep(await provider.session(query, login, redirectOf(ctx)));
      } catch (error) {
        if (error instanceof LoginRefused) return refuse(ctx, rejection(scope, 401, error.message));
        trouble(error);
        return refuse(ctx, unavailable);
      }
      // With the host, so that a path that begins with two slashes leads nowhere else.
      return send(ctx, originOf(ctx) + login.target, [...kept, cookies.end(login)]);
    }

    function logOut(ctx: RequestContext, session: Session | null): string {
      const page = provider.logoutPage(session?.idToken ?? '') ?? afterLogout;
      if (page !== null) return send(ctx, page, cookies.clear());
      // A redirect to the site would log the user in again.
      const headers = HeaderList.of(['Content-Type', 'text/plain; charset=utf-8']);
      setCookies(headers, cookies.clear(), originOf(ctx));
      answerWith(ctx, 200, 'You are logged out.\n', headers);
      return 'oidcFiltered';
    }

    async function refresh(ctx: RequestContext, request: PipelineRequest, session: Session): Promise<string> {
      const outcome = await refreshes.of(session);
      if (typeof outcome === 'object') {
        const origin = originOf(ctx);
        ctx.onResponse(({ headers }) => setCookies(headers, outcome.cookies, origin));
        return pass(ctx, request, outcome.session);
      }
      if (Date.now() < session.until) return pass(ctx, request, session);
      return outcome === 'refused' ? logIn(ctx, request) : refuse(ctx, unavailable);
    }

    function pass(ctx: RequestContext, request: PipelineRequest, { accessToken, idToken, userInfo }: Session): string {
      const { headers } = request;
      cookies.remove(headers);
      headers.set('X-Access-Token', accessToken);
      if (idToken === '') headers.delete('x-id-token');
      else headers.set('X-ID-Token', idToken);
      headers.set('X-User-Info', userInfo);
      headers.set('X-Origin-Request-URL', originOf(ctx) + request.target);
      return '';
    }

    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return refuse(ctx, nothing);
        const session = cookies.session(request.headers);
        const path = rawPathOf(request.target);
        if (path === logoutPath) return logOut(ctx, session);
        const answer = path === redirect.pathname ? answerIn(request.target) : null;
        if (answer === null) {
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
        if (error === null) return comeBack(ctx, rawQueryOf(request.target), login);
        return refuse(ctx, rejection(scope, 403, `the provider refused the login: ${error.slice(0, 100)}`));
      },
    };
  },
});

function randomText(): string {
  return randomBytes(32).toString('base64url');
}

/** Scripts and images cannot follow a redirect to a login page. Old browsers and other programs do not say what they load. */
function isNavigation({ headers }: PipelineRequest): boolean {
  return (headers.get('sec-fetch-mode') ?? 'navigate') === 'navigate';
}

/** Where a person goes after the login: browsers come back with GET and without a body. */
function targetOf({ method, target }: PipelineRequest): string {
  if ((method !== 'GET' && method !== 'HEAD') || !target.startsWith('/')) return '/';
  if (target.length <= longestTarget) return target;
  const path = rawPathOf(target);
  return path.length <= longestTarget ? path : '/';
}

/** The authorization response in the query; null if there is none. */
function answerIn(target: string): URLSearchParams | null {
  const query = new URLSearchParams(rawQueryOf(target));
  return query.has('state') && (query.has('code') || query.has('error')) ? query : null;
}
