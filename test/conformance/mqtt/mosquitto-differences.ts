// Cases that mosquitto 2.0.11 does not pass, as parts of their names. Only `mqtt-reference` leaves them out. The
// gateway must pass all of them.

/** It closes the connection without the DISCONNECT that MQTT 5 recommends. */
const closesSilently = [
  '5 §1.5.5 a length of five bytes',
  '5 §1.5.7 a user property that is not UTF-8',
  '5 §2.1.2 CONNACK from a client',
  '5 §2.1.3 reserved flags in DISCONNECT',
  '5 §2.1.3 reserved flags in PUBREL',
  '5 §2.1.4 PUBACK of one byte',
  '5 §3.1 a second CONNECT',
  '5 §3.1.2.10 a silent client',
  '5 §3.1.4 a second client with the same id',
  '5 §3.3.2.3.9 a repeated Content Type',
  '5 §4.12 AUTH without',
];

/** It accepts the forbidden packet. */
const accepts = [
  'SUBACK from a client',
  'reserved flags in PINGREQ',
  'reserved flags in PUBACK',
  'PINGREQ with content',
  'PUBLISH with QoS 0 and DUP',
  'PUBACK with a reason code',
  'a Response Topic with a wildcard',
  'PUBLISH with a Subscription Identifier',
  'No Local on a shared subscription',
  'the filter "$share/',
];

const usesAnotherReasonCode = ['Topic Alias 0', 'Subscription Identifier 0', "exceeding the broker's Receive Maximum"];

const deliversDifferently = [
  // It sends retained messages to shared subscriptions.
  'each group of a shared subscription',
  // The skipped message keeps its share of the quota.
  "a message above the client's Maximum Packet Size",
  // One acknowledgement releases two messages.
  "the client's Receive Maximum holds messages back",
];

export const mosquittoDifferences = [...closesSilently, ...accepts, ...usesAnotherReasonCode, ...deliversDifferently];
