// How the company's HTTP proxy applies to the servers of pools. The proxy resolves the name of such a server, so the name
// takes the place of the server's addresses in pools, health checks and logs.

import { isIP } from 'node:net';
import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { httpProxyAdvice, httpProxyFor } from '#proxy/common/process/egress/route.ts';

type Server = UpstreamContent['servers'][number];

export function usesHttpProxy(server: Server): boolean {
  return server.useEnvProxy === true && httpProxyFor(server) !== '';
}

export function needsLookup(server: Server): boolean {
  return isIP(server.host) === 0 && !usesHttpProxy(server);
}

/**
 * A hint to append to the error of a failed direct connection, if the HTTP proxy was not used. In a pool without
 * `useEnvProxy`, an IP address usually belongs to a Pod, and gets no hint.
 */
export function adviceFor(server: Server | undefined): string {
  if (server?.useEnvProxy === true) return httpProxyAdvice(server);
  if (server === undefined || isIP(server.host) !== 0 || (httpProxyFor(server) || httpProxyAdvice(server)) === '')
    return '';
  return '; to use the HTTP proxy, set `useEnvProxy` in the pool, and `--use-env-proxy`';
}
