// Clients that connect to the nodes themselves, over TCP and with HTTP/3 switched on by an upgrade.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { placeOf, workerNumbers } from '#hack/cluster/workers.ts';
import { get, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import { askTls } from '#test/support/fixtures/tls.ts';
import { kubectl, TestSpace, upgradeTo } from '#test/support/kubernetes/cluster.ts';

const addresses = workerNumbers.map((number) => placeOf(number).address);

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

afterAll(() => upgradeTo());

it('a node port serves on every node, with the same number for UDP', async () => {
  await upgradeTo({ proxy: { service: { type: 'NodePort' }, http3: true } });
  await expectServedAt(
    Number(await kubectl('get', 'service/easegress-proxy', '-o', 'jsonpath={.spec.ports[1].nodePort}')),
  );
});

it('host ports get UDP from an upgrade, and keep TCP', async () => {
  await upgradeTo({ proxy: { hostPort: { enabled: true } } });
  await upgradeTo({ proxy: { hostPort: { enabled: true }, http3: true } });
  await expectServedAt(443);
});
