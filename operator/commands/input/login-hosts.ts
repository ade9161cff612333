// Warns of logins that cannot finish on some of their hosts. The input may be only a part of a cluster, so a host that
// the input lacks causes no warning.

import { isCovered } from '#proxy/common/contract/logins/public-paths.ts';
import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { CallbackRouter } from './callback-router.ts';
import type { Route, RouteFilter, Units } from './route-filters.ts';

type Filters = ReadonlyMap<string, readonly RouteFilter[]>;

/** Stands for the hosts of a rule that names none. */
const anyHost = 'any-host.invalid';

/** `filters` has the filters of each pipeline. */
export function checkLoginHosts(units: Units, routes: readonly Route[], filters: Filters): void {
  const loginsIn = (pipelines: readonly string[]): RouteFilter[] =>
    pipelines.flatMap((name) => filters.get(name) ?? []).filter(({ callback }) => callback !== undefined);
  const routesOfLogins = new Map<RouteFilter, Route[]>();
  for (const route of routes)
    for (const login of loginsIn(route.pipelines)) routesOfLogins.getOrInsertComputed(login, () => []).push(route);
  if (routesOfLogins.size === 0) return;
  const [router, knownHosts] = [new CallbackRouter(units), new Set(routes.flatMap(({ hosts }) => hosts))];
  for (const [login, own] of routesOfLogins) {
    checkOnlyHost(login, own);
    checkDomain(login, own);
    // Of two logins with the same callback, the first takes all responses of the provider.
    const reaches = (pipelines: readonly string[]): boolean =>
      loginsIn(pipelines).find((one) => one === login || (one.callback === login.callback && !one.mayBeSkipped)) ===
      login;
    const lost = callbacksOf(login, own, knownHosts).filter((url) => router.pipelinesOf(url)?.some(reaches) === false);
    if (lost.length === 0) continue;
    const places = someOf(
      lost.map(({ host, pathname }) => host.replace(anyHost, '') + pathname),
      3,
    ).join(', ');
    const message = `no login can finish, because requests for ${places} do not reach this filter; route them through this filter, or give it a \`redirectURI\` of its own on a route that it protects`;
    login.warn('redirectURI', message);
  }
}

function checkOnlyHost({ onlyHost, warn }: RouteFilter, routes: readonly Route[]): void {
  const hosts = new Set(routes.flatMap((route) => route.hosts));
  const others = [...hosts].filter((host) => host !== onlyHost);
  if (onlyHost === undefined || (hosts.size < 2 && !others.some((host) => host.includes('*')))) return;
  const message = `this login also protects ${someOf(others, 3).join(', ')}, but its users return to ${onlyHost} and only get a session there; set \`cookieDomain\`, or make \`redirectURI\` a path`;
  warn('redirectURI', message);
}

function checkDomain(login: RouteFilter, routes: readonly Route[]): void {
  const { cookieDomain: domain, warn } = login;
  if (domain === undefined) return;
  const outside = loginHostsOf(login, routes).filter(
    (host) => host !== anyHost && !`.${host}`.endsWith(`.${domain}`) && !covers(host, domain),
  );
  if (outside.length === 0) return;
  const message = `this login also protects ${someOf(outside, 3).join(', ')}, where browsers get 403, because their sessions only reach ${domain}; give the hosts outside that domain a login of their own`;
  warn('cookieDomain', message);
}

/** The callback URLs whose routes the input decides. */
function callbacksOf(login: RouteFilter, routes: readonly Route[], knownHosts: ReadonlySet<string>): URL[] {
  // The router is asked without a client's headers and address, and chooses only one backend of a split.
  if (routes.some(({ path }) => path.headers.length > 0 || path.ipFilter !== null || path.share !== undefined))
    return [];
  const [hosts, { callback = '' }] = [loginHostsOf(login, routes), login];
  const fixed = URL.parse(callback);
  if (fixed === null) return hosts.flatMap((host) => URL.parse(callback, `https://${host}`) ?? []);
  return knownHosts.has(hostName(fixed.hostname)) ? [fixed] : [];
}

/** The names and wildcards of the hosts on which users must log in. A route that only has public paths needs no login. */
function loginHostsOf({ publicPaths = [], mayBeSkipped }: RouteFilter, routes: readonly Route[]): string[] {
  const all = (mayBeSkipped ? [] : routes).flatMap(({ hosts, path: { path, pathPrefix } }) => {
    const served = path === '' ? { pathPrefix: pathPrefix || '/' } : { path };
    return (hosts.length === 0 ? [anyHost] : hosts).filter((host) => !isCovered({ ...served, host }, publicPaths));
  });
  return [...new Set(all)].filter((host) => /^(?:\*\.)?[\w.-]+$/.test(host));
}

function covers(pattern: string, host: string): boolean {
  return pattern.startsWith('*') && host.endsWith(pattern.slice(1));
}
