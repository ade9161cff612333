// Basic authentication, and authentication by another server. access.ts combines them with the address rules.

import { differs, type Feature, meaningless, works } from '../feature.ts';
import { originOf } from '../origins.ts';
import { parseList } from '../values.ts';
import { readBasicAuth } from './basic-auth.ts';
import { globalAuthKeys, readExternalAuth } from './external-auth.ts';

const protects = { protects: true } as const;
const keptAlive = meaningless('connections to the authentication server are always kept alive');

export const authentication: Feature = {
  title: 'Authentication',
  keys: {
    'auth-type': works('', protects),
    'auth-secret': works('', { ...protects, names: 'Secret' }),
    'auth-secret-type': works('', protects),
    'auth-realm': works(),
    'auth-url': works('', protects),
    'auth-method': works('', protects),
    'auth-proxy-set-headers': works('', { ...protects, names: 'ConfigMap' }),
    'auth-signin': works(),
    'auth-signin-redirect-param': works(),
    'auth-response-headers': works('', protects),
    'auth-request-redirect': works(),
    'auth-cache-key': differs(
      'the host, `Authorization` and the authentication URL are always part of the key, and nothing is cached while the key is empty',
    ),
    'auth-cache-duration': works(),
    'auth-always-set-cookie': works(),
    'auth-keepalive': keptAlive,
    'auth-keepalive-share-vars': meaningless('the authentication request always has the variables of the request'),
    'auth-keepalive-requests': keptAlive,
    'auth-keepalive-timeout': keptAlive,
    'enable-global-auth': works(),
  },
  options: {
    ...Object.fromEntries(globalAuthKeys.map((key) => [`global-${key}`, ''])),
    'no-auth-locations': '/.well-known/acme-challenge',
  },
  read(keys, route) {
    const [basic, external] = [readBasicAuth(keys), readExternalAuth(keys)];
    if (basic !== null) route.authentication.push({ ...basic, origin: originOf('auth-type') });
    if (external !== null)
      route.authentication.push({
        ...external,
        origin: keys.has('auth-url') ? originOf('auth-url') : keys.origin('global-auth-url'),
      });
    if (route.authentication.length > 0) route.publicPaths = parseList(keys.text('no-auth-locations') ?? '');
  },
};
