// Clients that connect to the nodes themselves, over TCP and with HTTP/3 switched on by an upgrade.

import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { placeOf, workerNumbers } from '#hack/cluster/workers.ts';
import { get, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import { askTls } from '#test/support/fixtures/tls.ts';
import { command, kubectl, TestSpace } from '#test/support/kubernetes/cluster.ts';

const chart = join(import.meta.dirname, '../../../charts/easegress');
const addresses = workerNumbers.map((number) => placeOf(number).address);

/** Values that are not given return to their defaults. */
function upgrade(...values: string[]): Promise<string> {
  const flags = ['--namespace', inject('cluster').namespace, '--reset-values', '--wait', '--timeout', '120s'];
  return command('helm', ['upgrade', 'easegress', chart, ...flags, ...values.flatMap((value) => ['--set', value])]);
}

async function expectServedAt(port: number): Promise<void> {
  using quic = new RawQuic();
  for (const host of addresses) {
    const statuses = async () => {
      const connection = await quic.dial({ address: `${host}:${port}`, name: 'a.test' });
      const tcp = await askTls({ host, port, servername: 'a.test' });
      return [tcp.text.slice(9, 12), responseOf(await quic.ask(connection, get()))[':status']];
    };
    await expect.poll(statuses, { timeout: 90_000, interval: 1000 }).toEqual(['200', '200']);
  }
}

beforeAll(async () => {
  const space = await TestSpace.create();
  await space.echo('web');
  await space.ingress('web', 'a.test', 'web');
});

afterAll(() => upgrade());

it('a node port serves on every node, with the same number for UDP', async () => {
  await upgrade('proxy.service.type=NodePort', 'proxy.http3=true');
  await expectServedAt(
    Number(await kubectl('get', 'service/easegress-proxy', '-o', 'jsonpath={.spec.ports[1].nodePort}')),
  );
});

it('host ports get UDP from an upgrade, and keep TCP', async () => {
  await upgrade('proxy.hostPort.enabled=true');
  await upgrade('proxy.hostPort.enabled=true', 'proxy.http3=true');
  await expectServedAt(443);
});
