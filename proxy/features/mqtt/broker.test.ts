// The rules of the specifications are in test/conformance/mqtt.

import { setImmediate as nextTurn } from 'node:timers/promises';

import { generate, type Packet } from 'mqtt-packet';
import { afterEach, describe, expect, it, vi } from 'vitest';

import {
  connected,
  Device,
  message,
  payloads,
  peer,
  settle,
  slowHook,
  start,
  subscriber,
} from '#test/support/clients/mqtt-device.ts';
import { defaultBrokerSettings } from './broker-settings.ts';
import { MemorySession } from './store/memory-session.ts';

function fakeTime(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] });
}

afterEach(() => void vi.useRealTimers());

it('closes a connection after DISCONNECT only when the store has recorded it', async () => {
  const device = await connected(start().broker, 'a');
  using close = vi.spyOn(MemorySession.prototype, 'close').mockImplementation(() => {});
  await device.send({ cmd: 'disconnect' });
  expect(device.closed).toBe(false);
  close.mock.lastCall?.[1]?.();
  await settle();
  expect(device.closed).toBe(true);
});

const forbidden = { kind: 'refuse', reason: 'notAuthorized' } as const;

describe('admission', () => {
  it('refuses an unauthenticated client, and ignores what it sent after CONNECT', async () => {
    const { broker } = start({ anonymous: false });
    const connect: Packet = { cmd: 'connect', protocolVersion: 5, clientId: 'a' };
    expect(await new Device(broker).send(connect, message(1))).toMatchObject([{ cmd: 'connack', reasonCode: 0x87 }]);
    expect(await new Device(broker, 4).connect('a')).toMatchObject([{ returnCode: 5 }]);
    expect(broker.counters.received).toEqual([0, 0, 0]);
    const certified = new Device(broker, 5, { ...peer, certificate: { commonName: 'a', subject: 'CN=a' } });
    expect(await certified.connect('a')).toMatchObject([{ reasonCode: 0 }]);
  });

  it('refuses when the hook fails, and leaves the connection with that client id alone', async () => {
    const { broker, errors } = start();
    const first = await connected(broker, 'a');
    const settings = { ...defaultBrokerSettings, anonymous: true };
    broker.configure(settings, { connect: () => Promise.reject(new Error('broken')) });
    expect(await new Device(broker).connect('a')).toMatchObject([{ reasonCode: 0x88 }]);
    expect([first.closed, errors.length]).toEqual([false, 1]);
  });

  it('keeps the session of a user whom the hook renames to their account name', async () => {
    const { broker } = start({ protectsSessions: true });
    await new Device(broker).connect('a', { username: 'ADA' });
    const settings = { ...defaultBrokerSettings, protectsSessions: true };
    broker.configure(settings, { connect: (client) => void (client.username = 'ada') });
    for (const username of ['ADA', 'Ada']) {
      expect(await new Device(broker).connect('a', { username })).toMatchObject([{ reasonCode: 0 }]);
    }
  });

  it('lets a client take over its own connection at the connection limit', async () => {
    const { broker } = start({ maxConnections: 1 });
    const first = await connected(broker, 'a');
    expect(await new Device(broker).connect('b')).toMatchObject([{ reasonCode: 0x97 }]);
    expect(await new Device(broker).connect('a')).toMatchObject([{ reasonCode: 0 }]);
    expect(await first.send()).toMatchObject([{ cmd: 'disconnect', reasonCode: 0x8e }]);
    expect([broker.counters.connections, [...broker.clients()].length]).toEqual([1, 1]);
  });

  it("refuses the client id of another user's session if sessions are protected", async () => {
    const { broker } = start({ protectsSessions: true });
    const first = new Device(broker);
    await first.connect('a', { username: 'ada' });
    expect(await new Device(broker).connect('a', { username: 'eve' })).toMatchObject([{ reasonCode: 0x85 }]);
    expect(await new Device(broker, 4).connect('a')).toMatchObject([{ returnCode: 2 }]);
    expect(first.closed).toBe(false);
    expect(await new Device(broker).connect('a', { username: 'ada' })).toMatchObject([{ reasonCode: 0 }]);
  });

  it.each(['{}', 'null', '{', '{"sub":["a","b"]}', '{"sub":""}', '{"sub":"\\ud800"}', '{"sub":"a\\u0000"}'])(
    'finds no user name in a token with the claims %s',
    async (claims) => {
      const { broker } = start({ usernameClaim: 'sub' });
      const password = Buffer.from(`eyJh.${Buffer.from(claims).toString('base64url')}.c2ln`);
      expect(await new Device(broker).connect('a', { username: 'ada', password })).toMatchObject([
        { reasonCode: 0x86 },
      ]);
    },
  );

  it('limits the rate of connections', async () => {
    const { broker } = start({ connectionLimit: { requests: 1, bytes: 0, periodMs: 60_000 } });
    await connected(broker, 'a');
    expect(await new Device(broker).connect('b')).toMatchObject([{ reasonCode: 0x9f }]);
    expect(await new Device(broker, 4).connect('b')).toMatchObject([{ returnCode: 3 }]);
  });
});

