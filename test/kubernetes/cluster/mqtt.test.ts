// MQTT as the chart installs it. The cluster has no Redis, so each of the two proxies is a separate broker.

import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { afterAll, beforeAll, expect, inject, it, onTestFinished, vi } from 'vitest';
import { statusCommand } from '#operator/commands/status/status.ts';
import { command, kubectl, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';

const chart = join(import.meta.dirname, '../../../charts/easegress');
const pollOptions = { timeout: 60_000, interval: 500 };
let space: TestSpace;

function helm(...args: string[]): Promise<string> {
  return command('helm', [...args, '--namespace', inject('cluster').namespace, '--wait', '--timeout', '180s']);
}

beforeAll(async () => {
  space = await TestSpace.create();
  const ports = [
    { name: 'http', port: 80 },
    { name: 'https', port: 443, https: true },
    { name: 'mqtt', port: 1883, mqttNamespace: space.name },
  ];
  const values = [
    '--set',
    'mqtt.enabled=true,mqttApi.enabled=true,proxy.replicaCount=1',
    '--set-json',
    `proxy.ports=${JSON.stringify(ports)}`,
  ];
  await helm('upgrade', 'easegress', chart, '--reuse-values', ...values);
  const spec = { port: 1883, anonymous: true, brokerMode: true };
  await space.apply([
    { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'MQTTProxy', metadata: { name: 'devices' }, spec },
  ]);
  await space.kubectl('wait', 'mqttproxy/devices', '--for=condition=Programmed', '--timeout=90s');
});

afterAll(async () => {
  await helm('rollback', 'easegress');
  await space.leave();
});

it('delivers the messages of a client and of a service through the Services', async () => {
  const url = `mqtt://${await proxyAddress()}:1883`;
  const client = await vi.waitFor(
    () => connectAsync(url, { reconnectPeriod: 0, connectTimeout: 5000 }, false),
    pollOptions,
  );
  onTestFinished(() => client.endAsync(true));
  const received = new Set<string>();
  client.on('message', (_topic, payload) => received.add(payload.toString()));
  await client.subscribeAsync('rooms/#', { qos: 1 });
  await client.publishAsync('rooms/kitchen', '21.5', { qos: 1 });
  await expect.poll(() => [...received]).toEqual(['21.5']);

  await space.kubectl('create', 'role', 'publish', '--verb=update', '--resource=mqttproxies');
  await space.kubectl('create', 'serviceaccount', 'publish');
  await space.kubectl('create', 'rolebinding', 'publish', '--role=publish', `--serviceaccount=${space.name}:publish`);
  const token = (await space.kubectl('create', 'token', 'publish')).trim();
  const api = await kubectl('get', 'service/easegress-mqtt-api', '-o', 'jsonpath={.spec.clusterIP}');
  await vi.waitFor(async () => {
    const response = await fetch(`http://${api}/apis/v2/mqttproxy/devices/topics/publish?namespace=${space.name}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify({ topic: 'rooms/hall', qos: 1, payload: 'on' }),
      signal: AbortSignal.timeout(10_000),
    });
    expect(await response.json()).toEqual({ subscribed: true });
  }, pollOptions);
  await expect.poll(() => [...received]).toEqual(['21.5', 'on']);
});

it('serves a broker without a store, because the chart runs one proxy', async () => {
  const flags = ['--kubeconfig', inject('cluster').kubeconfig, '-n', space.name];
  await vi.waitFor(async () => {
    const { out } = await runCommand(statusCommand, flags);
    expect(out).toMatch(/MQTTProxy +\S+\/devices +True +True +True/);
    expect(out).not.toContain('common store');
  }, pollOptions);
});
