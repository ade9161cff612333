// Malformed packets and protocol errors. The broker must close the connection, and tell an MQTT 5 client why.

import { rule, type Rule, type Trial } from './rule.ts';
import { bytes, type Version } from './wire.ts';

const malformed = [0x81];
const protocolError = [0x82];
/** The specification forbids these packets without naming the kind of error. */
const either = [0x81, 0x82];
const badTopic = [...either, 0x90];
const badAlias = [0x82, 0x94];

type Row = readonly [section: string, title: string, codes: readonly number[], packet: (none: Buffer) => Buffer];
type ConnectRow = readonly [section: string, title: string, packet: (trial: Trial) => Buffer];

const raw = (hex: string): Buffer => Buffer.from(hex, 'hex');

const inBoth: readonly Row[] = [
  ['2.1.2', 'packet type 0', either, () => bytes(0x00)],
  ['2.1.2', 'CONNACK from a client', either, (none) => bytes(0x20, 0, 0, none)],
  ['2.1.2', 'SUBACK from a client', either, (none) => bytes(0x90, 0, 1, none, 0)],
  ['2.1.3', 'reserved flags in SUBSCRIBE', malformed, (none) => bytes(0x80, 0, 1, none, 'a', 0)],
  ['2.1.3', 'reserved flags in UNSUBSCRIBE', malformed, (none) => bytes(0xa0, 0, 1, none, 'a')],
  ['2.1.3', 'reserved flags in PUBREL', malformed, () => bytes(0x60, 0, 1)],
  ['2.1.3', 'reserved flags in PUBACK', malformed, () => bytes(0x41, 0, 1)],
  ['2.1.3', 'reserved flags in PINGREQ', malformed, () => bytes(0xc1)],
  ['2.1.3', 'reserved flags in DISCONNECT', malformed, () => bytes(0xe1)],
  ['1.5.5', 'a length of five bytes', malformed, () => raw('30ffffffff7f')],
  ['2.1.4', 'PINGREQ with content', malformed, () => bytes(0xc0, 0)],
  ['2.1.4', 'PUBACK of one byte', malformed, () => bytes(0x40, 1)],
  ['2.1.4', 'a topic longer than its packet', malformed, () => bytes(0x30, 0, 9, 0x61)],
  ['2.1.4', 'SUBSCRIBE that ends before its options', malformed, (none) => bytes(0x82, 0, 1, none, 'a')],
  ['2.2.1', 'PUBLISH with packet id 0', either, (none) => bytes(0x32, 'a', 0, 0, none)],
  ['2.2.1', 'SUBSCRIBE with packet id 0', either, (none) => bytes(0x82, 0, 0, none, 'a', 0)],
  ['1.5.4', 'a topic that is not UTF-8', malformed, (none) => bytes(0x30, raw('0002c328'), none)],
  ['1.5.4', 'a topic with a surrogate', malformed, (none) => bytes(0x30, raw('0003eda080'), none)],
  ['1.5.4', 'a topic with U+0000', malformed, (none) => bytes(0x30, 'a\0b', none)],
  ['1.5.4', 'a filter that is not UTF-8', malformed, (none) => bytes(0x82, 0, 1, none, raw('0001ff'), 0)],
  ['3.3.1.2', 'PUBLISH with QoS 3', malformed, (none) => bytes(0x36, 'a', 0, 1, none)],
  ['3.3.1.1', 'PUBLISH with QoS 0 and DUP', either, (none) => bytes(0x38, 'a', none)],
  ['3.3.2.1', 'PUBLISH to a topic with +', badTopic, (none) => bytes(0x30, 'a/+', none)],
  ['3.3.2.1', 'PUBLISH to a topic with #', badTopic, (none) => bytes(0x30, 'a/#', none)],
  ['3.3.2.1', 'PUBLISH to an empty topic', badTopic, (none) => bytes(0x30, '', none)],
  ['3.8.3', 'SUBSCRIBE without a filter', either, (none) => bytes(0x82, 0, 1, none)],
  ['3.8.3.1', 'SUBSCRIBE with QoS 3', either, (none) => bytes(0x82, 0, 1, none, 'a', 3)],
  ['3.8.3.1', 'reserved subscription options', malformed, (none) => bytes(0x82, 0, 1, none, 'a', 0x40)],
  ['3.10.3', 'UNSUBSCRIBE without a filter', either, (none) => bytes(0xa2, 0, 1, none)],
];

const in311: readonly Row[] = [
  ['2.2.1', 'packet type 15', [], () => bytes(0xf0)],
  ['3.4.1', 'PUBACK with a reason code', [], () => bytes(0x40, 0, 1, 0)],
  ['3.8.3.1', 'subscription options of MQTT 5', [], () => bytes(0x82, 0, 1, 'a', 0x04)],
];

