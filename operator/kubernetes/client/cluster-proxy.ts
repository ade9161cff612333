// Selects the proxy for an API server as kubectl does: the cluster's `proxy-url`, else HTTPS_PROXY (HTTP_PROXY for
// a cleartext server) unless NO_PROXY lists the server.

import {
  type Environment,
  proxyInVariables,
  proxyVariable,
  serverOfUrl,
} from '#proxy/common/primitives/net/proxy-variables.ts';
import { ClusterError } from './cluster.ts';

/** `` = the server is reached directly. */
export function clusterProxy(server: string, configured: string, env: Environment): string {
  if (configured !== '') return checked(configured, "proxy-url of the kubeconfig's cluster");
  const address = serverOfUrl(new URL(server));
  const proxy = proxyInVariables(address, env);
  return proxy === '' ? '' : checked(proxy, `the environment variable ${proxyVariable(address)}`);
}

function checked(proxy: string, whence: string): string {
  if (URL.canParse(proxy) && /^(?:https?|socks5h?):$/.test(new URL(proxy).protocol)) return proxy;
  // The proxy URL may contain a password.
  const scheme = /^[a-z][a-z0-9+.-]*:/i.exec(proxy)?.[0] ?? '(none)';
  throw new ClusterError(
    `${whence} has the scheme ${scheme}; only http://, https:// and socks5:// proxies are supported`,
  );
}