describe('bad input', () => {
  it.each([
    ['reserved flags', 'c100', 0x81],
    ['QoS 3', '3606000174000100', 0x81],
    ['a length of five bytes', '30ffffffff01', 0x81],
    ['a topic longer than its packet', '3003000974', 0x81],
    ['a topic that is not UTF-8', '30040001ff00', 0x81],
    ['a wildcard in a topic', '300400012300', 0x90],
    ['an unknown topic alias', '3006000003230001', 0x82],
    ['a second CONNECT', '1000', 0x82],
    ['the header of a huge packet', '30ffffff7f', 0x95],
  ])('answers %s with its reason code', async (_name, hex, reasonCode) => {
    const { broker, errors } = start();
    const device = await connected(broker, 'a');
    expect(await device.send(Buffer.from(hex, 'hex'))).toMatchObject([{ cmd: 'disconnect', reasonCode }]);
    expect([device.closed, errors]).toEqual([true, []]);
  });
});

describe('MQTT 3.1', () => {
  it('allows DUP on a repeated SUBSCRIBE, PUBREL and UNSUBSCRIBE, which later versions forbid', async () => {
    const { broker } = start();
    const repeated = Buffer.from('8a06000100017400' + '6a020002' + 'aa050003000174', 'hex');
    const old = new Device(broker, 4);
    await old.connect('a', { protocolId: 'MQIsdp', protocolVersion: 3 });
    expect(await old.send(repeated)).toMatchObject([{ cmd: 'suback' }, { cmd: 'pubcomp' }, { cmd: 'unsuback' }]);
    const recent = await connected(broker, 'b', 4);
    expect([await recent.send(repeated), recent.closed]).toEqual([[], true]);
  });
});

describe('incidents', () => {
  it('name the client and the reason, which MQTT 3 cannot tell the client', async () => {
    const refuse = () => ({ kind: 'refuse', reason: 'notAuthorized' }) as const;
    const { broker, incidents } = start({}, { publish: refuse, subscribe: refuse });
    await connected(broker, 'twin', 4);
    await (await connected(broker, 'twin', 4)).send(Buffer.from('42020001', 'hex'));
    await (await subscriber(broker, 0, 4)).send(message(1));
    await (await connected(broker, 'polite', 4)).send({ cmd: 'disconnect' });
    await new Device(broker).connect('late', { properties: { authenticationMethod: 'SCRAM' } });
    await new Device(broker).send(Buffer.from('160301', 'hex'));
    expect(incidents).toMatchObject([
      { kind: 'close', reason: 'takenOver', clientId: 'twin', address: peer.address },
      { kind: 'close', reason: 'malformed', clientId: 'twin', detail: expect.stringContaining('0x42') },
      { kind: 'subscribe', reason: 'notAuthorized', topic: '#' },
      { kind: 'publish', reason: 'notAuthorized', topic: 't' },
      { kind: 'connect', reason: 'badCredentials', clientId: 'late' },
      { kind: 'close', reason: 'protocolError', detail: 'The client expects TLS.' },
    ]);
  });
});

describe('incomplete packets', () => {
  it('share one limit, which exempts small packets and is released when their connections end', async () => {
    const { broker } = start();
    // One after the other, because a busy broker may acknowledge the last of many clients in a later turn.
    const devices: Device[] = [];
    while (devices.length < 35) devices.push(await connected(broker, `d${devices.length}`));
    const packet = generate(message(1, 1, { payload: Buffer.alloc(4_000_000) }), { protocolVersion: 5 });
    for (const device of devices.slice(1)) device.stream.push(packet.subarray(0, -1));
    expect(await devices[34]?.send()).toMatchObject([{ cmd: 'disconnect', reasonCode: 0x89 }]);
    expect(broker.counters.closed.overloaded).toBe(1);
    expect(await devices[0]?.send(message(1))).toMatchObject([{ cmd: 'puback' }]);
    devices[1]?.stream.destroy();
    await settle();
    await devices[0]?.send(packet.subarray(0, -1));
    expect(await devices[0]?.send(packet.subarray(-1))).toMatchObject([{ cmd: 'puback' }]);
  });
});

