import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { readPasswordFile } from '#proxy/common/contract/mosquitto-files.ts';
import { maxUnspread } from '#proxy/common/process/reauthorizer.ts';
import { passwordLine } from '#test/support/clients/mqtt-access.ts';
import { Device, message, peer, slowHook, start } from '#test/support/clients/mqtt-device.ts';
import { until } from '#test/support/until.ts';
import { defaultBrokerSettings } from '../broker-settings.ts';
import type { Broker, BrokerSettings, PacketHooks } from '../broker-types.ts';

const fileWithNewSalt = () => readPasswordFile(passwordLine('ada', 'a')).users;
const passwords = fileWithNewSalt();
const ada = { username: 'ada', password: Buffer.from('a') };
const pipeline: PacketHooks = { connect: () => undefined };
const certified = { ...peer, certificate: { commonName: 'ada', subject: 'CN=ada' } };

type Version = readonly [settings: Partial<BrokerSettings>, hooks?: PacketHooks];

function configure(broker: Broker, [settings, hooks = {}]: Version): void {
  broker.configure({ ...defaultBrokerSettings, ...settings }, hooks);
}

async function loggedIn(broker: Broker, clientId: string, from = peer): Promise<Device> {
  const device = new Device(broker, 5, from);
  await device.connect(clientId, ada);
  await until('the client has an answer', () => device.writes.length > 0);
  await device.send();
  return device;
}

describe('a connected client', () => {
  it.each<[string, 'stays' | 'ends', [Version, Version], typeof peer?]>([
    ['entered anonymously, and a pipeline is added', 'stays', [[{ anonymous: true }], [{ anonymous: true }, pipeline]]],
    ['entered anonymously, and a pipeline replaces that', 'ends', [[{ anonymous: true }], [{}, pipeline]]],
    [
      'only claimed a name that a new password file has',
      'ends',
      [[{ anonymous: true }], [{ anonymous: true, passwords }]],
    ],
    [
      'passed a pipeline, and `anonymous` goes',
      'stays',
      [
        [{ anonymous: true }, pipeline],
        [{}, pipeline],
      ],
    ],
    ['passed a pipeline that is removed', 'stays', [[{}, pipeline], [{}]]],
    ['has a certificate, and `anonymous` goes', 'stays', [[{ anonymous: true }], [{}]], certified],
    ['has a password whose file is removed', 'ends', [[{ passwords }], [{}]]],
    ['has a password whose file a pipeline replaces', 'stays', [[{ passwords }], [{}, pipeline]]],
    [
      'needed no password, but does now',
      'ends',
      [[{ passwords, usernameFromCertificate: true }], [{ passwords }]],
      certified,
    ],
    [
      'is above new limits',
      'stays',
      [[{ passwords }], [{ passwords, connectionLimit: { requests: 1, bytes: 1, periodMs: 1 } }]],
    ],
  ])('that %s %s', async (_, outcome, [before, after], from = peer) => {
    const { broker } = start();
    configure(broker, before);
    const device = await loggedIn(broker, 'a', from);
    expect(device.closed).toBe(false);
    configure(broker, after);
    // The broker judges its clients in a timer without a delay.
    await new Promise((resolve) => setTimeout(resolve, 2));
    expect(await device.send()).toMatchObject(outcome === 'stays' ? [] : [{ cmd: 'disconnect', reasonCode: 0x87 }]);
  });

  it('is asked to come back if many hashes change at once', async () => {
    const { broker } = start({ passwords });
    const count = 10 * maxUnspread;
    const devices = await Promise.all(Array.from({ length: count }, (_, index) => loggedIn(broker, `d${index}`)));
    configure(broker, [{ passwords: fileWithNewSalt() }]);
    await until('the first client has to reconnect', () => devices[0]?.closed === true);
    expect(await devices[0]?.send()).toMatchObject([{ cmd: 'disconnect', reasonCode: 0x89 }]);
    expect(devices.at(-1)?.closed).toBe(false);
  });

  it('ends if its right went while it was being admitted', async () => {
    const hook = slowHook();
    const { broker } = start({ passwords }, { connect: hook.publish });
    const device = new Device(broker);
    await device.connect('a', ada);
    await until('the pipeline runs', () => hook.answers.length > 0);
    configure(broker, [{ passwords: new Map() }]);
    hook.answers[0]?.(undefined);
    expect((await device.send()).at(-1)).toMatchObject({ reasonCode: 0x87 });
  });
});

describe('a client that closes before its admission', () => {
  const hello = { cmd: 'connect', protocolVersion: 5, clientId: 'a', ...ada } as const;

  it.each(['password', 'pipeline'])('takes no session over if it leaves while it waits for its %s', async (wait) => {
    const { broker } = start({ passwords });
    const live = await loggedIn(broker, 'a');
    const hook = slowHook();
    configure(broker, [{ passwords }, wait === 'pipeline' ? { connect: hook.publish } : {}]);
    const late = new Device(broker);
    late.stream.push(late.encode(hello));
    if (wait === 'pipeline') await until('the pipeline runs', () => hook.answers.length > 0);
    late.stream.push(null);
    late.stream.read(0);
    await late.send();
    hook.answers[0]?.(undefined);
    configure(broker, [{ passwords }]);
    await loggedIn(broker, 'next');
    expect({ live: live.closed, late: late.closed, connects: broker.counters.connects }).toEqual({
      live: false,
      late: true,
      connects: 2,
    });
  });

  it.each(['together', 'apart'])('is served if it has sent a message, with both packets %s', async (how) => {
    const { broker } = start({ passwords });
    const reader = await loggedIn(broker, 'reader');
    await reader.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't', qos: 0 }] });
    const sensor = new Device(broker);
    const packets = [sensor.encode(hello), sensor.encode(message(0))];
    for (const chunk of how === 'apart' ? packets : [Buffer.concat(packets)]) sensor.stream.push(chunk);
    sensor.stream.push(null);
    await expect.poll(() => reader.send()).toMatchObject([{ cmd: 'publish', topic: 't' }]);
  });

  it('is served if it has sent a message and then reset the connection', async () => {
    const { broker } = start({ passwords });
    const reader = await loggedIn(broker, 'reader');
    await reader.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't', qos: 0 }] });
    const hook = slowHook();
    configure(broker, [{ passwords }, { connect: hook.publish }]);
    const sensor = new Device(broker);
    sensor.stream.push(sensor.encode(hello));
    await until('the pipeline runs', () => hook.answers.length > 0);
    sensor.stream.push(sensor.encode(message(0)));
    await once(sensor.stream.destroy(new Error('read ECONNRESET')), 'error');
    hook.answers[0]?.(undefined);
    await expect.poll(() => reader.send()).toMatchObject([{ cmd: 'publish', topic: 't' }]);
  });
});
