// Rules for topics, subscriptions, delivery, retained messages and flow control.

import { deepStrictEqual, ok } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ISubscription, QoS } from 'mqtt-packet';
import { rule, rule5, type Rule, type Trial } from './rule.ts';
import { bytes, type Wire } from './wire.ts';

/** A sender, and a receiver that is subscribed to the rule's topic. */
async function pair(t: Trial, qos: QoS = 1, options: Partial<ISubscription> = {}): Promise<[Wire, Wire]> {
  const [sender, receiver] = [await t.connect(), await t.connect()];
  await receiver.subscribe(t.name, qos, options);
  return [sender, receiver];
}

/** `~` stands for the rule's own topic. */
const matches: readonly (readonly [filter: string, matching: readonly string[], others: readonly string[]])[] = [
  ['~/a/#', ['~/a', '~/a/', '~/a/b/c'], ['~', '~/ab']],
  ['~/+', ['~/a', '~/'], ['~', '~/a/b']],
  ['~/+/c/#', ['~//c', '~/b/c/d'], ['~/c', '~/a/b/c']],
  ['+/~', ['/~', 'a/~'], ['$a/~']],
  ['$a/~/#', ['$a/~/b'], ['a/~/b']],
  ['~/Grüße 温度', ['~/Grüße 温度'], ['~/grüße 温度', '~/Grüße 温度/']],
  ['\uFEFF~', ['\uFEFF~'], ['~']],
  ['~/__proto__/+', ['~/__proto__/constructor'], ['~/constructor/a']],
  ['~/a.*%', ['~/a.*%'], ['~/abc%']],
];

const topics = matches.map(([filter, matching, others]) =>
  rule('4.7', `${filter} matches ${matching.join(', ')} but not ${others.join(', ')}`, async (t) => {
    const [sender, receiver] = [await t.connect(), await t.connect()];
    const own = (topic: string): string => topic.replace('~', t.name);
    await receiver.subscribe(own(filter));
    for (const topic of [...others, ...matching]) await sender.publish(own(topic), topic, { retain: true });
    for (const topic of matching) await receiver.receive(topic, { topic: own(topic) });
    await receiver.expectNothing();
    // Brokers use different code to match retained messages than to match subscriptions.
    await sender.subscribe(own(filter));
    const retained: string[] = [];
    while (retained.length < matching.length) retained.push((await sender.expect('publish')).payload.toString());
    deepStrictEqual(retained.toSorted(), matching.toSorted());
    await sender.expectNothing();
  }),
);

