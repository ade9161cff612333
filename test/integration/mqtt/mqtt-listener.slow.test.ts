// An MQTTProxy from its manifest to real clients: ports, TLS, WebSocket, edits and shutdown.

import { connect as connectTcp } from 'node:net';
import { connectAsync, type IClientOptions, MqttClient } from 'mqtt';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { manifest, object, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const clients: MqttClient[] = [];
const usual: IClientOptions = { reconnectPeriod: 0, protocolVersion: 5 };

async function open(url: string, options: IClientOptions = {}): Promise<MqttClient> {
  const client = await connectAsync(url, { ...usual, ...options }, false);
  clients.push(client.on('error', () => undefined));
  return client;
}

function next(client: MqttClient): Promise<string> {
  return new Promise((resolve) => client.once('message', (_, payload) => resolve(payload.toString())));
}

function closed(client: MqttClient): Promise<void> {
  return new Promise((resolve) => client.once('close', () => resolve()));
}

async function passes(from: MqttClient, to: MqttClient, text: string): Promise<boolean> {
  await to.subscribeAsync('t', { qos: 1 });
  const received = next(to);
  await from.publishAsync('t', text, { qos: 1 });
  const same = (await received) === text;
  await to.unsubscribeAsync('t');
  return same;
}

const broker = (name: string, spec: Readonly<Record<string, unknown>>) =>
  object('MQTTProxy', name, { address: '127.0.0.1', brokerMode: true, ...spec });

afterEach(() => {
  for (const client of clients.splice(0)) client.end(true);
});

describe('an MQTTProxy', () => {
  const authority = testAuthority('devices');
  let world: World;
  let [plain, secure, relayed, http] = [0, 0, 0, 0];
  const devices = (more = {}): string => manifest(broker('devices', { port: plain, anonymous: true, ...more }));
  const tcp = (): string => `mqtt://127.0.0.1:${plain}`;

  beforeAll(async () => {
    [plain, secure, relayed, http] = [
      await reservePort(),
      await reservePort(),
      await reservePort(),
      await reservePort(),
    ];
    const certificate = ['a.test', 'b.test'].map((name) => {
      const { certificate: cert, key } = authority.server(name);
      return { name, cert, key };
    });
    const rest = manifest(
      broker('secure', { port: secure, useTLS: true, certificate, caCertBase64: base64(authority.ca) }),
      broker('relayed', {
        port: relayed,
        anonymous: true,
        proxyProtocolFrom: ['127.0.0.1'],
        limits: { connectionsPerAddress: 1 },
      }),
      server('web', http, [
        { path: '/mqtt', mqttProxy: 'devices' },
        { path: '/secure', mqttProxy: 'secure' },
      ]),
    );
    world = await startWorld({ manifests: { 'devices.yaml': devices(), 'rest.yaml': rest }, threads: 2, graceMs: 0 });
  });
  afterAll(() => world[Symbol.asyncDispose]());

  it('is programmed', () => {
    expect(world.findings('MQTTProxy devices')).toEqual([]);
    expect(world.condition('MQTTProxy devices', 'Programmed').status).toBe('True');
    expect(world.logs.map(({ fields }) => fields['url'])).toContain(`mqtts://127.0.0.1:${secure}/`);
  });

  it('connects WebSocket clients on all threads with the clients of its own port', async () => {
    const device = await open(tcp());
    // The kernel picks the thread. In 1 of 4,096 runs all twelve clients miss the second thread, which only reduces
    // coverage.
    for (let index = 0; index < 12; index++) {
      const browser = await open(`ws://127.0.0.1:${http}/mqtt`, { protocolVersion: index % 2 === 0 ? 5 : 4 });
      expect(await passes(device, browser, 'down'.repeat(50_000))).toBe(true);
      expect(await passes(browser, device, 'up'.repeat(100_000))).toBe(true);
    }
  });

  it('publishes the will of a WebSocket client that has disappeared', async () => {
    const device = await open(tcp());
    await device.subscribeAsync('will');
    for (let index = 0; index < 6; index++) {
      const will = { topic: 'will', payload: Buffer.from(`gone ${index}`) };
      const browser = await open(`ws://127.0.0.1:${http}/mqtt`, { will });
      const received = next(device);
      browser.stream.destroy();
      expect(await received).toBe(`gone ${index}`);
    }
  });

  it('returns 426 for a request that is not a handshake', async () => {
    expect(await world.get(http, '/mqtt')).toMatchObject({ status: 426 });
  });

  it('admits only clients with a certificate from its CA, and selects its own certificate by name', async () => {
    const url = `mqtts://127.0.0.1:${secure}`;
    const trust = { ca: authority.ca, servername: 'b.test', ALPNProtocols: ['mqtt'] };
    const { certificate: cert, key } = authority.client('sensor');
    const device = await open(url, { ...trust, cert, key });
    expect(await passes(device, device, 'hello')).toBe(true);
    await expect(open(url, trust)).rejects.toThrow(/certificate|connect|ECONNRESET/i);
    for (let index = 0; index < 6; index++) {
      await expect(open(`ws://127.0.0.1:${http}/secure`)).rejects.toThrow(/not authorized/i);
    }
  });

  it('limits connections by the address in the PROXY header', async () => {
    const from = (address: string): Promise<string> => {
      const client = new MqttClient(
        () => {
          const socket = connectTcp(relayed, '127.0.0.1');
          socket.write(`PROXY TCP4 ${address} 127.0.0.1 1000 1883\r\n`);
          return socket;
        },
        { ...usual },
      );
      clients.push(client.on('error', () => undefined));
      return new Promise((resolve) => client.once('connect', () => resolve('in')).once('close', () => resolve('out')));
    };
    expect([await from('192.0.2.1'), await from('192.0.2.1'), await from('192.0.2.2')]).toEqual(['in', 'out', 'in']);
  });

  it('keeps connections open through an edit, which applies to new connections', async () => {
    const device = await open(tcp());
    const browser = await open(`ws://127.0.0.1:${http}/mqtt`);
    await world.write('devices.yaml', devices({ maxAllowedConnection: 1 }));
    expect(await passes(device, browser, 'still')).toBe(true);
    await expect(open(tcp())).rejects.toThrow(/quota|unavailable/i);
    await world.write('devices.yaml', devices());
  });

  it('serves nobody without the password of its store, and keeps its sessions', async () => {
    const device = await open(tcp());
    await device.publishAsync('kept', 'value', { retain: true, qos: 1 });
    const ended = closed(device);
    const password = { valueFrom: { secretKeyRef: { name: 'absent', key: 'password' } } };
    await world.write('devices.yaml', devices({ store: { redis: { address: '127.0.0.1:24399', password } } }));
    await ended;
    expect(world.condition('MQTTProxy devices', 'Programmed')).toMatchObject({ status: 'False', reason: 'Refused' });
    await expect(open(tcp())).rejects.toThrow(/unavailable/i);
    await world.write('devices.yaml', devices());
    const again = await open(tcp());
    const received = next(again);
    await again.subscribeAsync('kept');
    expect(await received).toBe('value');
  });

  it('disconnects its clients when it is deleted', async () => {
    const ended = [closed(await open(tcp())), closed(await open(`ws://127.0.0.1:${http}/mqtt`))];
    await world.remove('devices.yaml');
    await Promise.all(ended);
    expect(await world.get(http, '/mqtt')).toMatchObject({ status: 503 });
  });
});

it('warns about several proxies without a store, and notifies clients of a shutdown', async () => {
  const port = await reservePort(2);
  const manifests = { 'a.yaml': manifest(broker('a', { port, anonymous: true })) };
  await using world = await startWorld({ manifests, proxies: 2, threads: 0, graceMs: 0 });
  expect(world.findings('MQTTProxy a')).toEqual(['MQTTStoreMissing spec.store']);
  const device = await open(`mqtt://127.0.0.1:${port}`);
  const reason = new Promise((resolve) => device.once('disconnect', ({ reasonCode }) => resolve(reasonCode)));
  await world.stopProxy(0);
  expect(await reason).toBe(0x8b);
  await world.until('the warning is gone', () => world.findings('MQTTProxy a').length === 0);
});
