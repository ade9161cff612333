// The leader is killed: which replica holds the Lease, how soon a new object gets its status again, and whether
// anything else is affected.

import { setTimeout as sleep } from 'node:timers/promises';
import { KeptConnection } from '#test/support/clients/answers.ts';
import { release } from '#test/support/kubernetes/cluster-fleet.ts';
import { until } from '#test/support/gateway/fleet.ts';
import { Gateway, untilBody, type Bench } from './gateway.ts';
import { SteadyClient } from './steady.ts';
import { below, exactly, type Outcome } from './verdict.ts';
import { otherAddress } from './world.ts';

const address = '203.0.113.10';

export async function leader(bench: Bench): Promise<Outcome> {
  const { world } = bench;
  await world.grow(1000);
  await using gateway = await Gateway.create(bench, 2, ['--publish-status-address', address]);
  const { cluster } = gateway;
  const members = [await cluster.startOperator(1), await cluster.startOperator(2)];
  await announce(gateway, [0, 1]);
  await until('one leads', async () => (await holder(gateway)) !== '');
  const before = await holder(gateway);
  const at = before.includes(`@${cluster.addresses[0] ?? ''}:`) ? 0 : 1;
  await cluster.startProxy(1);
  await sleep(15_000);
  const hosts = Array.from({ length: 50 }, (_, n) => world.plain(n).host);
  await using client = new SteadyClient(gateway.port, hosts);
  const killed = members[at];
  if (killed === undefined) throw new Error(`nobody is ${before}`);
  await cluster.fleet.stop(killed, 'SIGKILL');
  await announce(gateway, [1 - at]);
  const began = performance.now();
  const name = `after-${Date.now()}`;
  const namespace = `${world.prefix}-0`;
  await world.createIngress(namespace, name, `${name}.bench.test`);
  await world.createBackend(namespace, name, [otherAddress]);
  await using connection = new KeptConnection(gateway.port);
  const slowest = changes(bench, connection, 10);
  const seconds = (): number => (performance.now() - began) / 1000;
  const held = until('the Lease is held again', async () => ![before, ''].includes(await holder(gateway)), 90).then(
    seconds,
  );
  const path = `/apis/networking.k8s.io/v1/namespaces/${namespace}/ingresses/${name}`;
  const told = until(
    'the new Ingress has its status',
    async () => hasAddress(await world.client.request({ path })),
    90,
  ).then(seconds);
  const [heldAfter, toldAfter, slowestMs] = await Promise.all([held, told, slowest]);
  await client.end();
  return {
    verdicts: [
      below('leader killed: the Lease is held again after', 20, heldAfter, ' s'),
      below('leader killed: a new Ingress has its status after', 30, toldAfter, ' s'),
      exactly('leader killed: requests that failed', 0, client.failed),
      below('leader killed: the slowest of 10 changes meanwhile', 12_000, slowestMs, ' ms'),
    ],
    measurements: [{ what: 'leader killed: requests sent', value: String(client.sent) }],
  };
}

/** Does what the endpoint controller would do for the headless Service of the operators. */
async function announce({ cluster }: Gateway, which: readonly number[]): Promise<void> {
  await cluster.namespace.apply({
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: `${release}-operator-a`, labels: { 'kubernetes.io/service-name': `${release}-operator` } },
    addressType: 'IPv4',
    endpoints: which.map((n) => ({ addresses: [cluster.addresses[n] ?? ''], conditions: { ready: true } })),
    ports: [],
  });
}

async function holder({ cluster }: Gateway): Promise<string> {
  const path = `/apis/coordination.k8s.io/v1/namespaces/${cluster.namespace.name}/leases/${release}-leader`;
  const lease = await cluster.namespace.client.request({ path }).catch(() => null);
  return (lease as { spec?: { holderIdentity?: string } } | null)?.spec?.holderIdentity ?? '';
}

async function changes({ world }: Bench, connection: KeptConnection, count: number): Promise<number> {
  let slowest = 0;
  for (let n = 0; n < count; n++) {
    const app = world.plain(200 + n);
    await world.lead(app, 'other');
    slowest = Math.max(slowest, await untilBody(connection, app.host, `200 ${otherAddress}`));
    await sleep(1000);
  }
  return slowest;
}

function hasAddress(ingress: unknown): boolean {
  const { status } = ingress as { status?: { loadBalancer?: { ingress?: { ip?: string }[] } } };
  return status?.loadBalancer?.ingress?.[0]?.ip === address;
}
