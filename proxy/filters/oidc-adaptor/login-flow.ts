// Takes a browser through a login, from the redirect to the provider to the session cookies. No failure is a dead end: a
// login is repeated once by itself where that can help, and otherwise the user gets a page that a reload or its link mends.
//
//   GET /orders ──▶ 302 login page ──▶ GET /callback?code ──▶ tokens from the provider ──▶ 302 /orders, with a session

import type { Counters } from '#proxy/common/process/counter-lease.ts';
import { rejection } from '#proxy/pipeline/answers.ts';
import type { FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { isNavigation, rejectWithPage } from '#proxy/toolkit/credentials/refusal-page.ts';
import { isFirstAttempt, type Login, type PendingLogins } from './pending-logins.ts';
import { isOutage, LoginRefused } from './provider-requests.ts';
import type { Provider } from './provider.ts';
import type { Session } from './session.ts';
import type { Site } from './site.ts';

type Filtered = 'oidcFiltered';

export interface LoginFlowDeps {
  readonly scope: FilterScope;
  readonly site: Site;
  readonly provider: Provider;
  readonly pending: PendingLogins;
  /** Logs a failure of the provider. */
  readonly trouble: (error: unknown) => void;
  /** Returns the `Set-Cookie` values for a new session, or null if the session is too long. */
  readonly admit: (ctx: RequestContext, session: Session) => readonly string[] | null;
}

interface Failure {
  /** Has the status, and the reason for the access log. */
  readonly error: ProxyError;
  /** The reason for the user. */
  readonly reason: string;
}

/** A response of the provider that has arrived at the callback. */
interface Callback {
  readonly state: string;
  readonly target: string;
  /** The browser has a session that is valid without a refresh, usually from another tab. */
  readonly isLoggedIn: boolean;
}

const reasons = {
  unavailable: 'The login service is not available at the moment.',
  refused: 'The login service has refused the login.',
  invalid: 'The login could not be verified.',
};

export class LoginFlow {
  private readonly deps: LoginFlowDeps;
  /** Counts the logins of all threads, so that consecutive logins use different login cookies. */
  private readonly turns: Counters;
  private readonly failures: Readonly<
    Record<'noRequest' | 'noNavigation' | 'unavailable' | 'tooLong' | 'unknownLogin' | 'outsideDomain', Failure>
  >;

  constructor(deps: LoginFlowDeps) {
    const failure = (status: number, logged: string, reason: string): Failure => ({
      error: rejection(deps.scope, status, logged),
      reason,
    });
    this.deps = deps;
    this.turns = deps.scope.shared('logins', 1);
    this.failures = {
      noRequest: failure(401, 'there is no request to check in this namespace', ''),
      noNavigation: failure(401, 'there is no session, and only page navigations are redirected to the login page', ''),
      unavailable: failure(
        503,
        'the identity provider is unavailable or sent an invalid response',
        reasons.unavailable,
      ),
      tooLong: failure(
        502,
        'the tokens are too long for cookies; request fewer scopes or claims',
        'Your account has more data than a session can hold. Please tell your administrator.',
      ),
      unknownLogin: failure(
        403,
        'the login cookie is missing or older than 10 minutes; logins must start on the scheme and host of `redirectURI`, or within `cookieDomain`',
        'The login has expired, or your browser has not kept its cookies.',
      ),
      outsideDomain: failure(
        403,
        'the host is outside `cookieDomain`, so browsers would not keep its session',
        'The login does not cover this host. Please tell your administrator.',
      ),
    };
  }

  /** Sends the browser to the provider's login page. */
  begin(ctx: RequestContext, wayBack?: string, isRetry = false): Filtered {
    const { site, provider, pending } = this.deps;
    if (ctx.request === null) return this.refuse(ctx, this.failures.noRequest, null);
    if (!isNavigation(ctx.request)) return this.refuse(ctx, this.failures.noNavigation, null);
    const target = wayBack ?? site.wayBackOf(ctx);
    if (target === null) return this.refuse(ctx, this.failures.outsideDomain, null);
    const turn = Atomics.add(this.turns.words, 0, 1);
    const { login, cookies } = pending.begin(ctx.login.cookies, { target, turn, isRetry });
    const page = provider.loginPage(login, site.redirectOf(ctx));
    return page === null ? this.refuse(ctx, this.failures.unavailable, target) : site.redirect(ctx, page, cookies);
  }

  /** For a session whose tokens have expired while the provider cannot refresh them. */
  refuseForOutage(ctx: RequestContext): Filtered {
    return this.refuse(ctx, this.failures.unavailable, this.deps.site.wayBackOf(ctx));
  }

  /**
   * A tool on another host of `cookieDomain` may have its own OAuth callback at the same path. This filter's own `state`
   * counts on every host, because a load balancer may have changed the host.
   */
  isOwnCallback(ctx: RequestContext, query: URLSearchParams): boolean {
    const { site, pending } = this.deps;
    return site.isCallbackHost(ctx) || pending.wayBackIn(query.get('state') ?? '') !== null;
  }

  /** Handles the provider's response in the query of the callback. */
  finish(ctx: RequestContext, query: URLSearchParams, session: Session | null): Filtered | Promise<Filtered> {
    const { scope, pending } = this.deps;
    const [state, error] = [query.get('state') ?? '', query.get('error')];
    const login = pending.find(ctx.login.cookies, state);
    const isLoggedIn = session !== null && (login === null || Date.now() < session.until);
    const callback = { state, target: login?.target ?? pending.wayBackIn(state) ?? '/', isLoggedIn };
    // The user has reloaded the page of a failed login.
    if (login?.until === 0 && !isLoggedIn) return this.begin(ctx, login.target);
    if (login === null || Date.now() >= login.until) {
      // The login page was open for too long, or comes from a bookmark or another browser. Or the login began over plain
      // HTTP, where browsers drop `Secure` cookies. Its code is never used.
      if (isLoggedIn || error !== null || !isFirstAttempt(state))
        return this.fail(ctx, callback, this.failures.unknownLogin);
      ctx.addTag('the login cookie is missing or expired; starting a new login');
      return this.begin(ctx, callback.target, true);
    }
    if (error !== null) {
      const [status, verb, reason] = isOutage(error)
        ? [503, 'failed', reasons.unavailable]
        : [403, 'refused', reasons.refused];
      const logged = `the provider ${verb} the login: ${error.slice(0, 100)}`;
      return this.fail(ctx, callback, { error: rejection(scope, status, logged), reason });
    }
    // This login may have finished already. Some providers end the session if its code is used a second time.
    if (isLoggedIn && !login.hasCookie) return this.returnTo(ctx, callback, []);
    return this.redeem(ctx, query, login, callback);
  }

  private async redeem(
    ctx: RequestContext,
    query: URLSearchParams,
    login: Login,
    callback: Callback,
  ): Promise<Filtered> {
    const { scope, site, provider, trouble, admit } = this.deps;
    let session: Session;
    try {
      session = await provider.session(query, login, site.redirectOf(ctx));
    } catch (error) {
      // Anyone can send an invalid code. Other error codes from the provider indicate a problem with the client settings.
      if (!(error instanceof LoginRefused) || !['', 'invalid_grant'].includes(error.code)) trouble(error);
      if (!(error instanceof LoginRefused)) return this.fail(ctx, callback, this.failures.unavailable);
      if (error.code !== 'invalid_grant' || callback.isLoggedIn || !isFirstAttempt(login.state))
        return this.fail(ctx, callback, { error: rejection(scope, 401, error.message), reason: reasons.invalid });
      ctx.addTag(`${error.message}; starting a new login`);
      return this.begin(ctx, login.target, true);
    }
    const cookies = admit(ctx, session);
    if (cookies === null) return this.fail(ctx, callback, this.failures.tooLong);
    scope.count('logged_in');
    return this.returnTo(ctx, callback, cookies);
  }

  private returnTo(ctx: RequestContext, { state, target }: Callback, cookies: readonly string[]): Filtered {
    const { site, pending } = this.deps;
    return site.redirect(ctx, site.urlOf(ctx, target), [...cookies, ...pending.end(ctx.login.cookies, state)]);
  }

  private fail(ctx: RequestContext, callback: Callback, failure: Failure): Filtered {
    if (callback.isLoggedIn) return this.returnTo(ctx, callback, []);
    const { state, target } = callback;
    this.deps.scope.count('login_failed');
    return this.refuse(ctx, failure, target, this.deps.pending.fail(state, target));
  }

  private refuse(
    ctx: RequestContext,
    { error, reason }: Failure,
    target: string | null,
    cookies: string[] = [],
  ): Filtered {
    const { site } = this.deps;
    const headers = site.withCookies(ctx, cookies);
    if (error.status === 503) headers.append('Retry-After', '1');
    const link = target === null ? null : { text: 'Try again', url: site.urlOf(ctx, target) };
    rejectWithPage(ctx, error, { reason, link }, headers);
    return 'oidcFiltered';
  }
}
