// Backends.

import { type Feature, unsupported } from '../feature.ts';

const missing = unsupported('use an HTTPServer with a Pipeline');

export const backends: Feature = {
  title: 'Backends',
  keys: {
    'backend-protocol': missing,
    'service-upstream': missing,
    'load-balance': missing,
    'upstream-hash-by': missing,
    'upstream-hash-by-subset': missing,
    'upstream-hash-by-subset-size': missing,
    affinity: missing,
    'affinity-mode': missing,
    'session-cookie-name': missing,
    'session-cookie-path': missing,
    'session-cookie-domain': missing,
    'session-cookie-expires': missing,
    'session-cookie-max-age': missing,
    'session-cookie-samesite': missing,
    'session-cookie-secure': missing,
    'session-cookie-change-on-failure': missing,
    'session-cookie-conditional-samesite-none': missing,
    'fastcgi-index': missing,
    'fastcgi-params-configmap': missing,
    'proxy-connect-timeout': missing,
    'proxy-send-timeout': missing,
    'proxy-read-timeout': missing,
    'proxy-next-upstream': missing,
    'proxy-next-upstream-timeout': missing,
    'proxy-next-upstream-tries': missing,
    'proxy-http-version': missing,
    'proxy-ssl-secret': missing,
    'proxy-ssl-verify': missing,
    'proxy-ssl-verify-depth': missing,
    'proxy-ssl-name': missing,
    'proxy-ssl-server-name': missing,
    'proxy-ssl-protocols': missing,
    'proxy-ssl-ciphers': missing,
    'mirror-target': missing,
    'mirror-request-body': missing,
    'mirror-host': missing,
  },
};
