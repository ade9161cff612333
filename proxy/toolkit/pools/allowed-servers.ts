// The servers that a forward proxy may connect to: `api.test`, `*.api.test:8443`, `10.0.0.0/8`, `[::1]:80`, `*:*`.

import { isIP } from 'node:net';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { compileGlob } from '#proxy/toolkit/fields/glob.ts';

export type Allowed = (host: string, port: number) => boolean;

const usualPorts: readonly number[] = [80, 443];

/** Null if an entry is invalid. `host` is in lower case and without brackets. */
export function compileAllowed(entries: readonly string[]): Allowed | null {
  const tests = entries.map(testOf);
  return tests.includes(null) ? null : (host, port) => tests.some((test) => test?.(host, port) === true);
}

function testOf(entry: string): Allowed | null {
  const network = networkOf(entry);
  if (network !== null) return (host, port) => isIP(host) !== 0 && network.has(host) && usualPorts.includes(port);
  const [, bracketed, plain = '', written] = /^(?:\[([^\]]+)\]|([^:/\s[\]@]+))(?::(\d{1,5}|\*))?$/.exec(entry) ?? [];
  const name = (bracketed ?? plain).toLowerCase().replace(/\.$/, '');
  const glob = name === '' || (bracketed !== undefined && isIP(name) !== 6) ? null : compileGlob(name);
  const ports = written === undefined ? usualPorts : written === '*' ? null : [Number(written)];
  if (glob === null || ports?.some((port) => port < 1 || port > 65_535)) return null;
  return (host, port) => (ports?.includes(port) ?? true) && glob(host.replace(/\.$/, ''));
}

function networkOf(entry: string): CidrSet | null {
  if (!entry.includes('/') && isIP(entry) !== 6) return null;
  try {
    return new CidrSet([entry]);
  } catch {
    return null; // It may be a name.
  }
}
