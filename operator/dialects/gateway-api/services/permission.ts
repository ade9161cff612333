// Decides whether a Gateway may have the Service that it requests. Pure. A Service can intercept any address in the
// cluster (CVE-2020-8554), and its annotations configure load balancers and DNS, so the administrator lists what
// tenants may set. A Service is never written with a refused part left out, because that part may be what keeps it
// private.

import { CidrSet, ipVersion } from '#proxy/common/primitives/net/ip.ts';
import type { Fault, WantedService } from '../compile/facts.ts';
import type { ServiceOptions } from './options.ts';

export type ServiceFault = Fault<'NoResources' | 'AddressNotUsable'>;

export function noResources(message: string): ServiceFault {
  return { reason: 'NoResources', message };
}

export function notUsable(message: string): ServiceFault {
  return { reason: 'AddressNotUsable', message: `spec.addresses: ${message}` };
}

/** `isTaken`: whether another Gateway has that address. */
export function refusalOf(
  wanted: WantedService,
  options: ServiceOptions,
  isTaken: (address: string) => boolean,
): ServiceFault | null {
  const fleet = Object.hasOwn(options.fleets, wanted.fleet) ? options.fleets[wanted.fleet] : undefined;
  if (fleet === undefined) {
    const value = wanted.fleet === 'default' ? 'gatewayAPI.separate.enabled' : 'gatewayAPI.fleets';
    return noResources(
      `spec.gatewayClassName: this release creates no Services for the class's fleet "${wanted.fleet}"; use another class, or ask the administrator to set ${value}`,
    );
  }
  for (const field of ['labels', 'annotations'] as const) {
    const key = Object.keys(wanted[field]).find((each) => !isListed(each, options.infrastructureKeys));
    if (key === undefined) continue;
    return noResources(
      `spec.infrastructure.${field}: the key "${key}" is not allowed; ask the administrator to add it to gatewayAPI.infrastructureKeys`,
    );
  }
  for (const address of wanted.addresses) {
    if (ipVersion(address) === 0) return notUsable(`"${address}" is not an IP address; write one such as 192.0.2.10`);
    if (!new CidrSet(options.addresses).has(address)) {
      return notUsable(
        `${address} is not allowed; use another address, or ask the administrator to add it to gatewayAPI.addresses`,
      );
    }
    if (isTaken(address)) return notUsable(`${address} belongs to another Gateway; use another address`);
  }
  if (fleet.type !== 'LoadBalancer' || wanted.addresses.length <= 1) return null;
  return notUsable(`a load balancer takes one address, found ${wanted.addresses.join(', ')}; keep one of them`);
}

function isListed(key: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) => (pattern.endsWith('*') ? key.startsWith(pattern.slice(0, -1)) : key === pattern));
}
