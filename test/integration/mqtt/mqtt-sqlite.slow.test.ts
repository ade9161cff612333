// `easegress run` with `store.sqlite`, as a real process that is stopped, killed and started again.

import { expect, it } from 'vitest';
import { temporaryFolder } from '#test/conformance/tool.ts';
import { device, publishAll } from '#test/support/clients/mqtt-persistent.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { reservePort } from '#test/support/ports.ts';

function startGateway(port: number, stateDir: string): Promise<GatewayProcess> {
  const spec = { address: '127.0.0.1', port, anonymous: true, brokerMode: true, store: { sqlite: {} } };
  return GatewayProcess.start({ 'mqtt.yaml': manifest(object('MQTTProxy', 'devices', spec)) }, [
    '--state-dir',
    stateDir,
  ]);
}

it('a retained message survives a restart', async () => {
  using state = temporaryFolder();
  const port = await reservePort();
  await using first = await startGateway(port, state.path);
  const will = { topic: 'rooms/sensor', payload: 'offline', qos: 1, retain: true } as const;
  const { client } = await device('sensor', [port], { clean: true, will });
  await client.publishAsync('rooms/kitchen', '21.5', { qos: 1, retain: true });
  client.options.reconnectPeriod = 0;
  await first.shutDown();

  await using _second = await startGateway(port, state.path);
  const display = await device('display', [port], { clean: true });
  await display.client.subscribeAsync('rooms/#');
  await expect.poll(() => display.got.toSorted()).toEqual(['21.5', 'offline']);
});

it('kill -9 under load loses no acknowledged message, and repeats none of QoS 2', async () => {
  const [messages, kills] = [1500, 2];
  using state = temporaryFolder();
  await using gateways = new AsyncDisposableStack();
  const port = await reservePort();
  let gateway = gateways.use(await startGateway(port, state.path));
  const subscribers = [
    await device('v4', [port], { protocolVersion: 4 }),
    await device('v5', [port], { protocolVersion: 5 }),
  ];
  const absent = await device('absent', [port]);
  for (const { client } of [...subscribers, absent]) await client.subscribeAsync('load/+', { qos: 2 });
  await absent.client.endAsync();
  const publishers = [
    { qos: 1, ...(await device('a', [port], { protocolVersion: 4 })) },
    { qos: 2, ...(await device('b', [port], { protocolVersion: 5 })) },
    { qos: 2, ...(await device('c', [port], { protocolVersion: 4 })) },
  ] as const;

  const acknowledged: string[] = [];
  const load = Promise.all(publishers.map(({ client, qos }) => publishAll(client, qos, messages, acknowledged)));
  for (let kill = 1; kill <= kills; kill++) {
    const reached = acknowledged.length + messages / 3;
    await expect.poll(() => acknowledged.length, { interval: 1 }).toBeGreaterThan(reached);
    await gateway[Symbol.asyncDispose]();
    expect(acknowledged.length).toBeLessThan(publishers.length * messages);
    gateway = gateways.use(await startGateway(port, state.path));
  }
  await load;

  const ofQos2 = (texts: readonly string[]): string[] => texts.filter((text) => text.startsWith('2')).toSorted();
  for (const { got, resumed } of [...subscribers, await device('absent', [port])]) {
    await expect.poll(() => new Set(got).size).toBe(publishers.length * messages);
    expect(ofQos2(got)).toEqual(ofQos2(acknowledged));
    expect(resumed.at(-1)).toBe(true);
  }
});
