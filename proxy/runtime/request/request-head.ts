// Prepares the request head for the pipeline: applies the changes of the route and adds forwarding headers. The header list
// of the exchange is modified in place, because nothing else reads it afterwards.

import type { Exchange, Scheme } from '#proxy/protocols/exchange/exchange.ts';
import type { Edge } from '#proxy/pipeline/edge.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { applyRoute } from '#proxy/router/apply.ts';
import { clientElement, readForwarded } from '#proxy/router/clients/forwarded-elements.ts';
import { writeForwarded } from '#proxy/router/clients/forwarded.ts';
import { removeMeshCaller, writeMeshCaller } from '#proxy/router/clients/mesh-caller.ts';
import type { RouteMatch } from '#proxy/router/route-match.ts';
import type { PortState } from './listener-runtime.ts';

/** The peers whose forwarding headers a port believes. */
type PortTrust = Pick<PortState, 'trustedPeers' | 'addressTrust'>;

/** Facts about the request that are not in its head. */
export interface RequestIdentity {
  readonly realIp: string;
  readonly requestId: string;
  readonly route: {
    /** A request that a filter has handed over keeps the body that it had on its former route. */
    readonly rerouting: { readonly formerRequest: PipelineRequest | null } | null;
    readonly edge: Edge | null;
  };
}

/** Builds the request for the pipeline, with the route's changes. Null if the rewritten path would leave its prefix. */
export function prepareRequest<T>(
  exchange: Exchange,
  match: RouteMatch<T>,
  identity: RequestIdentity,
  port: PortTrust,
): PipelineRequest | null {
  // Forwarding headers come first, so that variables of the route see the corrected values and headers that the route sets
  // are not overwritten.
  const request = forwardedRequest(exchange, identity, port);
  return applyRoute(match, request, identity.realIp, exchange) ? request : null;
}

/** The request with forwarding headers, but without the changes of a route. */
export function forwardedRequest(
  exchange: Exchange,
  { realIp, requestId, route: { rerouting, edge } }: RequestIdentity,
  port: PortTrust,
): PipelineRequest {
  const { head, peer, tunnel } = exchange;
  const { authority: host, headers } = head;
  const scheme = schemeOf(exchange, port);
  const request: PipelineRequest = {
    method: head.method,
    target: head.target,
    authority: host,
    scheme,
    headers,
    version: exchange.version,
    body: (rerouting?.formerRequest ?? exchange).body,
    tunnel,
    droppedForwarding: null,
  };
  removeMeshCaller(headers);
  if (head.isForApplication === true) writeMeshCaller(headers, peer);
  // Intercepting sidecars add no forwarding headers: an application that counts its proxies does not expect them.
  if (head.destination === undefined)
    request.droppedForwarding = writeForwarded(
      headers,
      { peer: peer.address, realIp, scheme, host, requestId },
      port.trustedPeers,
    );
  else if (requestId !== '' && !headers.has('x-request-id')) headers.set('X-Request-Id', requestId);
  edge?.editHeaders?.(headers);
  return request;
}

/**
 * The client's protocol, from a peer that the port believes or from the connection. Must be called before the headers
 * are changed.
 */
export function schemeOf({ head, peer }: Exchange, { trustedPeers, addressTrust }: PortTrust): Scheme {
  const { headers, scheme: received } = head;
  if (trustedPeers.size > 0 && trustedPeers.has(peer.address))
    return parseScheme(headers.get('x-forwarded-proto') ?? forwardedProto(headers, trustedPeers)) ?? received;
  if (addressTrust?.believesProtocol !== true || !addressTrust.peers.has(peer.address)) return received;
  // If the peer appends to the header instead of replacing it, the earlier entries come from the client.
  const sent = headers.joined('x-forwarded-proto');
  return parseScheme(sent.slice(sent.lastIndexOf(',') + 1).trim()) ?? received;
}

function parseScheme(text: string): Scheme | null {
  const lower = text.toLowerCase();
  return lower === 'http' || lower === 'https' ? lower : null;
}

function forwardedProto(headers: HeaderList, trusted: CidrSet): string {
  if (!headers.has('forwarded')) return '';
  const elements = readForwarded(headers.getAll('forwarded').join(','));
  return clientElement(elements ?? [], trusted)?.proto ?? '';
}
