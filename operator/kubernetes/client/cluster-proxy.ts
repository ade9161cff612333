// Selects the proxy for an API server as kubectl does: the cluster's `proxy-url`, else HTTPS_PROXY (HTTP_PROXY for
// a cleartext server) unless NO_PROXY lists the server.

import { isIP } from 'node:net';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import { CidrSet, unmapped } from '#proxy/common/primitives/net/ip.ts';
import { ClusterError } from './cluster.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** `` = the server is reached directly. */
export function clusterProxy(server: string, configured: string, env: Environment): string {
  if (configured !== '') return checked(configured, "proxy-url of the kubeconfig's cluster");
  const url = new URL(server);
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const proxy = valueOf(env, name);
  if (proxy === '' || isExempt(url, valueOf(env, 'NO_PROXY'))) return '';
  return checked(proxy.includes('://') ? proxy : `http://${proxy}`, `the environment variable ${name}`);
}

function valueOf(env: Environment, name: string): string {
  return (env[name] || env[name.toLowerCase()] || '').trim();
}

function checked(proxy: string, whence: string): string {
  if (URL.canParse(proxy) && /^(?:https?|socks5h?):$/.test(new URL(proxy).protocol)) return proxy;
  // The proxy URL may contain a password.
  const scheme = /^[a-z][a-z0-9+.-]*:/i.exec(proxy)?.[0] ?? '(none)';
  throw new ClusterError(
    `${whence} has the scheme ${scheme}; only http://, https:// and socks5:// proxies are supported`,
  );
}

/** NO_PROXY entries can be `*`, an address, a network, or a domain including its subdomains. Each may have a port. */
function isExempt({ hostname, port, protocol }: URL, list: string): boolean {
  const host = unbracketed(hostname).toLowerCase();
  const address = isIP(host) === 0 ? '' : unmapped(host);
  if (host === 'localhost' || address === '::1' || address.startsWith('127.')) return true;
  const ownPort = port === '' ? (protocol === 'https:' ? '443' : '80') : port;
  return list
    .toLowerCase()
    .split(',')
    .map((entry) => entry.trim())
    .some((entry) => {
      if (entry === '*') return true;
      // An IPv6 address without brackets has no port.
      const [, name = entry, entryPort = ownPort] = /^(\[.+\]|[^:]+)(?::(\d+))?$/.exec(entry) ?? [];
      const bare = unbracketed(name);
      if (bare === '' || entryPort !== ownPort) return false;
      if (address !== '') return contains(bare, address);
      return bare.startsWith('.') ? host.endsWith(bare) : host === bare || host.endsWith(`.${bare}`);
    });
}

function contains(entry: string, address: string): boolean {
  try {
    return new CidrSet([entry]).has(address);
  } catch {
    return false; // a domain
  }
}
