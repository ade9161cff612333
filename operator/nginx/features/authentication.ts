// Authentication.

import { type Feature, unsupported } from '../feature.ts';

const missing = unsupported('use an HTTPServer with a Pipeline', { protects: true });

export const authentication: Feature = {
  title: 'Authentication',
  keys: {
    'auth-type': missing,
    'auth-secret': missing,
    'auth-secret-type': missing,
    'auth-realm': missing,
    'auth-url': missing,
    'auth-method': missing,
    'auth-proxy-set-headers': missing,
    'auth-signin': missing,
    'auth-signin-redirect-param': missing,
    'auth-response-headers': missing,
    'auth-request-redirect': missing,
    'auth-cache-key': missing,
    'auth-cache-duration': missing,
    'auth-always-set-cookie': missing,
    'auth-keepalive': missing,
    'auth-keepalive-share-vars': missing,
    'auth-keepalive-requests': missing,
    'auth-keepalive-timeout': missing,
    'enable-global-auth': missing,
  },
};
