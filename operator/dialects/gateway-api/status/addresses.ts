// Matches the addresses that a Gateway has with those that it requests, and reports the routability of each (GEP-5093).

import { sameAddress } from '#proxy/common/primitives/net/ip.ts';
import type { Condition } from '#operator/control/status/conditions.ts';
import { acceptsDefault, type AddressRequest, sentinelRoutability, wantsClusterIp } from '../resources/routability.ts';
import type { GatewayAddress } from './body.ts';
import { unless } from './describe.ts';

export interface AvailableAddresses {
  /** The addresses that the Gateway's class normally provides. */
  readonly defaults: readonly GatewayAddress[];
  /** The cluster IPs of the Gateway's own Service. */
  readonly clusterIps: readonly string[];
}

interface Assignment {
  readonly addresses: readonly GatewayAddress[];
  /** The condition AddressesAssigned. */
  readonly condition: Condition;
}

/** Without `requests`, the Gateway gets all default addresses. Otherwise each request gets one address of its own. */
export function assignAddresses(
  requests: readonly AddressRequest[] | undefined,
  available: AvailableAddresses,
  generation: number,
): Assignment {
  const defaults = available.defaults.map((address) => ({
    ...address,
    routability: available.clusterIps.includes(address.value) ? 'Cluster' : '',
  }));
  const internal = available.clusterIps.map((value) => ({ type: 'IPAddress', value, routability: 'Cluster' }) as const);
  const addresses: GatewayAddress[] = requests === undefined ? defaults : [];
  const unsatisfied: number[] = [];
  // The requests that accept the fewest addresses choose first.
  const choosiness = (request: AddressRequest): number =>
    2 * Number(request.value !== '') + Number(wantsClusterIp(request));
  for (const [index, request] of [...(requests ?? []).entries()].toSorted(
    ([, a], [, b]) => choosiness(b) - choosiness(a),
  )) {
    const candidates = wantsClusterIp(request) ? internal : acceptsDefault(request) ? defaults : [];
    const found = candidates.find(
      ({ value }) =>
        (request.value === '' || sameAddress(value, request.value)) && !addresses.some((used) => used.value === value),
    );
    if (found === undefined) unsatisfied.push(index);
    else
      addresses.push(
        request.routability === sentinelRoutability ? { ...found, routability: sentinelRoutability } : found,
      );
  }
  const fields = unsatisfied.toSorted((a, b) => a - b).map((index) => `spec.addresses[${index}]`);
  const fault = {
    reason: addresses.length === 0 ? 'NotAssigned' : 'PartiallyAssigned',
    message: `No address is assigned to ${fields.join(', ') || 'the Gateway'}.`,
  };
  const isComplete = addresses.length > 0 && unsatisfied.length === 0;
  return { addresses, condition: unless(isComplete ? undefined : fault, 'AddressesAssigned', generation) };
}
