// Two gateways share one Valkey. The first is killed while clients of both are publishing and receiving.

import { expect, it } from 'vitest';
import { device, publishAll } from '#test/support/clients/mqtt-persistent.ts';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { isFullRun } from '#test/support/full-run.ts';
import { reservePort } from '#test/support/ports.ts';
import { startValkey, valkeyIsMissing } from '#test/support/servers/valkey-server.ts';

/** The number of messages that each publisher sends. */
const messages = isFullRun ? 3000 : 500;

function startGateway(port: number, store: string): Promise<GatewayProcess> {
  const spec = { port, anonymous: true, brokerMode: true, store: { redis: { address: store } } };
  const object = {
    apiVersion: 'easegress.megaease.com/v1alpha1',
    kind: 'MQTTProxy',
    metadata: { name: 'devices' },
    spec,
  };
  return GatewayProcess.start({ 'mqtt.yaml': JSON.stringify(object) });
}

const missing = valkeyIsMissing();

it.skipIf(missing !== '')(`a proxy that is killed under load loses no acknowledged message${missing}`, async () => {
  await using valkey = await startValkey();
  const [first, second] = [await reservePort(), await reservePort()];
  const starting = [startGateway(first, valkey.address), startGateway(second, valkey.address)] as const;
  await using doomed = await starting[0];
  await using _survivor = await starting[1];
  for (const port of [first, second]) await device(`probe-${port}`, [port], { clean: true });

  const [moving, staying] = [[first, second], [second]];
  const subscribers = [
    await device('moving-4', moving, { protocolVersion: 4 }),
    await device('moving-5', moving, { protocolVersion: 5 }),
    await device('staying', staying, { protocolVersion: 5 }),
  ];
  for (const { client } of subscribers) await client.subscribeAsync('load/+', { qos: 2 });
  const watcher = await device('watcher', staying);
  await watcher.client.subscribeAsync('gone', { qos: 1 });
  await device('stranded', [first], { will: { topic: 'gone', payload: 'stranded', qos: 1 }, reconnectPeriod: 0 });
  const publishers = [
    { qos: 1, ...(await device('a', moving, { protocolVersion: 4 })) },
    { qos: 2, ...(await device('b', moving, { protocolVersion: 5 })) },
    { qos: 2, ...(await device('c', staying, { protocolVersion: 4 })) },
  ] as const;

  const acknowledged: string[] = [];
  const load = Promise.all(publishers.map(({ client, qos }) => publishAll(client, qos, messages, acknowledged)));
  await expect.poll(() => acknowledged.length, { interval: 1 }).toBeGreaterThan(messages / 2);
  await doomed[Symbol.asyncDispose]();
  await load;

  expect(acknowledged).toHaveLength(publishers.length * messages);
  const ofQos2 = (texts: readonly string[]): string[] => texts.filter((text) => text.startsWith('2')).toSorted();
  const absent = (texts: readonly string[], from: ReadonlySet<string>) => texts.filter((text) => !from.has(text));
  for (const { got } of subscribers) {
    await expect.poll(() => absent(acknowledged, new Set(got))).toEqual([]);
    expect(ofQos2(got)).toEqual(ofQos2(acknowledged));
  }
  // This shows that the kill interrupted them.
  const moved = [...subscribers.slice(0, 2), ...publishers.slice(0, 2)];
  expect(moved.map(({ resumed }) => resumed)).toEqual(moved.map(() => [false, true]));
  // The will waits 10 s for the lease. The store's own tests shorten that.
  if (isFullRun) await expect.poll(() => watcher.got).toEqual(['stranded']);
});