const in5: readonly Row[] = [
  ['2.2.2.1', 'properties longer than their packet', malformed, () => bytes(0x30, 'a', 9, 1, 1)],
  ['2.2.2.2', 'an unknown property', malformed, () => bytes(0x30, 'a', 2, 0x7f, 0)],
  ['2.2.2.2', 'a property of another packet type', either, () => bytes(0x30, 'a', 3, 0x21, 0, 1)],
  ['3.3.2.3.9', 'a repeated Content Type', protocolError, () => bytes(0x30, 'a', 8, 3, 'x', 3, 'y')],
  ['1.5.7', 'a user property that is not UTF-8', malformed, () => bytes(0x30, 'a', 7, 0x26, 'k', raw('0001ff'))],
  ['3.3.2.3.4', 'Topic Alias 0', badAlias, () => bytes(0x30, 'a', 3, 0x23, 0, 0)],
  ['3.3.2.3.4', 'a Topic Alias above the maximum', [0x94], () => bytes(0x30, 'a', 3, 0x23, 0xff, 0xff)],
  ['3.3.4', 'a Topic Alias that was never set', badAlias, () => bytes(0x30, '', 3, 0x23, 0, 1)],
  ['3.3.2.3.5', 'a Response Topic with a wildcard', badTopic, () => bytes(0x30, 'a', 4, 8, '#')],
  ['3.3.4', 'PUBLISH with a Subscription Identifier', either, () => bytes(0x30, 'a', 2, 0x0b, 1)],
  ['3.8.2.1.2', 'Subscription Identifier 0', protocolError, () => bytes(0x82, 0, 1, 2, 0x0b, 0, 'a', 0)],
  ['3.8.3.1', 'Retain Handling 3', either, () => bytes(0x82, 0, 1, 0, 'a', 0x30)],
  ['3.8.3.1', 'No Local on a shared subscription', protocolError, () => bytes(0x82, 0, 1, 0, '$share/g/a', 4)],
  ['3.14.2.2.2', 'a session expiry only in DISCONNECT', protocolError, () => bytes(0xe0, 0, 5, 0x11, 0, 0, 0, 9)],
  ['4.12', 'AUTH without an authentication method', protocolError, () => bytes(0xf0, 0x19, 0)],
];

/** `rest` follows the client id. */
function connect(trial: Trial, flags: number, ...rest: readonly (string | number | Buffer)[]): Buffer {
  return bytes(0x10, 'MQTT', trial.version, flags, 0, 0, trial.noProperties, trial.name, ...rest);
}

const firstInBoth: readonly ConnectRow[] = [
  ['3.1', 'PINGREQ before CONNECT', () => bytes(0xc0)],
  ['3.1', 'an HTTP request', () => Buffer.from(`GET / HTTP/1.1\r\nHost: ${'a'.repeat(80)}\r\n\r\n`)],
  ['2.1.3', 'reserved flags in CONNECT', (t) => Buffer.concat([raw('11'), connect(t, 2).subarray(1)])],
  ['3.1.2.1', 'another protocol name', (t) => bytes(0x10, 'MQTX', t.version, 2, 0, 0, t.noProperties, t.name)],
  ['3.1.2.3', 'the reserved connect flag', (t) => connect(t, 0x03)],
  ['3.1.2.6', 'a Will QoS without a will', (t) => connect(t, 0x0a)],
  ['3.1.2.6', 'Will QoS 3', (t) => connect(t, 0x1e, t.noProperties, 'a', 'b')],
  ['3.1.2.7', 'Will Retain without a will', (t) => connect(t, 0x22)],
  ['3.1.2.8', 'a user name that is announced but missing', (t) => connect(t, 0x82)],
  ['3.1.2.8', 'a user name that is not announced', (t) => connect(t, 0x02, 'user')],
  ['3.1.3.1', 'a client id with U+0000', (t) => bytes(0x10, 'MQTT', t.version, 2, 0, 0, t.noProperties, 'a\0')],
  ['3.1.3.3', 'a Will Topic with a wildcard', (t) => connect(t, 0x06, t.noProperties, 'a/#', 'b')],
];

const firstIn311: readonly ConnectRow[] = [['3.1.2.9', 'a password without a user name', (t) => connect(t, 0x42, 'p')]];

const firstIn5: readonly ConnectRow[] = [
  ['3.1.2.11.3', 'Receive Maximum 0', (t) => bytes(0x10, 'MQTT', 5, 2, 0, 0, 3, 0x21, 0, 0, t.name)],
  ['3.1.2.11.4', 'Maximum Packet Size 0', (t) => bytes(0x10, 'MQTT', 5, 2, 0, 0, 5, 0x27, 0, 0, 0, 0, t.name)],
];

function afterConnect([section, title, codes, packet]: Row): Rule {
  return rule(section, `${title} ends the connection`, async (t) => {
    const client = await t.connect();
    client.send(packet(t.noProperties));
    await client.expectEnd(...codes);
  });
}

function asFirstPacket([section, title, packet]: ConnectRow): Rule {
  return rule(section, `${title} is refused`, async (t) => {
    const client = t.open();
    client.send(packet(t));
    await client.expectRefusal();
  });
}

function badFilter(filter: string): Rule {
  return rule('4.7.1', `the filter "${filter}" is refused`, async (t) => {
    const client = await t.connect();
    client.send(bytes(0x82, 0, 1, t.noProperties, filter, 0));
    const answer = await client.next('a refusal');
    if (answer.cmd === 'suback' && Number(answer.granted[0]) >= 0x80) return;
    if (answer.cmd !== (t.version === 5 ? 'disconnect' : 'close')) throw new Error(`got ${JSON.stringify(answer)}`);
  });
}

const only = (version: Version, rules: readonly Rule[]): Rule[] => rules.map((each) => ({ ...each, only: version }));

export const badPackets: readonly Rule[] = [
  ...inBoth.map(afterConnect),
  ...firstInBoth.map(asFirstPacket),
  ...['', 'a/#/b', 'a#', 'a/+b'].map(badFilter),
  ...only(4, [...in311.map(afterConnect), ...firstIn311.map(asFirstPacket)]),
  ...only(5, [
    ...in5.map(afterConnect),
    ...firstIn5.map(asFirstPacket),
    ...['$share//a', '$share/+/a', '$share/g'].map(badFilter),
  ]),
  rule('3.1', 'a second CONNECT ends the connection', async (t) => {
    const client = await t.connect();
    client.send(t.connectPacket());
    await client.expectEnd(...protocolError);
  }),
];