describe('delivery', () => {
  it('gives each subscriber its own QoS and version, also for a packet that arrives in pieces', async () => {
    const { broker } = start();
    const devices = [await subscriber(broker, 0, 4), await subscriber(broker, 1), await subscriber(broker, 2, 4)];
    const sender = await connected(broker, 'sender');
    const payload = Buffer.alloc(200_000, 'abc');
    const bytes = sender.encode(message(2, 7, { payload, properties: { contentType: 'text/plain' } }));
    for (let at = 0, size = 1; at < bytes.length; at += size++) sender.stream.push(bytes.subarray(at, at + size));
    expect(await sender.send()).toMatchObject([{ cmd: 'pubrec', messageId: 7 }]);
    const got = (await Promise.all(devices.map((device) => device.send()))).flat();
    expect(got).toMatchObject([{ qos: 0 }, { qos: 1, properties: { contentType: 'text/plain' } }, { qos: 2 }]);
    expect(payloads(got).every((text) => text === payload.toString())).toBe(true);
  });

  it('completes a repeated PUBREL without an error only in a resumed session', async () => {
    const { broker } = start();
    for (const reasonCode of [0x92, 0]) {
      const device = new Device(broker);
      await device.connect('a', { clean: false, properties: { sessionExpiryInterval: 60 } });
      expect(await device.send({ cmd: 'pubrel', messageId: 1 })).toMatchObject([{ cmd: 'pubcomp', reasonCode }]);
    }
  });

  it('accepts thousands of subscriptions in one packet, over several turns', async () => {
    const { broker, store } = start();
    const device = await connected(broker, 'hub', 4);
    const subscriptions = Array.from({ length: 3000 }, (_, index) => ({ topic: `t/${index}`, qos: 1 as const }));
    await device.send({ cmd: 'subscribe', messageId: 1, subscriptions });
    expect(store.figures().subscriptions).toBeLessThan(3000);
    await settle(30);
    expect(await device.send()).toMatchObject([{ granted: subscriptions.map(() => 1) }]);
  });

  it('keeps the order of user properties', async () => {
    const { broker } = start();
    const device = await subscriber(broker, 0);
    const packet = Buffer.from('3019000174' + '15' + '26000162000131' + '26000161000132' + '26000162000133', 'hex');
    await device.send(packet);
    expect(device.writes).toEqual([packet]);
  });

  it('encodes a message once, and joins the packets of one turn', async () => {
    const { broker } = start();
    const [one, two] = [await subscriber(broker, 0), await subscriber(broker, 0)];
    await one.send(message(0));
    expect(one.writes[0]).toBe(two.writes[0]);
    await one.send(message(0, 2), message(0, 3), message(0, 4));
    expect(two.writes).toHaveLength(2);
    expect(payloads(await two.send())).toEqual(['1', '2', '3', '4']);
  });

  it('spreads a burst over several turns, and finishes it after the sender has left', async () => {
    const { broker } = start();
    const device = await subscriber(broker, 0);
    const sender = await connected(broker, 'sender');
    sender.stream.push(Buffer.concat(Array.from({ length: 5000 }, () => sender.encode(message(0)))));
    sender.stream.push(null);
    await nextTurn();
    expect(broker.counters.received[0]).toBeLessThan(2500);
    await settle(20);
    expect(await device.send()).toHaveLength(5000);
    expect(broker.counters.closed.connectionLost).toBe(1);
  });

  it('keeps messages in the session while a client does not read', async () => {
    const { broker, store } = start();
    const device = await subscriber(broker, 0);
    device.reads = false;
    for (let count = 0; count < 100; count++) {
      await store.publish({ topic: 't', payload: Buffer.alloc(20_000, `${count},`), qos: 0, retain: false });
      await nextTurn();
    }
    expect(device.stream.writableLength).toBeLessThan(150_000);
    expect(store.figures().queuedMessages).toBeGreaterThan(90);
    device.readAgain();
    await settle(30);
    const order = payloads(await device.send()).map((text) => Number(text.split(',', 1)[0]));
    expect(order).toEqual(Array.from({ length: 100 }, (_, index) => index));
  });

  it('stops reading from a client that never reads its responses, and then disconnects it', async () => {
    fakeTime();
    const { broker } = start();
    const device = await connected(broker, 'a');
    device.reads = false;
    for (let count = 0; count < 60; count++) {
      device.stream.push(Buffer.alloc(4000, 'c000', 'hex'));
      await settle();
    }
    expect(device.stream.isPaused()).toBe(true);
    expect(broker.counters.receivedBytes).toBeLessThan(100_000);
    vi.advanceTimersByTime(61_000);
    expect([device.stream.destroyed, broker.counters.closed.slowReader]).toEqual([true, 1]);
  });
});

