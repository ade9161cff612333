// The settings that say which peers of a port may state the client's address. HTTPServers and fleet ports both have them.

import { type Finding, invalidField } from '../validation/finding.ts';
import type { HttpServerFields } from './http-server.ts';

export const peerLists = ['trustedPeers', 'proxyProtocolFrom', 'optionalProxyProtocolFrom', 'realIpFrom'] as const;
export const peerSettings = [...peerLists, 'trustedHops'] as const;
export type PeerSetting = (typeof peerSettings)[number];

export function peerFindings({ trustedHops = 0, realIpFrom }: Pick<HttpServerFields, PeerSetting>): Finding[] {
  if (trustedHops === 0 || realIpFrom !== undefined) return [];
  const message = `\`trustedHops\` is ${trustedHops}, but no peer may state hops; list your load balancers in \`realIpFrom\``;
  return [invalidField(['spec', 'trustedHops'], message)];
}
