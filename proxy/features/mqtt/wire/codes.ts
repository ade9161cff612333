// Protocol constants. Section numbers in this folder refer to MQTT 5.0.

/** The first byte of each packet that a client may send, with its required flags (2.1.3). The flags of PUBLISH vary. */
export const header = {
  connect: 0x10,
  publish: 0x30,
  puback: 0x40,
  pubrec: 0x50,
  pubrel: 0x62,
  pubcomp: 0x70,
  subscribe: 0x82,
  unsubscribe: 0xa2,
  pingreq: 0xc0,
  disconnect: 0xe0,
  auth: 0xf0,
} as const;

/** Reason codes (2.4). From 0x80 on they report a failure. */
export const code = {
  success: 0x00,
  noMatchingSubscribers: 0x10,
  noSubscriptionExisted: 0x11,
  unspecified: 0x80,
  malformed: 0x81,
  protocolError: 0x82,
  implementationSpecific: 0x83,
  unsupportedVersion: 0x84,
  invalidClientId: 0x85,
  badCredentials: 0x86,
  notAuthorized: 0x87,
  serverUnavailable: 0x88,
  serverBusy: 0x89,
  banned: 0x8a,
  shuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  takenOver: 0x8e,
  invalidFilter: 0x8f,
  invalidTopic: 0x90,
  packetIdNotFound: 0x92,
  receiveMaximumExceeded: 0x93,
  invalidTopicAlias: 0x94,
  packetTooLarge: 0x95,
  quotaExceeded: 0x97,
  administrative: 0x98,
  invalidPayloadFormat: 0x99,
  connectionRateExceeded: 0x9f,
} as const;

/** A client violated the protocol. Its connection ends with this reason code. */
export class Violation extends Error {
  readonly code: number;

  constructor(reasonCode: number, message: string) {
    super(message);
    this.code = reasonCode;
  }
}
