// oauth2-proxy with one processor, as a reverse proxy with sessions in cookies.

import { installed, type Peer, redirectUri } from './peer.ts';

export const oauth2Proxy: Peer = {
  name: 'oauth2-proxy',
  isCompiled: true,
  prepare({ task: { login }, port, upstreamPort, logFile }) {
    const settings = {
      'http-address': `127.0.0.1:${port}`,
      upstream: `http://127.0.0.1:${upstreamPort}`,
      provider: 'oidc',
      'oidc-issuer-url': login?.issuer,
      'client-id': login?.shop.client_id,
      'client-secret': login?.shop.client_secret,
      'redirect-url': redirectUri,
      'code-challenge-method': 'S256',
      scope: 'openid profile',
      'oidc-email-claim': 'sub',
      'email-domain': '*',
      'cookie-secret': 'a-secret-of-thirty-two-letters-x',
      'pass-access-token': true,
      'pass-authorization-header': true,
      'logging-filename': logFile,
      'logging-max-size': 100_000,
    };
    const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
    return ['env', 'GOMAXPROCS=1', installed('oauth2-proxy-7.15.1/bin/oauth2-proxy'), ...flags];
  },
};