const delivery: readonly Rule[] = [
  rule('3.8.4', 'each subscriber gets a message at the lower of the two QoS levels', async (t) => {
    const sender = await t.connect();
    const receivers = [await t.connect(), await t.connect(), await t.connect()];
    for (const qos of [0, 1, 2] as const) await receivers[qos]?.subscribe(t.name, qos);
    for (const qos of [0, 1, 2] as const) {
      await sender.publish(t.name, 'a', { qos });
      for (const [granted, receiver] of receivers.entries())
        await receiver.receive('a', { qos: Math.min(qos, granted) });
    }
  }),
  rule('4.6', '300 messages that are sent at once keep their order', async (t) => {
    const [sender, receiver] = await pair(t);
    for (let n = 0; n < 300; n++) await sender.publish(t.name, String(n), { qos: 0 });
    for (let n = 0; n < 300; n++) await receiver.receive(String(n));
  }),
  rule('4.6', 'PUBACKs keep the order of their messages', async (t) => {
    const sender = await t.connect();
    const ids = [9, 3, 255, 1, 7];
    sender.send(Buffer.concat(ids.map((id) => bytes(0x32, t.name, 0, id, t.noProperties))));
    for (const messageId of ids) await sender.expect('puback', { messageId });
  }),
  rule('3.3.3', 'payloads arrive unchanged: empty, binary, and at each boundary of the length field', async (t) => {
    const [sender, receiver] = await pair(t);
    const overhead = t.name.length + 4 + t.noProperties.length;
    for (const length of [overhead, 127, 128, 16_383, 16_384, 200_000]) {
      const payload = Buffer.from(Uint8Array.from({ length: length - overhead }, (_, index) => index * 7));
      await sender.publish(t.name, payload);
      ok(
        payload.equals(Buffer.from((await receiver.expect('publish')).payload)),
        `a packet of ${length} bytes differs`,
      );
    }
  }),
  rule('4.3.3', 'a QoS 2 packet id is a duplicate until PUBREL, and a new message after it', async (t) => {
    const [sender, receiver] = await pair(t, 0);
    for (const payload of ['a', 'b']) {
      for (const dup of [false, true]) {
        sender.send({ cmd: 'publish', topic: t.name, payload, qos: 2, messageId: 5, dup, retain: false });
        await sender.expect('pubrec', { messageId: 5 });
      }
      sender.send({ cmd: 'pubrel', messageId: 5 });
      await sender.expect('pubcomp', { messageId: 5 });
      await receiver.receive(payload);
    }
    await receiver.expectNothing();
  }),
  rule('4.3.3', 'PUBREL with an unknown id gets PUBCOMP', async (t) => {
    const client = await t.connect();
    client.send({ cmd: 'pubrel', messageId: 77 });
    await client.expect('pubcomp', { messageId: 77 });
  }),
  rule('3.3.1.1', 'DUP is not passed on', async (t) => {
    const [sender, receiver] = await pair(t);
    sender.send({ cmd: 'publish', topic: t.name, payload: 'a', qos: 1, messageId: 1, dup: true, retain: false });
    await receiver.receive('a', { dup: false });
  }),
  rule5('3.3.2.3', 'properties are passed on, and a 3.1.1 subscriber gets the message without them', async (t) => {
    const [sender, receiver] = await pair(t);
    const older = await t.connect({ protocolVersion: 4 });
    await older.subscribe(t.name, 1);
    const correlationData = Buffer.from([0, 255]);
    const properties = { payloadFormatIndicator: true, contentType: 'a/b', responseTopic: 'reply', correlationData };
    await sender.publish(t.name, 'a', { properties });
    await receiver.receive('a', { properties });
    await older.receive('a');
  }),
  rule5('3.3.2.3.7', 'user properties keep their order, including repeated names and empty values', async (t) => {
    const [sender, receiver] = await pair(t, 0);
    const pairs = bytes(0, 0x26, 'b', '', 0x26, '2', 'x', 0x26, 'b', 'y', 0x26, '__proto__', 'z', 0x26, '1', 'x');
    sender.send(bytes(0x30, t.name, pairs.subarray(1)));
    await receiver.expect('publish');
    ok(receiver.lastBytes.includes(pairs.subarray(2)), `they arrived as ${receiver.lastBytes.toString('hex')}`);
  }),
  rule5('3.3.2.3.4', 'a Topic Alias stands for its latest topic and is not passed on', async (t) => {
    const [sender, receiver] = await pair(t);
    const properties = { topicAlias: 1 };
    await sender.publish(`${t.name}/other`, 'a', { properties });
    await sender.publish(t.name, 'b', { properties });
    await sender.publish('', 'c', { properties });
    await receiver.receive('b');
    ok(!(await receiver.receive('c', { topic: t.name })).properties?.topicAlias, 'the alias was passed on');
  }),
  rule5('4.9', "the client's Receive Maximum holds messages back", async (t) => {
    const [sender, receiver] = [await t.connect(), await t.connect({ properties: { receiveMaximum: 2 } })];
    await receiver.subscribe(t.name, 1);
    for (const payload of ['a', 'b', 'c', 'd']) await sender.publish(t.name, payload);
    const { messageId = 0 } = await receiver.expect('publish', { payload: 'a' });
    await receiver.expect('publish', { payload: 'b' });
    await receiver.expectNothing();
    receiver.send({ cmd: 'puback', messageId });
    await receiver.expect('publish', { payload: 'c' });
    await receiver.expectNothing();
  }),
  rule5('4.9', 'PUBREC with an error ends the flow and frees its quota', async (t) => {
    const [sender, receiver] = [await t.connect(), await t.connect({ properties: { receiveMaximum: 1 } })];
    await receiver.subscribe(t.name, 2);
    for (const payload of ['a', 'b']) await sender.publish(t.name, payload, { qos: 2 });
    const { messageId = 0 } = await receiver.expect('publish', { payload: 'a' });
    receiver.send({ cmd: 'pubrec', messageId, reasonCode: 0x80 });
    await receiver.receive('b');
  }),
  rule5('3.3.4', "exceeding the broker's Receive Maximum gets 0x93", async (t) => {
    const client = t.open();
    client.send(t.connectPacket());
    const maximum = (await client.expect('connack')).properties?.receiveMaximum;
    ok(maximum, 'CONNACK has no Receive Maximum');
    for (let id = 1; id <= maximum + 1; id++) {
      client.send(bytes(0x34, t.name, id >> 8, id & 0xff, 0));
      if (id <= maximum) await client.expect('pubrec');
    }
    await client.expectEnd(0x93);
  }),
  rule5('3.1.2.11.4', "a message above the client's Maximum Packet Size is skipped", async (t) => {
    const properties = { maximumPacketSize: 100, receiveMaximum: 1 };
    const [sender, receiver] = [await t.connect(), await t.connect({ properties })];
    await receiver.subscribe(t.name, 1);
    await sender.publish(t.name, 'a'.repeat(100));
    await sender.publish(t.name, 'b');
    await receiver.receive('b');
  }),
  rule('3.2.2.3.6', "a packet above the broker's maximum ends the connection before its content arrives", async (t) => {
    const client = await t.connect();
    client.send(Buffer.from('30ffffff7f', 'hex'));
    await client.expectEnd(0x95);
  }),
];

