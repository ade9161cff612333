// An MQTT packet as filters see it. It comes from the broker, so neither an HTTP client nor a header can forge it.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { RequestContext } from './filter.ts';
import { requestSlot } from './slot.ts';

export interface Packet {
  readonly type: 'Connect' | 'Publish' | 'Subscribe' | 'Unsubscribe' | 'Disconnect';
  readonly clientId: string;
  /** Empty if the client has sent none. Only renameUser() changes it. */
  username: string;
  /** For Connect: the broker has taken `username` from a claim of the token in the password. */
  readonly isNamedByClaim?: boolean;
  /** Only for Connect. */
  readonly password: Buffer | undefined;
  /** The topic of a message, the filter of a subscription without `$share/group/`, or for Connect the will's topic. */
  readonly topic: string;
  readonly qos: 0 | 1 | 2;
  /** Set by a filter to refuse the packet and close the connection, whatever the rest of the flow does. */
  isBanned: boolean;
}

/** The packet that the request stands for; null for HTTP. */
export const packetSlot = requestSlot<Packet | null>(null);

/** For filters that only work on packets. An HTTP request fails with 500, so that it never passes unchecked. */
export function packetOf(ctx: RequestContext): Packet {
  const packet = ctx.get(packetSlot);
  if (packet === null)
    throw new Error('it only works on MQTT packets; use its pipeline in the `rules` of an MQTTProxy');
  return packet;
}

/** Sets a connecting client's username to its account name, for the rest of this flow and for its connection. */
export function renameUser(ctx: RequestContext, headers: HeaderList, username: string): void {
  const packet = ctx.get(packetSlot);
  if (packet?.type !== 'Connect') return;
  packet.username = username;
  ctx.data['mqtt'] = Object.assign({}, ctx.data['mqtt'], { username });
  headers.set('X-MQTT-Username', escapedForHeader(username));
}

/** MQTT allows strings that would break a header, or that HTTP would trim. */
export function escapedForHeader(text: string): string {
  return text.replace(/[^!-$&-~]+/g, (part) => encodeURIComponent(part.toWellFormed()));
}
