// Rewrites, redirects, and host aliases.

import { type Feature, meaningless, works } from '../feature.ts';
import type { Keys } from '../keys.ts';
import { originOf } from '../origins.ts';
import { requestHeader, type Route } from '../route.ts';
import { parseList, quoted } from '../values.ts';
import { textWithVariables } from '../variables.ts';

export const redirects: Feature = {
  title: 'Rewrites and redirects',
  keys: {
    'rewrite-target': works(),
    'use-regex': works(),
    'x-forwarded-prefix': works(),
    'app-root': works(),
    'ssl-redirect': works('', { global: true }),
    'force-ssl-redirect': works('', { global: true }),
    'preserve-trailing-slash': meaningless('redirects to HTTPS always keep the path as it is'),
    'permanent-redirect': works(),
    'permanent-redirect-code': works(),
    'temporal-redirect': works(),
    'temporal-redirect-code': works(),
    'from-to-www-redirect': works(),
    'relative-redirects': works('', { global: true }),
    'use-port-in-redirects': meaningless("redirects keep the client's port, or use that of `--ingress-public-port`"),
    'server-alias': works(),
  },
  read(keys, route) {
    readRewrite(keys, route);
    readHttps(keys, route);
    readRedirect(keys, route);
    readHost(keys, route);
  },
};

function readRewrite(keys: Keys, route: Route): void {
  route.usesRegexp = keys.flag('use-regex') ?? false;
  // Its variables may be named groups of the path.
  const target = keys.matching('rewrite-target', /^\S{1,4096}$/, 'a path or URL without white space');
  if (target === undefined) return keys.unused(['x-forwarded-prefix'], 'it needs `rewrite-target`');
  route.rewriteTarget = target;
  const prefix = textWithVariables(keys, 'x-forwarded-prefix');
  if (prefix !== undefined)
    route.forwardedPrefix = { ...requestHeader('X-Forwarded-Prefix', prefix), origin: originOf('x-forwarded-prefix') };
}

function readHttps(keys: Keys, route: Route): void {
  const wanted = keys.safeguard('ssl-redirect');
  const forced = keys.flag('force-ssl-redirect') === true;
  route.httpsRedirect = forced ? 'always' : (wanted ?? null);
  if (forced && wanted === false) keys.unused(['ssl-redirect'], '`force-ssl-redirect` takes precedence');
}

function readRedirect(keys: Keys, route: Route): void {
  const temporal = keys.has('temporal-redirect');
  const [key, other] = temporal
    ? ['temporal-redirect', 'permanent-redirect']
    : ['permanent-redirect', 'temporal-redirect'];
  keys.unused([other], '`temporal-redirect` takes precedence');
  keys.unused([`${other}-code`], `it only applies to \`${other}\``);
  const location = textWithVariables(keys, key);
  if (location === undefined) return keys.unused([`${key}-code`], `it only applies to \`${key}\``);
  const last = temporal ? 307 : 308;
  const code = keys.matching(`${key}-code`, temporal ? /^30[0-7]$/ : /^30[0-8]$/, `a status from 300 to ${last}`);
  const relative = keys.flag('relative-redirects') === true ? { relative: true } : {};
  route.redirect = {
    respond: { status: Number(code ?? (temporal ? 302 : 301)), location, ...relative },
    origin: originOf(key),
  };
}

const hostName = /^(\*\.)?[a-z\d]([a-z\d.-]{0,250}[a-z\d])?$/;
const maxAliases = 256;

function readHost(keys: Keys, route: Route): void {
  // A root of `/` would redirect in a loop.
  const root = keys.matching('app-root', /^\/\S{1,4096}$/, 'a path below `/`, such as `/app`');
  if (root !== undefined) {
    route.serverSteps.push({
      when: [{ value: '$uri', equals: '/' }],
      do: [{ respond: { status: 302, location: root }, origin: keys.origin('app-root') }],
    });
    route.hostSettings.push({ keys: ['app-root'], protects: false });
  }
  if (keys.flag('from-to-www-redirect') === true) {
    route.wwwRedirect = 308;
    route.wwwOrigin = keys.origin('from-to-www-redirect');
    route.hostSettings.push({ keys: ['from-to-www-redirect'], protects: false });
  }
  const names = parseList((keys.text('server-alias') ?? '').toLowerCase().replaceAll(/\s/g, ','));
  route.aliases = names.filter((name) => hostName.test(name)).slice(0, maxAliases);
  const left = names.find((name) => !route.aliases.includes(name));
  if (left === undefined) return;
  keys.setVerdict(
    'server-alias',
    'unsupported',
    `${quoted(left)} is not served; list up to ${maxAliases} names or wildcards`,
  );
}
