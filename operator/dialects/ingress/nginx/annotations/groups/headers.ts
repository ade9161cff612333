// Request and response headers, including those that ingress-nginx sets by default.

import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { literal } from '#proxy/filters/schemas.ts';
import { type Feature, meaningless, works } from '../feature.ts';
import type { Keys } from '../keys.ts';
import { type Action, originOf } from '../origins.ts';
import { requestHeader, responseHeader, type Route } from '../route.ts';
import { isHeaderName, parseList, quoted, regexpProblem } from '../values.ts';
import { textWithVariables } from '../variables.ts';

export const headers: Feature = {
  title: 'Headers',
  keys: {
    'upstream-vhost': works(),
    'custom-headers': works('', { names: 'ConfigMap' }),
    'proxy-redirect-from': works('', { global: true }),
    'proxy-redirect-to': works('', { global: true }),
    'proxy-cookie-domain': works('', { global: true }),
    'proxy-cookie-path': works('', { global: true }),
    'connection-proxy-header': meaningless('connections to backends are kept alive, and WebSockets always work'),
    'http2-push-preload': meaningless('browsers and nginx have removed HTTP/2 push'),
  },
  options: {
    hsts: 'true',
    'hsts-max-age': '31536000',
    'hsts-include-subdomains': 'true',
    'hsts-preload': 'false',
    'hide-headers': '',
    'allow-backend-server-header': 'false',
    'enable-underscores-in-headers': 'false',
    'ignore-invalid-headers': 'true',
    'proxy-add-original-uri-header': 'false',
    'use-forwarded-headers': 'false',
    'compute-full-forwarded-for': 'false',
    // ingress-nginx lacks this option, and always refuses a path such as `/a%`.
    'allow-invalid-escapes': 'false',
    // ingress-nginx lacks this option, and always uses port 443.
    'proxy-protocol-https-port': '443',
  },
  read(keys, route) {
    if (keys.context.isNginxClass) readDefaults(keys, route);
    readBalancer(keys, route);
    const host = textWithVariables(keys, 'upstream-vhost');
    if (host !== undefined)
      route.requestHeaders.push({ ...requestHeader('Host', host), origin: originOf('upstream-vhost') });
    // Stored Ingresses of our own class may name a ConfigMap that does not exist. They are served without the headers.
    const custom = keys.entries('custom-headers', 'ConfigMap', { optional: !keys.context.isNginxClass });
    for (const [name, value] of Object.entries(custom ?? {})) {
      if (isHeaderName(name))
        route.responseHeaders.push({ ...responseHeader(name, literal(value)), origin: originOf('custom-headers') });
      else
        keys.setVerdict(
          'custom-headers',
          'invalid',
          `names a ConfigMap with the key ${quoted(name)}; expected header names`,
        );
    }
    readRedirect(keys, route);
    for (const attribute of ['domain', 'path'] as const) {
      const key = `proxy-cookie-${attribute}`;
      const [from = '', to] =
        keys.matching(key, /^(off|\S{1,1024}\s+\S{1,1024})$/, '`off`, or the old and the new value')?.split(/\s+/) ??
        [];
      if (to !== undefined) addReplacement(keys, key, route, cookieReplacement(attribute, from, to));
    }
  },
};

function readDefaults(keys: Keys, route: Route): void {
  // Many servers read `X_User` and `X.User` as `X-User`, so such a header could stand in for one that the gateway sets.
  const ambiguous = [
    ...(keys.flag('enable-underscores-in-headers') === true ? [] : [requestHeader('*_*', '')]),
    requestHeader('*.*', ''),
  ];
  if (keys.flag('ignore-invalid-headers') !== false) route.steps.unshift({ do: ambiguous });
  route.refusedEscapes = keys.flag('allow-invalid-escapes') === true ? 'nul' : 'invalid';
  route.forwardsOneAddress = keys.flag('compute-full-forwarded-for') !== true;
  route.requestHeaders.push(
    requestHeader('X-Real-IP', '$remote_addr'),
    requestHeader('X-Forwarded-Scheme', '$scheme'),
    requestHeader('X-Scheme', '$scheme'),
    // CVE-2016-5385 (httpoxy).
    requestHeader('Proxy', ''),
  );
  if (keys.flag('proxy-add-original-uri-header') === true)
    route.requestHeaders.push(requestHeader('X-Original-URI', '$request_uri'));
  const hidden = parseList(keys.text('hide-headers') ?? '').filter(isHeaderName);
  route.backendHeaders.push(
    ...hidden.map((name) => ({ ...responseHeader(name, ''), origin: keys.origin('hide-headers') })),
  );
  if (keys.flag('allow-backend-server-header') !== true) route.responseHeaders.push(responseHeader('Server', ''));
  if (keys.flag('hsts') === false) return;
  const policy = [`max-age=${keys.count('hsts-max-age') ?? 31_536_000}`];
  if (keys.flag('hsts-include-subdomains') !== false) policy.push('includeSubDomains');
  if (keys.flag('hsts-preload') === true) policy.push('preload');
  route.hostResponseSteps.push({
    when: [{ value: '$ssl_protocol' }],
    do: [responseHeader('Strict-Transport-Security', policy.join('; '))],
  });
}

