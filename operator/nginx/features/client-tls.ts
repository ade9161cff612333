// TLS to clients.

import { type Feature, unsupported } from '../feature.ts';

const missing = unsupported('use an HTTPServer with a Pipeline', { protects: true });

export const clientTls: Feature = {
  title: 'TLS to clients',
  keys: {
    'auth-tls-secret': missing,
    'auth-tls-verify-client': missing,
    'auth-tls-verify-depth': missing,
    'auth-tls-error-page': missing,
    'auth-tls-pass-certificate-to-upstream': missing,
    'auth-tls-match-cn': missing,
    'ssl-passthrough': missing,
    'ssl-ciphers': missing,
    'ssl-prefer-server-ciphers': missing,
  },
};