describe('the Publish hook', () => {
  it('runs for several packets at once, and its verdicts take effect in order', async () => {
    const { answers, publish } = slowHook();
    const { broker } = start({ receiveMaximum: 3 }, { publish });
    const device = await subscriber(broker, 0);
    const sender = await connected(broker, 'sender');
    await sender.send(message(1, 1), message(1, 2), message(1, 3), message(0, 4), { cmd: 'disconnect' });
    expect(answers).toHaveLength(3);
    answers[2]?.({ kind: 'replace', topic: 't', payload: Buffer.from('new') });
    answers[1]?.({ kind: 'refuse', reason: 'unavailable' });
    expect(await sender.send()).toEqual([]);
    answers[0]?.(undefined);
    expect(await sender.send()).toMatchObject([
      { messageId: 1, reasonCode: 0 },
      { messageId: 2, reasonCode: 0x80 },
      { messageId: 3, reasonCode: 0 },
    ]);
    answers[3]?.(undefined);
    expect(payloads(await device.send())).toEqual(['1', 'new', '4']);
    expect(broker.counters.closed.client).toBe(1);
  });

  it('closes an MQTT 3 connection instead of acknowledging a message that may pass later', async () => {
    const { answers, publish } = slowHook();
    const { broker } = start({}, { publish });
    const device = await subscriber(broker, 0);
    const sender = await connected(broker, 'sender', 4);
    await sender.send(message(1, 1), message(1, 2), message(1, 3));
    answers[2]?.(undefined);
    answers[1]?.({ kind: 'refuse', reason: 'unavailable' });
    answers[0]?.(undefined);
    expect(await sender.send()).toMatchObject([{ cmd: 'puback', messageId: 1 }]);
    expect([sender.closed, payloads(await device.send())]).toEqual([true, ['1']]);
  });

  it('acknowledges, drops and counts a forbidden message of MQTT 3', async () => {
    const verdicts = [forbidden, forbidden];
    const { broker } = start({}, { publish: () => verdicts.shift() });
    const device = await subscriber(broker, 0);
    const sender = await connected(broker, 'sender', 4);
    const replies = await sender.send(message(1, 1), message(2, 2), { cmd: 'pubrel', messageId: 2 }, message(1, 3));
    expect(replies.map(({ cmd }) => cmd)).toEqual(['puback', 'pubrec', 'pubcomp', 'puback']);
    expect([sender.closed, payloads(await device.send()), broker.counters.dropped.refused]).toEqual([false, ['3'], 2]);
  });

  it.each([
    [{ closesOnForbidden: true }, forbidden],
    [{}, { kind: 'refuse', reason: 'banned', disconnect: true }],
    [{}, { kind: 'refuse', reason: 'quotaExceeded' }],
  ] as const)('closes an MQTT 3 connection with %o after %o', async (settings, verdict) => {
    const { broker } = start(settings, { publish: () => verdict });
    const sender = await connected(broker, 'sender', 4);
    expect([await sender.send(message(1)), sender.closed]).toEqual([[], true]);
  });

  it.each([true, false])('sees a repeated QoS 2 message once (brokerMode %s)', async (brokerMode) => {
    const { answers, publish } = slowHook();
    const { broker } = start({ brokerMode }, { publish });
    const device = await subscriber(broker, 0);
    const sender = await connected(broker, 'sender', 4);
    const again = message(2, 1, { dup: true });
    await sender.send(message(2), again);
    answers[0]?.(undefined);
    expect(await sender.send()).toMatchObject([{ cmd: 'pubrec' }]);
    expect(await sender.send(again, { cmd: 'pubrel', messageId: 1 })).toMatchObject([
      { cmd: 'pubrec' },
      { cmd: 'pubcomp' },
    ]);
    expect([answers.length, payloads(await device.send())]).toEqual([1, brokerMode ? ['1'] : []]);
  });

  it('decides on a will', async () => {
    const { broker } = start(
      {},
      { publish: ({ clientId }) => (clientId === 'good' ? undefined : { kind: 'refuse', reason: 'notAuthorized' }) },
    );
    const device = await subscriber(broker, 0);
    for (const clientId of ['bad', 'good']) {
      const leaving = new Device(broker);
      await leaving.connect(clientId, { will: { topic: 'will', payload: clientId } });
      leaving.stream.destroy(new Error('reset'));
    }
    expect(payloads(await device.send())).toEqual(['good']);
  });
});

