// Detects requests for a host that their TLS connection was not opened for. They are refused with 421.

import type { Exchange, PeerTls } from '#proxy/protocols/exchange/exchange.ts';
import { hostOf } from '#proxy/router/hosts/host.ts';
import type { ListenerRuntime } from './listener-runtime.ts';

/**
 * RFC 9110 15.5.20: the connection was opened for a host with another certificate, or for another listener of a Gateway.
 * This does not apply if the client sent no SNI. Trusted peers are proxies, which reuse connections for all hosts, and
 * would forward the 421 to clients that cannot react to it.
 */
export function misdirected({ certificateOf, hosts, port }: ListenerRuntime, { head, peer }: Exchange): boolean {
  const servername = peer.tls?.servername ?? '';
  if (servername === '' || certificateOf === undefined) return false;
  const host = hostOf(head.authority);
  if (host === null || host === '' || host === servername) return false;
  const differs = certificateOf(host) !== certificateOf(servername) || hosts.isForOtherListener(servername, host);
  return differs && !port.trustedPeers.has(peer.address);
}

/**
 * A handshake is only valid for hosts with the same client certificate settings, even for trusted peers. A client
 * without SNI would gain nothing from a new connection, so it continues as a client without a certificate.
 */
export function hasOtherClientPolicy(tls: PeerTls | undefined, policy: string | undefined): boolean {
  return tls !== undefined && tls.clientPolicy !== policy && (tls.servername !== '' || tls.certificate !== null);
}