const subscriptions: readonly Rule[] = [
  rule('3.9.3', 'SUBACK answers each filter in order', async (t) => {
    const client = await t.connect();
    const filters = ([2, 0, 1] as const).map((qos) => ({ topic: `${t.name}/${qos}`, qos }));
    client.send({ cmd: 'subscribe', messageId: 65_535, subscriptions: filters });
    await client.expect('suback', { messageId: 65_535, granted: [2, 0, 1] });
  }),
  rule('3.8.4', 'the same filter replaces its subscription', async (t) => {
    const [sender, receiver] = await pair(t, 2);
    await receiver.subscribe(t.name, 0);
    await sender.publish(t.name, 'a');
    await receiver.receive('a', { qos: 0 });
    await receiver.expectNothing();
  }),
  rule('3.3.4', 'overlapping subscriptions deliver at their highest QoS', async (t) => {
    const [sender, receiver] = await pair(t, 0);
    await receiver.subscribe(`${t.name}/#`, 1);
    await sender.publish(t.name, 'a');
    // The broker may also send one copy for each subscription.
    if ((await receiver.receive('a')).qos === 0) await receiver.receive('a', { qos: 1 });
  }),
  rule('3.10.4', 'UNSUBSCRIBE removes exactly its filter, and is answered for an unknown one', async (t) => {
    const [sender, receiver] = await pair(t);
    receiver.send({ cmd: 'unsubscribe', messageId: 8, unsubscriptions: [`${t.name}/#`] });
    await receiver.expect('unsuback', { messageId: 8, ...(t.version === 5 && { granted: [0x11] }) });
    await sender.publish(t.name, 'a');
    await receiver.receive('a');
    receiver.send({ cmd: 'unsubscribe', messageId: 9, unsubscriptions: [t.name] });
    await receiver.expect('unsuback', { messageId: 9, ...(t.version === 5 && { granted: [0] }) });
    await sender.publish(t.name, 'b');
    await receiver.expectNothing();
  }),
  rule5('3.8.3.1', "No Local leaves out the client's own messages", async (t) => {
    const [sender, receiver] = await pair(t, 1, { nl: true });
    await receiver.publish(t.name, 'own');
    await sender.publish(t.name, 'other');
    await receiver.receive('other');
  }),
  rule5('3.3.4', 'a message carries the identifiers of all matching subscriptions', async (t) => {
    const [sender, receiver] = [await t.connect(), await t.connect()];
    await receiver.subscribe(t.name, 0, {}, 1);
    await receiver.subscribe(`${t.name}/#`, 0, {}, 268_435_455);
    await sender.publish(t.name, 'a');
    const seen: unknown[] = [];
    while (seen.length < 2) seen.push(...[(await receiver.receive('a')).properties?.subscriptionIdentifier].flat());
    deepStrictEqual(new Set(seen), new Set([1, 268_435_455]));
  }),
  rule('4.8.2', 'each group of a shared subscription gets each message once, and no retained ones', async (t) => {
    const [sender, a, b, alone] = [await t.connect(), await t.connect(), await t.connect(), await t.connect()];
    await sender.publish(t.name, 'retained', { retain: true });
    for (const member of [a, b]) await member.subscribe(`$share/g/${t.name}`);
    await alone.subscribe(`$share/h/${t.name}`);
    const sent = Array.from({ length: 30 }, (_, n) => `m${n}`);
    for (const payload of sent) await sender.publish(t.name, payload);
    for (const payload of sent) await alone.receive(payload, { topic: t.name });
    const shares = [await a.drain(), await b.drain()];
    deepStrictEqual(shares.flat().toSorted(), sent.toSorted());
    ok(
      shares.every((share) => share.length > 0),
      'one member got all messages',
    );
  }),
];

