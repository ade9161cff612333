// Values that people have published, and the setting that each must give. Expectations follow the parsers of ingress-nginx.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { companionsOf } from '#test/support/fixtures/nginx-companions.ts';
import type { Annotations, Lookup } from './keys.ts';
import { noNginxClass } from './options.ts';
import { translate } from './translate.ts';

const rows = readFileSync(new URL('testdata/annotation-values.tsv', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .slice(1)
  .map((line) => line.split('\t', 2) as [string, string]);
const { ca } = testAuthority('clients');

function read(configured: Annotations) {
  const fetched: string[] = [];
  const lookup: Lookup = (kind, { namespace, name }) => {
    fetched.push(namespace === undefined ? name : `${namespace}/${name}`);
    return { entries: kind === 'Secret' ? { auth: 'ann:{PLAIN}a', bob: '{PLAIN}b', 'ca.crt': ca } : { 'X-A': 'a' } };
  };
  return { ...translate(configured, { options: noNginxClass, isNginxClass: true, lookup }), fetched };
}

const list = (text: string): string[] => text.split(/, */);
const header = (name: string) => (value: string) => ({ name, value });
const allowed = (text: string) => ({ allow: true, networks: list(text) });
const lifetime = (text: string) => ({ lbCookieExpire: `${text}s` });
const fetches = (name: string) => ({ fetched: [name] });
const rate = (limitRefreshPeriod: string) => (text: string) =>
  text === '0' ? { limits: [] } : { limitRefreshPeriod, limitForPeriod: Number(text), burst: 5 * Number(text) };

/** Fields that some part of the route must have. Key: `key: value`, or else the key alone. */
const settings: Readonly<Record<string, (value: string) => object>> = {
  'proxy-request-buffering: on': () => ({ bufferRequests: true }),
  'proxy-body-size': (text) => ({ maxBodySize: Number.parseInt(text, 10) * (/g/i.test(text) ? 2 ** 30 : 2 ** 20) }),
  'rewrite-target': (rewriteTarget) => ({ rewriteTarget }),
  'x-forwarded-prefix': header('X-Forwarded-Prefix'),
  'use-regex': (text) => ({ usesRegexp: text === 'true' }),
  'ssl-redirect': (text) => ({ httpsRedirect: text === 'true' }),
  'force-ssl-redirect': (text) => ({ httpsRedirect: text === 'true' ? 'always' : null }),
  'app-root': (location) => ({ status: 302, location }),
  'permanent-redirect': (location) => ({ status: 301, location }),
  'permanent-redirect-code: 300': () => ({ status: 300 }),
  'temporal-redirect-code: 307': () => ({ status: 307 }),
  'server-alias': (text) => ({ aliases: list(text) }),
  'backend-protocol: GRPC': () => ({ protocol: 'http2', serviceScheme: 'http' }),
  'proxy-http-version: 1.1': () => ({ protocol: 'http1' }),
  'proxy-connect-timeout': (text) => ({ connectTimeout: `${text}000ms` }),
  'proxy-read-timeout': (text) => ({ timeout: `${text}000ms`, idleTimeout: `${text}000ms` }),
  // This is how nginx reads it. ingress-nginx would keep its default, and the verdict says so.
  'proxy-read-timeout: 20m': () => ({ timeout: '1200000ms' }),
  'proxy-next-upstream': (text) => ({ failureCodes: text.match(/\d+/g)?.map(Number) }),
  'proxy-next-upstream-tries': (text) => ({ maxAttempts: Number(text) || 10 }),
  'proxy-ssl-name': (serverName) => ({ serverName }),
  'proxy-ssl-verify: on': () => ({ insecureSkipVerify: false }),
  'proxy-ssl-secret': fetches,
  'mirror-target': (url) => ({ url, keepHost: false }),
  'mirror-request-body: on': () => ({ urls: [{ url: { prefix: '/' } }] }),
  'upstream-vhost': header('Host'),
  'upstream-hash-by: $request_uri': () => ({ hashKey: [{ source: 'uri' }] }),
  'upstream-hash-by: $request_uri consistent': () => ({ hashKey: [{ source: 'uri' }] }),
  'upstream-hash-by: $http_x_auth_request_user': () => ({ source: 'header', name: 'x-auth-request-user' }),
  'affinity: cookie': () => ({ cookie: 'INGRESSCOOKIE' }),
  'session-cookie-name': (cookie) => ({ cookie }),
  'session-cookie-max-age': lifetime,
  'session-cookie-expires': lifetime,
  'session-cookie-path': (lbCookiePath) => ({ lbCookiePath }),
  'session-cookie-domain': (lbCookieDomain) => ({ lbCookieDomain }),
  'session-cookie-samesite': (lbCookieSameSite) => ({ lbCookieSameSite }),
  'whitelist-source-range': allowed,
  'allowlist-source-range': allowed,
  'satisfy: any': () => ({ satisfyAny: true }),
  'auth-type: basic': () => ({ users: 'ann:{PLAIN}a' }),
  'auth-secret-type: auth-map': () => ({ users: 'bob:{PLAIN}b' }),
  'auth-secret': fetches,
  'auth-realm': (realm) => ({ realm }),
  'auth-url': (url) => ({ kind: 'ForwardAuth', url }),
  'auth-signin': (url) => ({
    signIn: url.includes('?rd=') ? url : `${url}?rd=$scheme://$http_host$escaped_request_uri`,
  }),
  'auth-response-headers': (text) => ({ copyHeaders: list(text) }),
  'auth-request-redirect': (text) => ({ 'X-Auth-Request-Redirect': text }),
  'auth-cache-duration: 200 202 10m': () => ({ durations: { 200: '600000ms', 202: '600000ms' } }),
  'auth-cache-duration: 200 202 5m': () => ({ durations: { 200: '300000ms', 202: '300000ms' } }),
  'auth-tls-secret': fetches,
  'auth-tls-verify-depth': (text) => ({ depth: Number(text) }),
  'auth-tls-verify-client: true': () => ({ status: 400, reason: 'the client has sent no certificate' }),
  'auth-tls-verify-client: optional': () => ({
    clientSteps: expect.not.arrayContaining([
      expect.objectContaining({ when: [{ value: '$ssl_client_fingerprint', not: true }] }),
    ]) as unknown,
  }),
  'auth-tls-verify-client: optional_no_ca': () => ({
    matches: expect.stringContaining('self-signed') as unknown,
    not: true,
  }),
  'enable-cors: true': () => ({ name: 'Access-Control-Allow-Origin', value: '*' }),
  'cors-allow-origin: *': header('Access-Control-Allow-Origin'),
  // No origin is allowed.
  'cors-allow-origin: cors-allow-origin-url': () => ({ steps: read({}).route.steps }),
  'cors-allow-headers': header('Access-Control-Allow-Headers'),
  'cors-allow-methods': header('Access-Control-Allow-Methods'),
  'cors-expose-headers': header('Access-Control-Expose-Headers'),
  'cors-max-age': header('Access-Control-Max-Age'),
  'limit-rps': rate('1s'),
  'limit-rpm': rate('1m'),
  'limit-burst-multiplier': (text) => ({ burst: 2 * Number(text) }),
  'limit-connections': (text) => ({ maxConcurrent: Number(text) }),
  'custom-http-errors': (text) => ({ errorCodes: list(text).map(Number) }),
  'custom-headers': fetches,
  'enable-access-log: false': () => ({ accessLog: false }),
  'canary: true': () => ({ chance: 0 }),
  'canary-weight: 10': () => ({ chance: 0.1 }),
  'canary-by-cookie': (name) => ({ value: `\${cookie_${name}}`, equals: 'always' }),
  'canary-by-header': (name) => ({ value: `\${http_${name}}`, equals: 'always' }),
  'canary-by-header-value': (equals) => ({ value: '${http_X-A}', equals }),
  'canary-by-header-pattern': (matches) => ({ value: '${http_X-A}', matches }),
  'affinity-canary-behavior: sticky': () => ({ sticky: true }),
};

/** Values that change no setting, with their verdicts. */
const withoutSetting: readonly (readonly [RegExp, string])[] = [
  [
    /^(?!proxy-request)[\w-]*buffer|^(proxy-(send-timeout|max-temp|ssl-server-name)|auth-keepalive|modsecurity-transaction|upstream-hash-by-subset)/,
    'meaningless',
  ],
  // The last version of ingress-nginx does not read these keys.
  [/^(session-cookie-hash|secure-backends|lua-resty|jaeger|zipkin|opentracing|mirror-uri)/, 'meaningless'],
  [/^(service-upstream|proxy-ssl-verify-depth|proxy-http-version: 1\.0)/, 'differs'],
  // ingress-nginx does not accept these values either.
  [/^(load-balance: leastconn|permanent-redirect-code: 500|proxy-next-upstream: .*http_400)/, 'invalid'],
  [/^auth-tls-match-cn: \*/, 'invalid, closed'],
  [/^enable-modsecurity: true/, 'unsupported'],
  [/^enable-owasp-core-rules: true/, 'unsupported, closed'],
];

function verdictOf([key, value]: readonly [string, string]): string | undefined {
  return withoutSetting.find(([pattern]) => pattern.test(`${key}: ${value}`))?.[1];
}

function partsOf(value: unknown): unknown[] {
  return typeof value === 'object' && value !== null ? [value, ...Object.values(value).flatMap(partsOf)] : [];
}

describe('published values of annotations', () => {
  it.each(rows.filter((row) => verdictOf(row) === undefined))('%s: %s gives its setting', (key, value) => {
    const { route, fetched, closed } = read({ ...companionsOf(key), [key]: value });
    const expected = (settings[`${key}: ${value}`] ?? settings[key])?.(value);
    expect(expected).toBeDefined();
    expect(partsOf({ route, fetched })).toContainEqual(expect.objectContaining(expected));
    expect(closed).toBe(false);
  });

  it.each(rows.filter((row) => verdictOf(row) !== undefined))(
    '%s: %s changes no setting, and says so',
    (key, value) => {
      const { route, verdicts, closed } = read({ ...companionsOf(key), [key]: value });
      expect(route).toEqual(read(companionsOf(key)).route);
      expect(`${verdicts.find((one) => one.key === key)?.verdict}${closed ? ', closed' : ''}`).toBe(
        verdictOf([key, value]),
      );
    },
  );
});
