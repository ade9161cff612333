// `auth-url` and its companions as a ForwardAuth filter. An Ingress without `auth-url` takes all of them from the
// `global-auth-*` options instead; the two sets are never mixed.

import { splitAuthUrl, type FieldsOf } from '#proxy/filters/schemas.ts';
import { withServer } from '../auth-server.ts';
import { certificateHeaders } from '../client-certificates.ts';
import type { Keys } from '../keys.ts';
import type { FilterFields } from '../origins.ts';
import { isHeaderName, parseList, parseTime, quoted } from '../values.ts';
import { textWithVariables, unknownVariableIn } from '../variables.ts';

/** Each is also an option, with the prefix `global-`. */
export const globalAuthKeys = [
  'auth-url',
  'auth-method',
  'auth-signin',
  'auth-signin-redirect-param',
  'auth-response-headers',
  'auth-request-redirect',
  'auth-cache-key',
  'auth-cache-duration',
  'auth-always-set-cookie',
];

const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'TRACE'];

type Prefix = 'auth' | 'global-auth';

export function readExternalAuth(keys: Keys): FilterFields | null {
  const usesGlobal = keys.safeguard('enable-global-auth') !== false && keys.text('global-auth-url') !== undefined;
  if (keys.has('auth-url')) return filterOf(keys, 'auth');
  keys.unused([...globalAuthKeys, 'auth-proxy-set-headers'], 'it needs `auth-url`');
  return usesGlobal ? filterOf(keys, 'global-auth') : null;
}

function filterOf(keys: Keys, prefix: Prefix): FilterFields {
  const method = keys.choice(`${prefix}-method`, methods);
  return {
    name: 'external-auth',
    kind: 'ForwardAuth',
    url: urlOf(keys, `${prefix}-url`),
    method: method ?? 'GET',
    headers: {
      'X-Sent-From': 'nginx-ingress-controller',
      'X-Forwarded-For': '$remote_addr',
      'X-Auth-Request-Redirect': textWithVariables(keys, `${prefix}-request-redirect`) ?? '$request_uri',
      // ingress-nginx does not send these, and oauth2-proxy would start to apply its `skip-auth-route` to them.
      'X-Forwarded-Proto': '',
      'X-Forwarded-Method': '',
      'X-Forwarded-Uri': '',
      Forwarded: '',
      ...(keys.has('auth-tls-secret') ? Object.fromEntries(certificateHeaders(keys)) : {}),
      ...(method === undefined ? {} : { 'X-Scheme': '$scheme' }),
      ...(prefix === 'auth' ? configuredHeaders(keys) : {}),
    },
    copyHeaders:
      keys.parsed(`${prefix}-response-headers`, parseNames, 'up to 64 header names, separated by commas') ?? [],
    ...signInOf(keys, prefix),
    ...cacheOf(keys, prefix),
    setCookies: keys.flag(`${prefix}-always-set-cookie`) === true ? 'always' : 'success',
    relayRefusals: false,
    failureStatus: 500,
    timeout: '60s',
    // As in ingress-nginx, which has no annotation for a CA of this server. `verifiesOutsideNames` overrides this.
    mtls: { insecureSkipVerify: true },
  };
}

function urlOf(keys: Keys, key: string): string {
  const url = textWithVariables(keys, key)?.replace(/^https?:/i, (scheme) => scheme.toLowerCase());
  if (url === undefined) return '';
  const example = withServer(url, {
    host: 'a',
    namespace: 'a',
    ingress_name: 'a',
    service_name: 'a',
    service_port: '1',
  });
  if (splitAuthUrl(example) === null) {
    keys.invalid(key, 'an `http://` or `https://` URL whose host is a name, an address or `$host`');
  } else if (/^\w+:\/\/\$\{?(best_)?http_host/.test(url)) {
    keys.setVerdict(
      key,
      'differs',
      "the request goes to the host of the rule, and a port in the client's `Host` is ignored",
    );
  }
  return url;
}

function configuredHeaders(keys: Keys): Record<string, string> {
  const key = 'auth-proxy-set-headers';
  const entries = Object.entries(keys.entries(key, 'ConfigMap') ?? {}).map(
    ([name, value]) => [name, value.trim()] as const,
  );
  for (const [name, value] of entries) {
    if (isHeaderName(name) && !/[\r\n]/.test(value) && unknownVariableIn(keys, value) === undefined) continue;
    const expected = 'a header name, and a value on one line with known variables';
    keys.setVerdict(key, 'invalid', `names a ConfigMap with the entry ${quoted(name)}; expected ${expected}`);
  }
  return Object.fromEntries(entries);
}

function parseNames(text: string): string[] | null {
  const names = parseList(text);
  return names.length <= 64 && names.every(isHeaderName) ? names : null;
}

function signInOf(keys: Keys, prefix: Prefix): FieldsOf<'ForwardAuth'> {
  const url = textWithVariables(keys, `${prefix}-signin`);
  const key = `${prefix}-signin-redirect-param`;
  if (url === undefined) {
    keys.unused([key], 'it needs `auth-signin`');
    return {};
  }
  const name = keys.matching(key, /^[\w.~-]{1,256}$/, 'the name of a query parameter') ?? 'rd';
  const [query] = /\?.*/.exec(url) ?? [];
  if (new URLSearchParams(query).get(name)) return { signIn: url };
  return { signIn: `${url}${query === undefined ? '?' : '&'}${name}=$scheme://$http_host$escaped_request_uri` };
}

function cacheOf(keys: Keys, prefix: Prefix): FieldsOf<'ForwardAuth'> {
  const key = textWithVariables(keys, `${prefix}-cache-key`);
  const times = `${prefix}-cache-duration`;
  if (key === undefined) {
    keys.unused([times], 'it needs `auth-cache-key`');
    return {};
  }
  const durations = parseDurations(keys.text(times) ?? '200 202 401 5m');
  if (durations === null) keys.invalid(times, 'status codes and times, such as `200 202 10m, 401 30s`');
  return durations === null ? {} : { cache: { key, durations } };
}

const maxCacheMs = 24 * 86_400_000;

/** Parses `proxy_cache_valid` entries. The first entry for a status wins. */
function parseDurations(text: string): Record<string, string> | null {
  const durations: Record<string, string> = {};
  for (const entry of parseList(text)) {
    const [, codes = '', time = ''] = /^((?:(?:[1-5]\d\d|any)\s+)*)(.*)$/s.exec(entry) ?? [];
    const ms = /[a-z]$/i.test(time) ? parseTime(time) : null;
    if (ms === null) return null;
    if ('any' in durations) continue;
    for (const code of (codes.trim() || '200').split(/\s+/))
      if (!/^[15]/.test(code)) durations[code] ??= `${Math.min(ms, maxCacheMs)}ms`;
  }
  return durations;
}