/**
 * Reads the options for a load balancer in front of the gateway. They only apply to peers in `proxyProtocolFrom` or
 * `trustedPeers`.
 */
function readBalancer(keys: Keys, route: Route): void {
  const parsePort = (text: string): number | null =>
    /^\d{1,5}$/.test(text) && Number(text) <= 65_535 ? Number(text) : null;
  const port = keys.parsed('proxy-protocol-https-port', parsePort, 'a port, or 0 for none') ?? 0;
  if (port > 0) route.balancer.relayedHttpsPort = port;
  if (keys.flag('use-forwarded-headers') !== true) return;
  route.balancer.usesForwardedHost = true;
  route.requestHeaders.push(requestHeader('Host', '$easegress_forwarded_host'));
}

function readRedirect(keys: Keys, route: Route): void {
  const from = keys.line('proxy-redirect-from') ?? 'off';
  const to = keys.line('proxy-redirect-to') ?? 'off';
  if (from === 'off' || from === 'default')
    return keys.unused(['proxy-redirect-to'], 'it needs a URL in `proxy-redirect-from`');
  if (to === 'off') return keys.unused(['proxy-redirect-from'], 'it needs `proxy-redirect-to`');
  addReplacement(keys, 'proxy-redirect-from', route, redirectReplacement(from, to));
}

function addReplacement(keys: Keys, key: string, route: Route, action: Action): void {
  const problem = regexpProblem(action.replaceInResponseHeader?.matches ?? '');
  if (problem === '') route.backendHeaders.push({ ...action, origin: keys.origin(key) });
  else keys.setVerdict(key, 'unsupported', `the expression ${problem}; write it in RE2 syntax`);
}

/** `proxy_redirect`. As in nginx, a `from` that starts with `~` or `~*` is a regular expression. */
export function redirectReplacement(from: string, to: string): Action {
  const found = from.startsWith('~') ? { matches: from.replace(/^~\*/, '(?i)').replace(/^~/, '') } : { prefix: from };
  return { replaceInResponseHeader: { name: 'Location', ...found, with: to } };
}

/** `proxy_cookie_domain` and `proxy_cookie_path`. The expression covers the whole header, so groups of `from` move up by one. */
export function cookieReplacement(attribute: 'domain' | 'path', from: string, to: string): Action {
  const isDomain = attribute === 'domain';
  const value = (isDomain && !from.startsWith('~') ? to.replace(/^\./, '') : to).replaceAll(
    /\$(\d)/g,
    (_, group: string) => `\${${Number(group) + 1}}`,
  );
  const before = String.raw`(?i)^(.*?;\s*${attribute}=`;
  let matches = isDomain
    ? String.raw`${before}\.?)${quoteRegexp(from.replace(/^\./, ''))}(?P<attributes>;.*|$)`
    : `${before})(?-i:${quoteRegexp(from)})(?P<attributes>.*)`;
  if (from.startsWith('~')) {
    const [, start = '', middle = '', end = ''] = /^~\*?(\^?)(.*?)(\$?)$/s.exec(from) ?? [];
    // A dot must not reach into the next attribute.
    const within = middle.replaceAll(/\\.|\[[^\]]{1,256}\]|\./g, (piece) => (piece === '.' ? '[^;]' : piece));
    matches = `${before})${start === '' ? '[^;]*?' : ''}(?:${within})${end === '' ? '[^;]*' : ''}(?P<attributes>;.*|$)`;
  }
  return { replaceInResponseHeader: { name: 'Set-Cookie', matches, with: `\${1}${value}\${attributes}` } };
}
