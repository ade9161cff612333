// The properties of MQTT 5 (2.2.2). `mqtt-packet` accepts any property in any packet, misses some duplicates and loses
// the order of user properties, which a broker must keep [MQTT-3.3.2-18]. So they are read and written here.

import { fixedLimits } from '../broker-settings.ts';
import type { PublicationProperties } from '../broker-types.ts';
import { code, Violation } from './codes.ts';
import { Cursor } from './cursor.ts';

export interface Properties {
  payloadFormatIndicator?: boolean;
  messageExpiryInterval?: number;
  contentType?: string;
  responseTopic?: string;
  correlationData?: Buffer;
  userProperties?: [string, string][];
  subscriptionIdentifier?: number;
  sessionExpiryInterval?: number;
  authenticationMethod?: string;
  authenticationData?: Buffer;
  requestProblemInformation?: boolean;
  willDelayInterval?: number;
  receiveMaximum?: number;
  topicAlias?: number;
  maximumPacketSize?: number;
}

const id = {
  payloadFormatIndicator: 0x01,
  messageExpiryInterval: 0x02,
  contentType: 0x03,
  responseTopic: 0x08,
  correlationData: 0x09,
  subscriptionIdentifier: 0x0b,
  sessionExpiryInterval: 0x11,
  authenticationMethod: 0x15,
  authenticationData: 0x16,
  requestProblemInformation: 0x17,
  willDelayInterval: 0x18,
  requestResponseInformation: 0x19,
  reasonString: 0x1f,
  receiveMaximum: 0x21,
  topicAliasMaximum: 0x22,
  topicAlias: 0x23,
  userProperty: 0x26,
  maximumPacketSize: 0x27,
} as const;

const ofMessage = [
  id.payloadFormatIndicator,
  id.messageExpiryInterval,
  id.contentType,
  id.responseTopic,
  id.correlationData,
];

/** What a client may send in each place, besides user properties. */
const allowed = {
  connect: [
    id.sessionExpiryInterval,
    id.authenticationMethod,
    id.authenticationData,
    id.requestProblemInformation,
    id.requestResponseInformation,
    id.receiveMaximum,
    id.topicAliasMaximum,
    id.maximumPacketSize,
  ],
  will: [...ofMessage, id.willDelayInterval],
  publish: [...ofMessage, id.topicAlias, id.subscriptionIdentifier],
  acknowledgement: [id.reasonString],
  subscribe: [id.subscriptionIdentifier],
  unsubscribe: [],
  disconnect: [id.sessionExpiryInterval, id.reasonString],
} satisfies Record<string, number[]>;

/** Returns `undefined` for an empty list. */
export function readProperties(packet: Cursor, place: keyof typeof allowed): Properties | undefined {
  const length = packet.varint();
  if (length === 0) return undefined;
  const cursor = new Cursor(packet.bytes, packet.skip(length), packet.at);
  const known: readonly number[] = allowed[place];
  const properties: Properties = {};
  let seen = 0;
  while (!cursor.done) {
    const property = cursor.byte();
    if (property === id.userProperty) {
      if ((properties.userProperties ??= []).push([cursor.text(), cursor.text()]) > fixedLimits.userProperties) {
        throw new Violation(
          code.quotaExceeded,
          `The packet has more than ${fixedLimits.userProperties} user properties.`,
        );
      }
      continue;
    }
    const index = known.indexOf(property);
    if (index < 0) throw new Violation(code.malformed, `Property ${property} is not allowed in this packet.`);
    if (seen & (1 << index)) throw new Violation(code.protocolError, `Property ${property} appears twice.`);
    seen |= 1 << index;
    readValue(cursor, property, properties);
  }
  return properties;
}

function readValue(cursor: Cursor, property: number, into: Properties): unknown {
  switch (property) {
    case id.payloadFormatIndicator:
      return (into.payloadFormatIndicator = flag(cursor.byte(), property));
    case id.messageExpiryInterval:
      return (into.messageExpiryInterval = cursor.uint32());
    case id.contentType:
      return (into.contentType = cursor.text());
    case id.responseTopic:
      return (into.responseTopic = cursor.text());
    case id.correlationData:
      // A copy, so that a stored message does not keep the whole chunk alive.
      return (into.correlationData = Buffer.copyBytesFrom(cursor.binary()));
    case id.subscriptionIdentifier:
      return (into.subscriptionIdentifier = positive(cursor.varint(), property));
    case id.sessionExpiryInterval:
      return (into.sessionExpiryInterval = cursor.uint32());
    case id.authenticationMethod:
      return (into.authenticationMethod = cursor.text());
    case id.authenticationData:
      return (into.authenticationData = cursor.binary());
    case id.requestProblemInformation:
      return (into.requestProblemInformation = flag(cursor.byte(), property));
    case id.willDelayInterval:
      return (into.willDelayInterval = cursor.uint32());
    case id.receiveMaximum:
      return (into.receiveMaximum = positive(cursor.uint16(), property));
    case id.topicAlias:
      return (into.topicAlias = cursor.uint16());
    case id.maximumPacketSize:
      return (into.maximumPacketSize = positive(cursor.uint32(), property));
    // The broker has no use for the remaining values, so it only checks them.
    case id.requestResponseInformation:
      return flag(cursor.byte(), property);
    case id.topicAliasMaximum:
      return cursor.uint16();
    default:
      return cursor.text();
  }
}

function flag(value: number, property: number): boolean {
  if (value > 1) throw new Violation(code.protocolError, `Property ${property} must be 0 or 1.`);
  return value === 1;
}

function positive(value: number, property: number): number {
  if (value === 0) throw new Violation(code.protocolError, `Property ${property} must not be 0.`);
  return value;
}

/** The properties that are the same for all subscribers of a message. Expiry and subscription identifiers differ. */
export function encodeSharedProperties(properties: PublicationProperties): Buffer {
  const { payloadFormatIndicator, contentType, responseTopic, correlationData, userProperties = [] } = properties;
  const parts: Buffer[] = [];
  if (payloadFormatIndicator !== undefined)
    parts.push(Buffer.of(id.payloadFormatIndicator, Number(payloadFormatIndicator)));
  if (contentType !== undefined) parts.push(Buffer.of(id.contentType), withLength(contentType));
  if (responseTopic !== undefined) parts.push(Buffer.of(id.responseTopic), withLength(responseTopic));
  if (correlationData !== undefined) parts.push(Buffer.of(id.correlationData), withLength(correlationData));
  for (const [name, value] of userProperties)
    parts.push(Buffer.of(id.userProperty), withLength(name), withLength(value));
  return Buffer.concat(parts);
}

function withLength(value: string | Buffer): Buffer {
  const length = Buffer.byteLength(value);
  const bytes = Buffer.allocUnsafe(2 + length);
  bytes.writeUInt16BE(length);
  if (typeof value === 'string') bytes.write(value, 2);
  else bytes.set(value, 2);
  return bytes;
}

export { id as propertyId };
