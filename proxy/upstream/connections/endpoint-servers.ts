// Converts the endpoints of a Service or a registry to servers.

import type { EndpointsContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';

type Server = UpstreamContent['servers'][number];

/** `host` is its address, or the name that a registry lists for it. */
type EndpointServer = Server & { readonly ip: string; readonly meshId?: string };

/** The servers in the spec. In a pool with a registry, they are only used while no address is ready. */
export function configuredServers(
  { servers }: Pick<UpstreamContent, 'servers'>,
  endpoints: EndpointsContent | null,
): readonly Server[] {
  return endpoints?.discovery !== undefined && endpoints.addresses.some(isReady) ? [] : servers;
}

function isReady({ ready, terminating }: EndpointsContent['addresses'][number]): boolean {
  return ready && !terminating;
}

/** Where a proxy runs; `` = unknown. */
export interface Locality {
  readonly nodeName?: string | undefined;
  readonly zone?: string | undefined;
}

/**
 * Applies `trafficDistribution` as kube-proxy does: the ready addresses on this node, or else in this zone, or else all.
 * The others count as terminating, so they get no new requests and finish those that they have.
 */
export function preferNear(endpoints: EndpointsContent, { nodeName = '', zone = '' }: Locality): EndpointsContent {
  const { addresses } = endpoints;
  for (const [field, own] of [
    ['node', nodeName],
    ['zone', zone],
  ] as const) {
    if (own === '' || !addresses.some((each) => each[field] === own && isReady(each))) continue;
    const near = addresses.map((each) =>
      each[field] === own || !isReady(each) ? each : { ...each, terminating: true },
    );
    return { ...endpoints, addresses: near };
  }
  return endpoints;
}

/** Ready addresses; terminating ones only when nothing else can serve. */
export function endpointServers(
  endpoints: EndpointsContent | null,
  others: boolean,
  forced?: Server['scheme'],
): EndpointServer[] {
  if (endpoints === null) return [];
  const { addresses, scheme, protocol } = endpoints;
  let usable = addresses.filter(isReady);
  if (usable.length === 0 && !others) usable = addresses.filter((address) => address.terminating);
  if (endpoints.discovery !== undefined) {
    // A Pod may also have registered itself, even in several registries. Its first entry wins.
    const seen = new Set<string>();
    usable = usable.filter(({ ip, port }) => seen.size < seen.add(`${ip} ${port}`).size);
  }
  return usable.map(({ ip, port, meshId, outside, from, secure, host = ip, weight = 1 }) => ({
    scheme: forced ?? (from === undefined ? scheme : secure === true ? 'https' : 'http'),
    protocol: from === undefined ? protocol : undefined,
    host,
    ip,
    port,
    ...(outside === undefined ? {} : { outside }),
    ...(meshId === undefined ? {} : { meshId }),
    path: '',
    weight,
    keepHost: false,
    tags: [],
  }));
}

/** Whether the targets of a pool, if it has any, are all terminating. */
export function onlyTerminating({ servers }: UpstreamContent, endpoints: EndpointsContent | null): boolean {
  return servers.length === 0 && endpoints?.addresses.some(isReady) !== true;
}