const retention: readonly Rule[] = [
  rule('3.3.1.3', 'the latest retained message goes to new subscriptions, at their QoS', async (t) => {
    const [sender, receiver] = await pair(t);
    await sender.publish(t.name, 'a', { retain: true });
    await sender.publish(t.name, 'b', { retain: true, qos: 2 });
    await sender.publish(t.name, 'c');
    for (const payload of ['a', 'b', 'c']) await receiver.receive(payload, { retain: false });
    await sender.leave();
    await receiver.subscribe(t.name, 1);
    await receiver.receive('b', { retain: true, qos: 1 });
    await receiver.expectNothing();
  }),
  rule('3.3.1.3', 'an empty retained message is delivered and removes the stored one', async (t) => {
    const [sender, receiver] = await pair(t);
    for (const payload of ['a', '']) await sender.publish(t.name, payload, { retain: true });
    for (const payload of ['a', '']) await receiver.receive(payload);
    await sender.subscribe(t.name);
    await sender.expectNothing();
  }),
  rule5('3.3.1.3', 'Retain As Published keeps the flag', async (t) => {
    const [sender, receiver] = await pair(t, 1, { rap: true });
    await sender.publish(t.name, 'a', { retain: true });
    await receiver.receive('a', { retain: true });
  }),
  rule5('3.3.1.3', 'Retain Handling 1 sends only to a new subscription, and 2 to none', async (t) => {
    const client = await t.connect();
    await client.publish(t.name, 'a', { retain: true });
    await client.subscribe(t.name, 0, { rh: 1 }, 4);
    await client.receive('a', { properties: { subscriptionIdentifier: 4 } });
    await client.subscribe(t.name, 0, { rh: 1 });
    await client.subscribe(`${t.name}/#`, 0, { rh: 2 });
    await client.expectNothing();
  }),
  rule5('3.3.2.3.3', 'a retained message expires', async (t) => {
    const client = await t.connect();
    await client.publish(t.name, 'a', { retain: true, properties: { messageExpiryInterval: 1 } });
    await sleep(2500);
    await client.subscribe(t.name);
    await client.expectNothing();
  }),
];

export const messages: readonly Rule[] = [...topics, ...delivery, ...subscriptions, ...retention];
