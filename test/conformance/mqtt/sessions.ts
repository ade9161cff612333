// Rules for connecting, keep-alive, persistent sessions and wills.

import { ok } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { generate, type IConnectPacket } from 'mqtt-packet';
import { rule, rule311, rule5, type Rule, type Trial } from './rule.ts';
import { bytes, type Wire } from './wire.ts';

type Will = NonNullable<IConnectPacket['will']>;

const will = (t: Trial, more: Partial<Will> = {}): Will => ({
  topic: t.name,
  payload: 'gone',
  qos: 1,
  retain: false,
  ...more,
});

async function watch(t: Trial): Promise<Wire> {
  const watcher = await t.connect();
  await watcher.subscribe(t.name, 2);
  return watcher;
}

/** Leaves a persistent session that is subscribed to the rule's topic. */
async function subscribeAndLeave(t: Trial, expirySeconds?: number): Promise<void> {
  const client = await t.resume(false, expirySeconds);
  await client.subscribe(t.name, 2);
  await client.leave();
}

const connecting: readonly Rule[] = [
  rule('3.1.4', 'packets may follow CONNECT without waiting for CONNACK', async (t) => {
    const client = t.open();
    const subscribe = bytes(0x82, 0, 1, t.noProperties, t.name, 0);
    client.send(Buffer.concat([generate(t.connectPacket()), subscribe]));
    await client.expect('connack');
    await client.expect('suback', { granted: [0] });
  }),
  rule('4.2', 'a packet may arrive byte by byte', async (t) => {
    const client = t.open();
    for (const byte of generate(t.connectPacket())) {
      client.send(Buffer.from([byte]));
      await sleep(2);
    }
    await client.expect('connack');
    await client.expectNothing();
  }),
  rule311('3.1.2.2', 'an unknown protocol level gets return code 1', async (t) => {
    const client = t.open();
    client.send(bytes(0x10, 'MQTT', 9, 2, 0, 0, t.name));
    await client.expect('connack', { returnCode: 1 });
    await client.expect('close');
  }),
  rule311('3.1.3.1', 'an empty client id without a clean session gets return code 2', async (t) => {
    const client = t.open();
    client.send(bytes(0x10, 'MQTT', 4, 0, 0, 0, ''));
    await client.expect('connack', { returnCode: 2 });
    await client.expect('close');
  }),
  rule('3.1.3.1', 'clients with empty ids do not replace each other', async (t) => {
    const first = await t.connect({ clientId: '' });
    await t.connect({ clientId: '' });
    await first.expectNothing();
  }),
  rule5('3.2.2.3.7', 'an assigned client id is announced and finds its session again', async (t) => {
    const client = t.open();
    client.send(t.connectPacket({ clientId: '', properties: { sessionExpiryInterval: 60 } }));
    const clientId = (await client.expect('connack')).properties?.assignedClientIdentifier;
    ok(clientId, 'CONNACK has no Assigned Client Identifier');
    await client.leave();
    await t.connect({ clientId, clean: false }, true);
  }),
  rule5('4.12', 'an unknown authentication method gets 0x8C', async (t) => {
    const client = t.open();
    client.send(t.connectPacket({ properties: { authenticationMethod: 'unknown' } }));
    await client.expect('connack', { reasonCode: 0x8c });
    await client.expect('close');
  }),
  rule('3.1.4', 'a second client with the same id ends the first', async (t) => {
    const first = await t.connect({ clientId: t.name });
    const second = await t.connect({ clientId: t.name });
    await first.expectEnd(0x8e);
    await second.expectNothing();
  }),
  rule('3.1.2.10', 'a silent client is closed after one and a half keep-alive periods', async (t) => {
    const watcher = await watch(t);
    const began = performance.now();
    const client = await t.connect({ keepalive: 2, will: will(t) });
    await client.expectEnd(0x8d);
    ok(performance.now() - began > 2900, 'it was closed too early');
    await watcher.receive('gone');
  }),
  rule('3.1.2.10', 'any packet restarts the keep-alive period', async (t) => {
    const client = await t.connect({ keepalive: 2 });
    for (let round = 0; round < 9; round++) {
      await sleep(500);
      await client.publish(t.name, 'alive');
    }
  }),
];

