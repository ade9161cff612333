// The servers that the endpoints of a Service stand for.

import type { EndpointsContent, UpstreamContent } from '#proxy/contract/units.ts';

type Server = UpstreamContent['servers'][number];

/** Ready addresses; terminating ones only when nothing else can serve. */
export function endpointServers(
  endpoints: EndpointsContent | null,
  others: boolean,
  forced?: Server['scheme'],
): Server[] {
  if (endpoints === null) return [];
  const { addresses, scheme, protocol } = endpoints;
  let usable = addresses.filter((address) => address.ready && !address.terminating);
  if (usable.length === 0 && !others) usable = addresses.filter((address) => address.terminating);
  return usable.map(({ ip, port, outside }) => ({
    scheme: forced ?? scheme,
    protocol,
    host: ip,
    port,
    ...(outside === undefined ? {} : { outside }),
    path: '',
    weight: 1,
    keepHost: false,
    tags: [],
  }));
}

/** Whether the targets of a pool, if it has any, are all terminating. */
export function onlyTerminating({ servers }: UpstreamContent, endpoints: EndpointsContent | null): boolean {
  return servers.length === 0 && endpoints?.addresses.some(({ ready, terminating }) => ready && !terminating) !== true;
}
