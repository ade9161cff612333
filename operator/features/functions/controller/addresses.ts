// The addresses of a function: those that clients use, for its status, and the one that the operator uses, for cron
// triggers. Pure.

import { type Address, bracketed } from '#proxy/common/primitives/net/address.ts';
import { routeHosts, routePath } from '../resources/route.ts';
import type { FunctionSpec } from '../resources/spec.ts';

export interface Gateway {
  /** Name or address under which the operator reaches the proxies; `` if it does not know one. */
  readonly host: string;
  readonly http: number;
  readonly https: number;
  /** The TLS port as clients see it. */
  readonly publicHttps: number;
  /** For `visibility: cluster`. */
  readonly private: Address | null;
}

export interface Located {
  readonly namespace: string;
  readonly name: string;
  readonly spec: FunctionSpec;
}

export interface CallTarget {
  readonly tls: boolean;
  readonly address: string;
  readonly port: number;
  readonly host: string;
  readonly path: string;
}

/** `published`: the gateway's public addresses, which stand in for a route without hosts. */
export function urlsOf(located: Located, gateway: Gateway, published: readonly string[]): string[] {
  const { tls, visibility } = located.spec.route;
  const inside = visibility === 'cluster' ? gateway.private : undefined;
  if (inside === null) return [];
  const [scheme, usual] = tls === undefined ? ['http', 80] : ['https', 443];
  const port = inside?.port ?? (tls === undefined ? gateway.http : gateway.publicHttps);
  const anyHost =
    inside === undefined ? (published.length > 0 ? published : [gateway.host || 'localhost']) : [inside.host];
  return routeHosts(located)
    .flatMap(({ host }) => (host === '*' ? anyHost : [host]))
    .map(bracketed)
    .map((host) => `${scheme}://${host}${port === usual ? '' : `:${port}`}${routePath(located)}`);
}

/** Null if the operator cannot reach the route. `label` stands in for a wildcard, and for any host. */
export function callTargetOf(located: Located, gateway: Gateway, label: string): CallTarget | null {
  const { route } = located.spec;
  const tls = route.tls !== undefined;
  const outside = { host: gateway.host, port: tls ? gateway.https : gateway.http };
  const entrance = route.visibility === 'cluster' ? gateway.private : outside;
  if (entrance === null || entrance.host === '') return null;
  const hosts = routeHosts(located).map(({ host }) => host);
  const pattern = hosts.find((host) => !host.startsWith('*')) ?? hosts[0] ?? '*';
  const host = pattern.replace('*', label);
  return { tls, address: entrance.host, port: entrance.port, host, path: routePath(located) };
}
