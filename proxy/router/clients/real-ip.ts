// Determines the client address. Easegress accepts X-Forwarded-For and X-Real-Ip from any peer. We accept them only
// from trusted networks, of which there are none by default, so clients cannot spoof their address.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { nearestElement, readForwarded } from './forwarded-elements.ts';
import { CidrSet, unmapped } from '#proxy/common/primitives/net/ip.ts';
import { parseForwardedAddress } from './forwarded-address.ts';

/**
 * The nearest untrusted address. For a trusted peer, the sources are X-Forwarded-For, Forwarded, X-Real-Ip and the peer
 * itself, in that order. X-Forwarded-For comes first because a proxy that sets it may pass on a forged Forwarded. Lists
 * are read from the right, skipping trusted networks, because the client controls their left end. (Easegress takes the
 * first public address from the left.) The result is a valid address if `peer` is.
 */
export function realIp(head: { readonly headers: HeaderList }, peer: string, trusted: CidrSet): string {
  if (trusted.size === 0 || !trusted.has(peer)) return peer;
  const { headers } = head;
  if (headers.has('x-forwarded-for')) return nearestUntrusted(headers.joined('x-forwarded-for'), peer, trusted);
  if (headers.has('forwarded')) {
    const elements = readForwarded(headers.getAll('forwarded').join(','));
    return (elements === null ? null : nearestElement(elements, trusted))?.address ?? peer;
  }
  const sent = parseForwardedAddress(headers.get('x-real-ip')?.trim() ?? '');
  return sent === '' ? peer : unmapped(sent);
}

/** Peers that may state the client's address in X-Forwarded-For, and at most the client's protocol besides. */
export interface AddressTrust {
  readonly peers: CidrSet;
  /** The client's position in X-Forwarded-For, from the right. With 0, the client is the nearest address outside `peers`. */
  readonly hops: number;
  /** The peers' X-Forwarded-Proto is believed too. */
  readonly believesProtocol: boolean;
}

/** Returns null if no peer is listed. */
export function addressTrustOf({
  realIpFrom = [],
  trustedHops = 0,
  trustForwardedProto = false,
}: {
  readonly realIpFrom?: readonly string[] | undefined;
  readonly trustedHops?: number | undefined;
  readonly trustForwardedProto?: boolean | undefined;
}): AddressTrust | null {
  if (realIpFrom.length === 0) return null;
  return { peers: new CidrSet(realIpFrom), hops: trustedHops, believesProtocol: trustForwardedProto };
}

/** The client's address according to one of `peers`. As in Envoy, a request with too few hops gets the address of its peer. */
export function statedAddress(headers: HeaderList, peer: string, { peers, hops }: AddressTrust): string {
  const list = headers.joined('x-forwarded-for');
  if (hops === 0) return nearestUntrusted(list, peer, peers);
  return unmapped(parseForwardedAddress(list.split(',').at(-hops)?.trim() ?? '')) || peer;
}

function nearestUntrusted(list: string, peer: string, trusted: CidrSet): string {
  let nearest = peer;
  let to = list.length;
  while (to >= 0) {
    const from = to === 0 ? -1 : list.lastIndexOf(',', to - 1);
    const address = parseForwardedAddress(list.slice(from + 1, to).trim());
    // Entries to the left of an invalid address cannot be trusted.
    if (address === '') return nearest;
    nearest = unmapped(address);
    if (!trusted.has(nearest)) return nearest;
    to = from;
  }
  return nearest;
}
