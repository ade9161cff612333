// Decides whether a call goes through the company's HTTP proxy. That is opt-in, because the variables are often set where
// direct calls work. `httpProxyFor` judges the name as written, and `isBehindProxy` then asks DNS and the connect policy.

import { isIP } from 'node:net';
import { ForbiddenAddress } from '../../primitives/net/outbound-errors.ts';
import {
  type HttpServerAddress,
  isInHostList,
  isLoopbackHost,
  proxyInVariables,
  proxyVariable,
} from '../../primitives/net/proxy-variables.ts';
import { nameService } from '../dns/lookup.ts';
import { nameCache } from '../dns/name-cache.ts';

export interface Destination extends HttpServerAddress {
  /** A tenant chose the host under `tenancy: strict`. The proxy may reach the intranet, so the host must be listed. */
  readonly outside?: boolean | undefined;
  /** The caller writes HTTP/1.1 to the socket. The company's proxy can forward such requests without a tunnel. */
  readonly isHttp1?: boolean;
}

export function usesEnvProxy(env = process.env): boolean {
  const configured = env['EASEGRESS_USE_ENV_PROXY'];
  return configured === undefined ? env['NODE_USE_ENV_PROXY'] === '1' : configured === 'true';
}

/** The URL of the proxy, with its password. Empty for a direct call. */
export function httpProxyFor(to: Destination, env = process.env): string {
  return usesEnvProxy(env) && isPermitted(to, env) ? offeredProxy(to, env) : '';
}

/** What to append to the error of a failed direct call. Empty unless the variables have a proxy that was not used. */
export function httpProxyAdvice(to: Destination, env = process.env): string {
  if (offeredProxy(to, env) === '') return '';
  const start = `; to use ${proxyVariable(to)},`;
  if (!usesEnvProxy(env)) return `${start} set \`--use-env-proxy\` or NODE_USE_ENV_PROXY=1`;
  return isPermitted(to, env)
    ? ''
    : `${start} add the host to \`--env-proxy-tenant-hosts\` (chart: \`httpProxy.tenantHosts\`)`;
}

/**
 * False for a name that leads to a Service or to loopback. A name that does not resolve here is left to the proxy. The
 * proxy picks the address itself, so this rejects unless the connect policy `allows` all addresses.
 */
export async function isBehindProxy(host: string, allows: (address: string) => boolean): Promise<boolean> {
  const resolved = await nameCache.tryResolve(host);
  if (resolved === null) return true;
  const addresses = resolved.addresses.map(({ address }) => address);
  if (isClusterName(resolved.fullName) || addresses.some(isLoopbackHost)) return false;
  if (![...addresses, ...(resolved.withoutRoute ?? [])].every(allows)) throw new ForbiddenAddress(host);
  return true;
}

function isPermitted(to: Destination, env: NodeJS.ProcessEnv): boolean {
  return to.outside !== true || isInHostList(to, env['EASEGRESS_ENV_PROXY_TENANT_HOSTS'] ?? '');
}

function offeredProxy(to: Destination, env: NodeJS.ProcessEnv): string {
  const proxy = proxyInVariables(to, env);
  return proxy === '' || isClusterName(to.host) ? '' : proxy;
}

/** The kubelet puts `svc.` with the cluster's domain into the search list. A name without a dot only has a meaning there. */
function isClusterName(host: string): boolean {
  const name = host.toLowerCase().replace(/\.$/, '');
  if (isIP(name) !== 0) return false;
  const services = nameService().config.search.filter((domain) => domain.startsWith('svc.'));
  return !name.includes('.') || ['svc', 'cluster.local', ...services].some((domain) => name.endsWith(`.${domain}`));
}
