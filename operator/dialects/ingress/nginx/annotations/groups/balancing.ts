// Which Pod gets a request: balancers, hashing and cookie affinity.

import type { PoolFields } from '#proxy/filters/schemas.ts';
import { differs, type Feature, meaningless, works } from '../feature.ts';
import type { Keys } from '../keys.ts';
import type { Route } from '../route.ts';
import { readHashKey } from '../hash-key.ts';

const cookieKeys = {
  'affinity-mode': works(),
  'session-cookie-name': works(),
  'session-cookie-path': works(),
  'session-cookie-domain': works(),
  'session-cookie-expires': works(),
  'session-cookie-max-age': works(),
  'session-cookie-samesite': works(),
  'session-cookie-secure': works(),
  'session-cookie-change-on-failure': works(),
  'session-cookie-conditional-samesite-none': meaningless('it only concerns browsers from before 2020'),
};

const subsets = differs('all requests with one key go to one Pod, not to a subset of Pods');

export const balancing: Feature = {
  title: 'Load balancing and affinity',
  keys: {
    'load-balance': works('', { global: true }),
    'upstream-hash-by': works(),
    'upstream-hash-by-subset': subsets,
    'upstream-hash-by-subset-size': subsets,
    affinity: works(),
    ...cookieKeys,
  },
  read(keys, route) {
    if (keys.flag('upstream-hash-by-subset') !== true)
      keys.unused(['upstream-hash-by-subset', 'upstream-hash-by-subset-size'], 'subsets are off');
    if (keys.choice('affinity', ['cookie']) !== undefined) {
      keys.unused(['load-balance', 'upstream-hash-by'], '`affinity` takes precedence');
      route.affinity = readCookie(keys);
      return;
    }
    keys.unused(Object.keys(cookieKeys), 'it needs `affinity: cookie`');
    if (readHashKey(keys, route)) return keys.unused(['load-balance'], '`upstream-hash-by` takes precedence');
    const method = keys.choice('load-balance', ['round_robin', 'ewma']);
    if (method === 'round_robin') route.pool.loadBalance = { policy: 'roundRobin' };
    if (method === 'ewma') {
      keys.setVerdict('load-balance', 'differs', 'Pods are chosen by their requests in progress, not by their latency');
      route.pool.loadBalance = { policy: 'leastRequest' };
    }
  },
};

/** Fields of a pool. `path` is that of the rule, and `suffix` is added to the name of the cookie. */
export function affinityFields({ affinity }: Readonly<Route>, path = '/', suffix = ''): PoolFields {
  if (affinity === null) return {};
  const lbCookiePath = cookiePathOf(path);
  return {
    loadBalance: {
      stickySession: {
        lbCookiePath,
        mode: 'DurationBased',
        ...affinity.fields,
        lbCookieName: affinity.cookie + suffix,
      },
    },
  };
}

function cookiePathOf(rulePath: string): string {
  return /^[\w/.~-]{1,1024}$/.test(rulePath) ? rulePath : '/';
}

/** The value of a Set-Cookie header that deletes the affinity cookie. `path` is that of the rule. */
export function cookieDeletion({ cookie, fields }: NonNullable<Route['affinity']>, path = '/'): string {
  const { lbCookiePath = cookiePathOf(path), lbCookieDomain: domain } = fields;
  // Browsers ignore a cookie with one of these prefixes unless it is secure.
  const secure = /^__(?:host|secure)-/i.test(cookie) ? '; Secure' : '';
  return `${cookie}=; Max-Age=0; Path=${lbCookiePath}${typeof domain === 'string' ? `; Domain=${domain}` : ''}${secure}`;
}

/** Browsers keep no cookie for longer than 400 days. */
const maxCookieAgeSeconds = 400 * 86_400;

function readCookie(keys: Keys): Route['affinity'] {
  const seconds = keys.count('session-cookie-max-age') ?? keys.count('session-cookie-expires') ?? 0;
  const fields: NonNullable<Route['affinity']>['fields'] = {
    lbCookieExpire: `${Math.min(seconds, maxCookieAgeSeconds)}s`,
    lbCookiePath: keys.matching('session-cookie-path', /^\/[!-:<-~]{0,1000}$/, 'a path'),
    lbCookieDomain: keys.matching('session-cookie-domain', /^[a-z\d.-]{1,253}$/i, 'a domain name'),
    lbCookieSameSite: keys.choice('session-cookie-samesite', ['None', 'Lax', 'Strict']),
    lbCookieSecure: keys.flag('session-cookie-secure') === true ? true : undefined,
    lbCookieRefresh: false,
    changeOnFailure: keys.flag('session-cookie-change-on-failure') ?? false,
    rebalance: keys.choice('affinity-mode', ['balanced', 'persistent']) !== 'persistent',
  };
  return {
    cookie: keys.matching('session-cookie-name', /^[\w.-]{1,200}$/, 'the name of a cookie') ?? 'INGRESSCOOKIE',
    fields: Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)),
  };
}
