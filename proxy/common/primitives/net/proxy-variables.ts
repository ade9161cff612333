// Reads HTTPS_PROXY, HTTP_PROXY and NO_PROXY by the rules of Go's programs, such as kubectl.

import { isIP } from 'node:net';
import { type Address, unbracketed } from './address.ts';
import { areNetworks, CidrSet, unmapped } from './ip.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface HttpServerAddress extends Address {
  readonly scheme: 'http' | 'https';
}

export function serverOfUrl({ protocol, hostname, port }: URL): HttpServerAddress {
  const scheme = protocol === 'https:' ? 'https' : 'http';
  return { scheme, host: unbracketed(hostname), port: Number(port || (scheme === 'https' ? 443 : 80)) };
}

/** The URL of the proxy, which is not checked and may contain a password. Empty if the server is reached directly. */
export function proxyInVariables(server: HttpServerAddress, env: Environment): string {
  const proxy = proxyUrlIn(env, proxyVariable(server));
  return proxy === '' || isLoopbackHost(server.host) || isInHostList(server, eitherCase(env, 'NO_PROXY')) ? '' : proxy;
}

export function proxyVariable({ scheme }: HttpServerAddress): string {
  return scheme === 'https' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
}

export function proxyUrlIn(env: Environment, variable: string): string {
  const value = eitherCase(env, variable);
  return value === '' || value.includes('://') ? value : `http://${value}`;
}

function eitherCase(env: Environment, name: string): string {
  return (env[name] || env[name.toLowerCase()] || '').trim();
}

/** Includes the unspecified addresses, which also lead to the machine that connects. */
export function isLoopbackHost(host: string): boolean {
  return isIP(host) === 0 ? /(?:^|\.)localhost\.?$/i.test(host) : /^(?:127\.|0\.0\.0\.0$|::1?$)/.test(unmapped(host));
}

/**
 * Entries can be `*`, an address, a network, or a domain with its subdomains. With `.` or `*.` in front, only the
 * subdomains match. Each entry may have a port.
 */
export function isInHostList(server: Address, list: string): boolean {
  const host = server.host.toLowerCase().replace(/\.$/, '');
  return list
    .toLowerCase()
    .split(/[\s,]+/)
    .some((entry) => {
      if (entry === '*') return true;
      // An IPv6 address without brackets has no port.
      const [, name = entry, port = server.port] = /^(\[.+\]|[^:]+)(?::(\d+))?$/.exec(entry) ?? [];
      const bare = unbracketed(name).replace(/^\*(?=\.)|\.$/g, '');
      if (bare === '' || Number(port) !== server.port) return false;
      if (isIP(host) !== 0) return areNetworks([bare]) && new CidrSet([bare]).has(unmapped(host));
      return bare.startsWith('.') ? host.endsWith(bare) : host === bare || host.endsWith(`.${bare}`);
    });
}
