// Decodes the packets of a client, or throws a `Violation`.
//
// `mqtt-packet` parses CONNECT, SUBSCRIBE and UNSUBSCRIBE. It accepts ill-formed UTF-8, surplus bytes and misplaced
// properties, so a cursor checks the layout first. PUBLISH and its acknowledgements are the data path, and the cursor
// reads them alone.

import { type Packet, parser } from 'mqtt-packet';

import { fixedLimits } from '../broker-settings.ts';
import type { Client, Publication } from '../broker-types.ts';
import type { Subscription } from '../store/store.ts';
import { isTopicName } from '#proxy/common/primitives/mqtt-topics.ts';
import { code, header, Violation } from './codes.ts';
import { Cursor } from './cursor.ts';
import type { Inbox } from './inbox.ts';
import { type Properties, readProperties } from './properties.ts';

export type Version = Client['version'];

export interface Connect {
  readonly clientId: string;
  readonly username: string | undefined;
  readonly password: Buffer | undefined;
  readonly cleanStart: boolean;
  readonly keepAliveSeconds: number;
  /** Another broker announces itself with the high bit of the version, as mosquitto's bridges do. */
  readonly bridge: boolean;
  readonly properties: Properties;
  readonly will: (Publication & { readonly properties: Properties | undefined }) | undefined;
}

export interface Publish extends Publication {
  /** Empty if the packet has only a topic alias. */
  topic: string;
  readonly packetId: number;
  readonly properties: Properties | undefined;
}

const bodyOf = (packet: Inbox): Cursor => new Cursor(packet.bytes, packet.bodyStart, packet.end);

/** Read before the rest of CONNECT, because the version decides how errors in the rest are reported. */
export function decodeVersion(packet: Inbox): Version {
  const body = bodyOf(packet);
  const name = body.text();
  if (name !== 'MQTT' && name !== 'MQIsdp') throw new Violation(code.malformed, 'The protocol is not MQTT.');
  const level = body.byte() & 0x7f;
  if (name === 'MQTT' && (level === 4 || level === 5)) return level;
  if (name === 'MQIsdp' && level === 3) return level;
  throw new Violation(code.unsupportedVersion, `Protocol level ${level} is not supported.`);
}

/** Sets the flags that later versions require. MQTT 3.1 sets DUP on any repeat and reserves no other flag. */
export function ignoreFlags(packet: Inbox): void {
  const type = packet.header & 0xf0;
  if (type === header.publish) return;
  packet.header = [header.pubrel, header.subscribe, header.unsubscribe].find((each) => (each & 0xf0) === type) ?? type;
  packet.bytes[packet.start] = packet.header;
}

export function decodeConnect(packet: Inbox, version: Version): Connect {
  const body = bodyOf(packet);
  body.text();
  const bridge = body.byte() > 0x7f;
  const flags = body.byte();
  body.skip(2);
  const properties = (version === 5 ? readProperties(body, 'connect') : undefined) ?? {};
  body.text();
  let willProperties: Properties | undefined;
  if (flags & 0x04) {
    if ((flags & 0x18) === 0x18) throw new Violation(code.malformed, 'The QoS of the will must be 0, 1 or 2.');
    if (version === 5) willProperties = readProperties(body, 'will');
    checkTopic(body.text());
    checkResponseTopic(willProperties);
    body.binary();
  }
  if (flags & 0x80) body.text();
  if (flags & 0x40) body.binary();
  body.finish();
  if (properties.authenticationData && properties.authenticationMethod === undefined) {
    throw new Violation(code.protocolError, 'Authentication data needs an authentication method.');
  }
  const { clientId, username, password, clean, keepalive, will } = parse(packet, 'connect', version);
  return {
    clientId,
    username,
    password,
    cleanStart: clean === true,
    keepAliveSeconds: keepalive ?? 0,
    bridge,
    properties,
    will: will && {
      topic: will.topic,
      payload: typeof will.payload === 'string' ? Buffer.from(will.payload) : will.payload,
      qos: will.qos ?? 0,
      retain: will.retain === true,
      properties: willProperties,
    },
  };
}

