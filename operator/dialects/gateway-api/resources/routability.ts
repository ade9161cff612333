// `routability` of a Gateway's addresses says who can reach an address (GEP-5093, Gateway API 1.7).

export interface AddressRequest {
  readonly value: string;
  readonly routability?: string | undefined;
}

/** The conformance suite requests this value and expects it in the status. It guarantees nothing. */
export const sentinelRoutability = 'testing.x-k8s.io/sentinel';

/** `External` comes from a draft of the specification. */
const unrestricted: ReadonlySet<string> = new Set(['', 'External', sentinelRoutability]);

/** Whether the request asks for the cluster IP of the Gateway's Service. */
export function wantsClusterIp({ routability }: AddressRequest): boolean {
  return routability === 'Cluster';
}

/** Whether the address that the Gateway's class normally provides satisfies the request. */
export function acceptsDefault({ routability = '' }: AddressRequest): boolean {
  return unrestricted.has(routability);
}

/** Whether all addresses are cluster-internal, so that the Gateway must not be reachable from outside the cluster. */
export function isClusterOnly(addresses: readonly AddressRequest[]): boolean {
  return addresses.length > 0 && addresses.every(wantsClusterIp);
}