const persistence: readonly Rule[] = [
  rule('4.1', 'a session keeps subscriptions and messages of QoS 1 and 2, in order', async (t) => {
    await subscribeAndLeave(t);
    const sender = await t.connect();
    await sender.publish(t.name, 'a');
    await sender.publish(t.name, 'b');
    await sender.publish(t.name, 'c', { qos: 2 });
    await t.connect();
    const client = await t.resume(true);
    for (const payload of ['a', 'b', 'c']) await client.receive(payload, { dup: false });
    await client.expectNothing();
  }),
  rule('3.1.2.4', 'a clean start discards the session', async (t) => {
    await subscribeAndLeave(t);
    const client = await t.connect({ clientId: t.name });
    await (await t.connect()).publish(t.name, 'a');
    await client.expectNothing();
    await client.leave();
    await t.resume(false);
  }),
  rule('3.1.4', 'a client that takes over a session gets its subscriptions', async (t) => {
    await (await t.resume(false)).subscribe(t.name, 1);
    const second = await t.resume(true);
    await (await t.connect()).publish(t.name, 'a');
    await second.receive('a');
  }),
  rule('4.4', 'an unacknowledged message is sent again with its id and DUP, until it is acknowledged', async (t) => {
    const sender = await t.connect();
    const first = await t.resume(false);
    await first.subscribe(t.name, 1);
    await sender.publish(t.name, 'a');
    const { messageId } = await first.expect('publish', { dup: false });
    first.cut();
    const second = await t.resume(true);
    await second.receive('a', { messageId, dup: true });
    await second.leave();
    await (await t.resume(true)).expectNothing();
  }),
  rule('4.4', 'after PUBREC, PUBREL is sent again and the message is not', async (t) => {
    const sender = await t.connect();
    const first = await t.resume(false);
    await first.subscribe(t.name, 2);
    await sender.publish(t.name, 'a', { qos: 2 });
    const { messageId = 0 } = await first.expect('publish');
    first.send({ cmd: 'pubrec', messageId });
    await first.expect('pubrel');
    first.cut();
    const second = await t.resume(true);
    await second.expect('pubrel', { messageId });
    second.send({ cmd: 'pubcomp', messageId });
    await second.expectNothing();
  }),
  rule('4.3.3', 'a QoS 2 message that is repeated after a reconnect is delivered once', async (t) => {
    const watcher = await watch(t);
    const message = { cmd: 'publish', topic: t.name, payload: 'a', qos: 2, messageId: 7, retain: false } as const;
    const first = await t.resume(false);
    first.send({ ...message, dup: false });
    await first.expect('pubrec');
    first.cut();
    const second = await t.resume(true);
    second.send({ ...message, dup: true });
    await second.expect('pubrec', { messageId: 7 });
    second.send({ cmd: 'pubrel', messageId: 7 });
    await second.expect('pubcomp', { messageId: 7 });
    await watcher.receive('a');
    await watcher.expectNothing();
  }),
  rule5('3.1.2.11.2', 'a session without an expiry interval ends with its connection', async (t) => {
    await subscribeAndLeave(t, 0);
    await t.resume(false);
  }),
  rule5('3.1.2.11.2', 'a session expires', async (t) => {
    await subscribeAndLeave(t, 1);
    await sleep(3500);
    await t.resume(false);
  }),
  rule5('3.1.2.11.2', 'the largest expiry interval does not overflow', async (t) => {
    await subscribeAndLeave(t, 0xff_ff_ff_ff);
    await sleep(1200);
    await t.resume(true);
  }),
  rule5('3.14.2.2.2', 'DISCONNECT can end the session', async (t) => {
    await (await t.resume(false)).leave({ reasonCode: 0, properties: { sessionExpiryInterval: 0 } });
    await t.resume(false);
  }),
  rule5('3.3.2.3.3', 'a queued message expires, and the others carry their remaining time', async (t) => {
    await subscribeAndLeave(t);
    const sender = await t.connect();
    await sender.publish(t.name, 'brief', { properties: { messageExpiryInterval: 1 } });
    await sender.publish(t.name, 'lasting', { properties: { messageExpiryInterval: 100 } });
    await sleep(2500);
    const left = (await (await t.resume(true)).receive('lasting')).properties?.messageExpiryInterval ?? 0;
    ok(left > 50 && left < 100, `the remaining time is ${left}`);
  }),
];

const wills: readonly Rule[] = [
  rule('3.1.2.5', 'the will is published once when the connection breaks', async (t) => {
    const watcher = await watch(t);
    (await t.connect({ will: will(t, { qos: 2 }) })).cut();
    await watcher.receive('gone', { qos: 2, retain: false });
    await watcher.expectNothing();
  }),
  rule('3.1.2.5', 'the will is published after a protocol error', async (t) => {
    const watcher = await watch(t);
    (await t.connect({ will: will(t) })).send(bytes(0x00));
    await watcher.receive('gone');
  }),
  rule('3.1.4', 'the will is published when a clean start takes the client id', async (t) => {
    const watcher = await watch(t);
    await t.connect({ clientId: t.name, will: will(t) });
    await t.connect({ clientId: t.name });
    await watcher.receive('gone');
  }),
  rule('3.14.4', 'DISCONNECT discards the will', async (t) => {
    const watcher = await watch(t);
    await (await t.connect({ will: will(t) })).leave();
    await watcher.expectNothing();
  }),
  rule('3.1.2.7', 'a will can be retained', async (t) => {
    const watcher = await watch(t);
    (await t.connect({ will: will(t, { retain: true }) })).cut();
    await watcher.receive('gone');
    await (await watch(t)).receive('gone', { retain: true });
  }),
  rule5('3.14.2.1', 'DISCONNECT with 0x04 publishes the will with its properties', async (t) => {
    const watcher = await watch(t);
    const properties = { contentType: 'text/plain', responseTopic: 'reply' };
    await (await t.connect({ will: will(t, { properties }) })).leave({ reasonCode: 4 });
    await watcher.receive('gone', { properties });
  }),
  rule5('3.1.3.2.2', 'the will waits for its delay', async (t) => {
    const watcher = await watch(t);
    const client = await t.connect(delayed(t, 2, 300));
    const began = performance.now();
    client.cut();
    await watcher.receive('gone');
    ok(performance.now() - began > 1000, 'it was published too early');
  }),
  rule5('3.1.3.2.2', 'the end of the session publishes a delayed will', async (t) => {
    const watcher = await watch(t);
    (await t.connect(delayed(t, 300, 1))).cut();
    await watcher.receive('gone');
  }),
  rule5('3.1.3.2.2', 'a client that returns in time cancels its will', async (t) => {
    const watcher = await watch(t);
    (await t.connect(delayed(t, 3, 300))).cut();
    await sleep(100);
    await t.resume(true);
    await sleep(4200);
    await watcher.expectNothing();
  }),
];

function delayed(t: Trial, willDelayInterval: number, sessionExpiryInterval: number): Partial<IConnectPacket> {
  return {
    clientId: t.name,
    will: will(t, { properties: { willDelayInterval } }),
    properties: { sessionExpiryInterval },
  };
}

export const sessions: readonly Rule[] = [...connecting, ...persistence, ...wills];