export function decodePublish(packet: Inbox, version: Version): Publish {
  const qos = (packet.header >> 1) & 3;
  if (qos !== 0 && qos !== 1 && qos !== 2) throw new Violation(code.malformed, 'The QoS must be 0, 1 or 2.');
  if (qos === 0 && packet.header & 0x08) throw new Violation(code.malformed, 'DUP must not be set with QoS 0.');
  const body = bodyOf(packet);
  const topic = body.text();
  const packetId = qos === 0 ? 0 : body.packetId();
  const properties = version === 5 ? readProperties(body, 'publish') : undefined;
  if (topic !== '') checkTopic(topic);
  else if (properties?.topicAlias === undefined) throw new Violation(code.protocolError, 'The topic is empty.');
  checkResponseTopic(properties);
  if (properties?.subscriptionIdentifier !== undefined) {
    throw new Violation(code.protocolError, 'A client must not publish with a subscription identifier.');
  }
  const payload = packet.bytes.subarray(body.at, body.end);
  return { topic, payload, qos, retain: (packet.header & 1) === 1, packetId, properties };
}

/** PUBACK, PUBREC, PUBREL or PUBCOMP. */
export function decodeAcknowledgement(packet: Inbox, version: Version): { packetId: number; failed: boolean } {
  const body = bodyOf(packet);
  const packetId = body.packetId();
  const reason = version === 5 && !body.done ? body.byte() : code.success;
  if (version === 5 && !body.done) readProperties(body, 'acknowledgement');
  body.finish();
  return { packetId, failed: reason >= code.unspecified };
}

export function decodeSubscribe(
  packet: Inbox,
  version: Version,
  bridge: boolean,
): { packetId: number; subscriptions: Subscription[] } {
  const { packetId, properties } = checkFilterList(packet, version);
  const subscriptions = parse(packet, 'subscribe', version).subscriptions.map(
    ({ topic, qos, nl, rap, rh }): Subscription => ({
      filter: topic,
      qos,
      noLocal: nl ?? bridge,
      retainAsPublished: rap ?? bridge,
      retainHandling: rh === 1 || rh === 2 ? rh : 0,
      identifier: properties?.subscriptionIdentifier,
    }),
  );
  if (version === 5 && subscriptions.some(({ filter, noLocal }) => noLocal && filter.startsWith('$share/'))) {
    throw new Violation(code.protocolError, 'A shared subscription must not set No Local.');
  }
  return { packetId, subscriptions };
}

export function decodeUnsubscribe(packet: Inbox, version: Version): { packetId: number; filters: string[] } {
  const { packetId } = checkFilterList(packet, version);
  return { packetId, filters: parse(packet, 'unsubscribe', version).unsubscriptions };
}

export function decodeDisconnect(
  packet: Inbox,
  version: Version,
): { publishWill: boolean; expirySeconds: number | undefined } {
  const body = bodyOf(packet);
  const reason = version === 5 && !body.done ? body.byte() : code.success;
  const properties = version === 5 && !body.done ? readProperties(body, 'disconnect') : undefined;
  body.finish();
  return { publishWill: reason !== code.success, expirySeconds: properties?.sessionExpiryInterval };
}

function checkFilterList(packet: Inbox, version: Version): { packetId: number; properties: Properties | undefined } {
  const subscribes = packet.header === header.subscribe;
  const body = bodyOf(packet);
  const packetId = body.packetId();
  const properties = version === 5 ? readProperties(body, subscribes ? 'subscribe' : 'unsubscribe') : undefined;
  if (body.done) throw new Violation(code.protocolError, 'The packet has no topic filter.');
  for (let count = 1; body.at < body.end; count++) {
    if (count > fixedLimits.filtersInPacket) {
      throw new Violation(code.quotaExceeded, `The packet has more than ${fixedLimits.filtersInPacket} topic filters.`);
    }
    body.text();
    if (subscribes) body.byte();
  }
  return { packetId, properties };
}

function checkTopic(topic: string): void {
  if (!isTopicName(topic)) throw new Violation(code.invalidTopic, 'The topic is empty, too deep or has a wildcard.');
}

function checkResponseTopic(properties: Properties | undefined): void {
  if (properties?.responseTopic !== undefined && !isTopicName(properties.responseTopic)) {
    throw new Violation(code.protocolError, 'The response topic is empty, too deep or has a wildcard.');
  }
}

/** A parser lives for one packet, so that an idle connection holds none. */
function parse<Name extends Packet['cmd']>(
  packet: Inbox,
  name: Name,
  version: Version,
): Extract<Packet, { cmd: Name }> {
  const isWanted = (each: Packet): each is Extract<Packet, { cmd: Name }> => each.cmd === name;
  const packets: Packet[] = [];
  let problem = 'The packet is incomplete';
  parser({ protocolVersion: version })
    .on('packet', (each) => packets.push(each))
    .on('error', (error) => (problem = error.message))
    .parse(packet.bytes.subarray(packet.start, packet.end));
  const parsed = packets.find(isWanted);
  if (!parsed) throw new Violation(code.malformed, `${problem}.`);
  return parsed;
}
