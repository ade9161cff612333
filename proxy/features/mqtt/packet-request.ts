// Presents an MQTT packet as an HTTP request, so that HTTP filters work on it. The topic is in a header and not in the
// path, where a level such as `..` would let a device choose which resource is requested from a server.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { Context } from '#proxy/pipeline/context.ts';
import { escapedForHeader, type Packet, packetSlot } from '#proxy/pipeline/packet.ts';
import { type RoutedConfiguration, SharedState } from '#proxy/pipeline/shared-state.ts';
import type { Client, CloseReason, Publication } from './broker-types.ts';
import { tokenOf } from './wire/token.ts';

export interface PacketFacts {
  readonly type: Packet['type'];
  readonly password?: Buffer | undefined;
  readonly isNamedByClaim?: boolean | undefined;
  readonly topic?: string | undefined;
  readonly qos?: Packet['qos'] | undefined;
  readonly message?: Publication;
  readonly isWill?: boolean;
  readonly shareGroup?: string | undefined;
  readonly reason?: CloseReason;
}

export function packetContext(client: Client, facts: PacketFacts, pipeline: RoutedConfiguration): Context {
  const { clientId, username = '', peer } = client;
  const { type, password, topic = '', qos = 0, message, isNamedByClaim = false } = facts;
  const request = {
    method: 'POST',
    target: `/mqtt/${type.toLowerCase()}`,
    authority: 'mqtt',
    scheme: peer.transport === 'tls' || peer.transport === 'wss' ? ('https' as const) : ('http' as const),
    headers: headersOf(client, facts),
    body: message === undefined || message.payload.length === 0 ? null : new BufferBody(message.payload),
    tunnel: null,
  };
  const { address, port } = peer;
  const origin = { peer: { address, port, localAddress: '', localPort: 0 }, startedAt: performance.now(), inform };
  const ctx = new Context(request, new SharedState(pipeline, origin, address, request));
  ctx.set(packetSlot, { type, clientId, username, password, topic, qos, isNamedByClaim, isBanned: false });
  const userProperties = Object.fromEntries(message?.properties?.userProperties ?? []);
  const retain = message?.retain ?? false;
  const commonName = peer.certificate?.commonName ?? '';
  // Templates represent integers as bigint.
  ctx.data['mqtt'] = { type, clientId, username, commonName, topic, qos: BigInt(qos), retain, userProperties };
  return ctx;
}

function inform(): void {}

function headersOf({ clientId, username, peer }: Client, facts: PacketFacts): HeaderList {
  const headers = new HeaderList();
  const add = (name: string, value: string | undefined): void => {
    if (value !== undefined) headers.append(name, escapedForHeader(value));
  };
  add('X-MQTT-Client-Id', clientId);
  add('X-MQTT-Username', username);
  add('X-MQTT-Common-Name', peer.certificate?.commonName);
  add('X-MQTT-Topic', facts.topic);
  add('X-MQTT-QoS', facts.qos?.toString());
  add('X-MQTT-Share-Group', facts.shareGroup);
  add('X-MQTT-Reason', facts.reason);
  add('X-Forwarded-For', peer.address);
  const credentials = facts.type === 'Connect' ? authorization(username, facts.password) : undefined;
  if (credentials !== undefined) headers.append('Authorization', credentials);
  if (facts.message === undefined) return headers;
  const { contentType = '', responseTopic, correlationData } = facts.message.properties ?? {};
  if (facts.message.retain) add('X-MQTT-Retain', 'true');
  if (facts.isWill === true) add('X-MQTT-Will', 'true');
  add('X-MQTT-Response-Topic', responseTopic);
  add('X-MQTT-Correlation-Data', correlationData?.toString('base64'));
  headers.append('Content-Type', /^[!-~][ -~]{0,254}$/.test(contentType) ? contentType : 'application/octet-stream');
  return headers;
}

function authorization(username: string | undefined, password: Buffer = Buffer.alloc(0)): string | undefined {
  const token = tokenOf(password);
  if (token !== undefined) return `Bearer ${token}`;
  // With a colon in the name, a filter would verify a different user from the one that later packets carry (RFC 7617
  // 2).
  if (username === undefined || username.includes(':')) return undefined;
  return `Basic ${Buffer.concat([Buffer.from(`${username}:`), password]).toString('base64')}`;
}
