// The settings that say which peers of a port may state the client's address. HTTPServers and fleet ports both have them.

import { type Finding, invalidField } from '../validation/finding.ts';
import type { HttpServerFields } from './http-server.ts';

export const peerLists = ['trustedPeers', 'proxyProtocolFrom', 'optionalProxyProtocolFrom', 'realIpFrom'] as const;
export const peerSettings = [...peerLists, 'trustedHops', 'trustForwardedProto'] as const;
export type PeerSetting = (typeof peerSettings)[number];

/** The settings that refine `realIpFrom` only apply to the list of the same port, not to that of the proxy. */
export function peerFindings(fields: Pick<HttpServerFields, PeerSetting>): Finding[] {
  const { realIpFrom, trustedHops = 0, trustForwardedProto = false } = fields;
  if (realIpFrom !== undefined) return [];
  const withoutPeers = (field: PeerSetting, subject: string): Finding =>
    invalidField(
      ['spec', field],
      `\`${field}\` is ${String(fields[field])}, but no peer may state ${subject}; list your load balancers in \`realIpFrom\``,
    );
  return [
    ...(trustedHops > 0 ? [withoutPeers('trustedHops', 'hops')] : []),
    ...(trustForwardedProto ? [withoutPeers('trustForwardedProto', 'the protocol')] : []),
  ];
}