describe('a will', () => {
  it("is published before the messages of the client's next connection, however long its pipeline takes", async () => {
    const { answers, publish } = slowHook();
    const { broker } = start({}, { publish: (_client, _message, isWill) => (isWill ? publish() : undefined) });
    const watcher = await subscriber(broker, 0);
    await new Device(broker, 4).connect('plug', { will: { topic: 't', payload: 'offline', qos: 1, retain: true } });
    const plug = await connected(broker, 'plug', 4);
    const online = message(0, 1, { payload: 'online', retain: true });
    expect(await plug.send(online, message(0, 2), { cmd: 'pingreq' })).toMatchObject([{ cmd: 'pingresp' }]);
    answers[0]?.(undefined);
    expect(payloads(await watcher.send())).toEqual(['offline', 'online', '2']);
  });

  it('reaches the Publish hook with the name in the certificate of its client', async () => {
    const names: unknown[] = [];
    const { broker } = start({}, { publish: (client) => void names.push(client.peer.certificate?.commonName) });
    const leaving = new Device(broker, 5, { ...peer, certificate: { commonName: 'lamp', subject: 'CN=lamp' } });
    await leaving.connect('a', { will: { topic: 'will', payload: 'gone' } });
    leaving.stream.destroy();
    await settle();
    expect(names).toEqual(['lamp']);
  });
});

describe('an asynchronous store', () => {
  it('is waited for, and its failure closes the connection without an acknowledgement', async () => {
    const { broker, store } = start();
    const open = vi.spyOn(store, 'open');
    const sender = await connected(broker, 'sender');
    const result = open.mock.results[0];
    const session = result?.type === 'return' ? await result.value : undefined;
    if (typeof session !== 'object') throw new Error('The session was not opened.');
    const outcomes: ((stored: boolean) => void)[] = [];
    session.publish = () =>
      new Promise((resolve, reject) => {
        outcomes.push((stored) => (stored ? resolve('accepted') : reject(new Error('down'))));
      });
    expect(await sender.send(message(1, 1), message(1, 2))).toEqual([]);
    outcomes[0]?.(true);
    expect(await sender.send()).toMatchObject([{ cmd: 'puback', messageId: 1 }]);
    outcomes[1]?.(false);
    expect(await sender.send()).toMatchObject([{ cmd: 'disconnect', reasonCode: 0x89 }]);
  });
});

describe('timing', () => {
  it('closes a connection without CONNECT, and one that is silent for 1.5 times its keep-alive', async () => {
    fakeTime();
    const { broker } = start();
    const [mute, device] = [new Device(broker), new Device(broker)];
    await device.connect('a', { keepalive: 20 });
    vi.advanceTimersByTime(29_500);
    expect([mute.closed, device.closed]).toEqual([false, false]);
    vi.advanceTimersByTime(1000);
    expect(await device.send()).toMatchObject([{ cmd: 'disconnect', reasonCode: 0x8d }]);
    vi.advanceTimersByTime(3000);
    expect([mute.stream.destroyed, device.stream.destroyed]).toEqual([true, true]);
  });

  it('slows a client down to its publish limit and loses nothing', async () => {
    fakeTime();
    const { broker } = start({ clientPublishLimit: { requests: 2, bytes: 0, periodMs: 1000 } });
    const sender = await connected(broker, 'sender');
    expect(await sender.send(message(1, 1), message(1, 2), message(1, 3))).toHaveLength(2);
    vi.advanceTimersByTime(1000);
    expect(await sender.send()).toMatchObject([{ cmd: 'puback', messageId: 3 }]);
  });

  it('repeats an unacknowledged message only for MQTT 3', async () => {
    fakeTime();
    const { broker, store } = start({ retryIntervalMs: 1000 });
    const [old, recent] = [await subscriber(broker, 1, 4), await subscriber(broker, 1)];
    await store.publish({ topic: 't', payload: Buffer.from('x'), qos: 1, retain: false });
    vi.advanceTimersByTime(1500);
    const got = await old.send();
    expect(got).toMatchObject([{ dup: false }, { dup: true, messageId: got[0]?.messageId }]);
    await old.send({ cmd: 'puback', messageId: got[0]?.messageId ?? 0 });
    vi.advanceTimersByTime(5000);
    expect([(await old.send()).length, (await recent.send()).length]).toEqual([0, 1]);
  });

  it('notifies clients that the proxy is shutting down, and admits no new clients', async () => {
    const { broker } = start();
    const device = await connected(broker, 'a');
    await broker.drain(0);
    expect(await device.send()).toMatchObject([{ cmd: 'disconnect', reasonCode: 0x8b }]);
    expect(await new Device(broker).connect('b')).toMatchObject([{ reasonCode: 0x88 }]);
  });
});
