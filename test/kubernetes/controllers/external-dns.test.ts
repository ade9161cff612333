// external-dns derives records from the status that the operator writes. With `--policy=sync`, it deletes a record as soon
// as that status is missing, so even a short gap would take a site out of DNS.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { chartFolder, helm } from '#test/support/kubernetes/chart.ts';
import { Installation } from './installation.ts';

const address = '203.0.113.7';
const apiVersion = 'gateway.networking.k8s.io/v1';
const gateway = {
  apiVersion,
  kind: 'Gateway',
  metadata: { name: 'web' },
  spec: { gatewayClassName: 'easegress', listeners: [{ name: 'http', port: 80, protocol: 'HTTP' }] },
};

function route(kind: string, name: string, service = 'web'): object {
  const rules = [{ backendRefs: [{ name: service, port: 80 }] }];
  const spec = { parentRefs: [{ name: 'web' }], hostnames: [`${name}.shop.test`], rules };
  return { apiVersion, kind, metadata: { name }, spec };
}

it('publishes Ingresses and routes, and keeps their records through a change of leader and an upgrade', async () => {
  await using run = new AsyncDisposableStack();
  const cluster = await Installation.prepare(run);
  const release = (tag: string): Promise<string> => {
    const flags = ['-n', cluster.namespace.name, '--set', `gatewayAPI.enabled=true,image.tag=${tag}`];
    return helm(['upgrade', '--install', 'easegress', chartFolder, ...flags], '', { KUBECONFIG: cluster.kubeconfig });
  };
  const changes = async (): Promise<string[]> => {
    const log = await readFile(join(cluster.dir, 'external-dns.log'), 'utf8');
    const lines = [...log.matchAll(/(CREATE|UPDATE|DELETE)[^:]*: (\S+) \d+ IN A +(\S+)/g)];
    return lines.map((match) => match.slice(1).join(' ')).toSorted();
  };
  const expected = ['grpc', 'http', 'no-backend'].map((name) => `CREATE ${name}.shop.test ${address}`);
  /** The record of a new Ingress shows that an operator leads, and that external-dns has caught up. */
  const expectOnlyNewRecord = async (name: string): Promise<void> => {
    await cluster.kubectl('create', 'ingress', name, '--class=easegress', `--rule=${name}.shop.test/*=web:80`);
    expected.push(`CREATE ${name}.shop.test ${address}`);
    await expect.poll(changes, { timeout: 90_000, interval: 250 }).toEqual(expected.toSorted());
  };

  await release('one');
  await cluster.setStatus('service/easegress-proxy', { loadBalancer: { ingress: [{ ip: address }] } });
  await cluster.kubectl('create', 'service', 'clusterip', 'web', '--tcp=80');
  await cluster.apply(
    gateway,
    route('HTTPRoute', 'http'),
    route('GRPCRoute', 'grpc'),
    route('HTTPRoute', 'no-backend', 'missing'),
  );
  const sources = ['ingress', 'gateway-httproute', 'gateway-grpcroute'].map((name) => `--source=${name}`);
  cluster.startController(
    'external-dns',
    ...sources,
    `--kubeconfig=${cluster.kubeconfig}`,
    '--provider=inmemory',
    '--inmemory-zone=shop.test',
    '--policy=sync',
    '--interval=50ms',
  );
  const leader = await cluster.startOperator(1);
  const proxy = await cluster.startProxy(1);
  await expectOnlyNewRecord('installed');

  const successor = await cluster.startOperator(2);
  await cluster.fleet.stop(leader, 'SIGKILL');
  await expectOnlyNewRecord('new-leader');

  await release('two');
  await cluster.startOperator(3);
  await cluster.fleet.stop(successor);
  // With host ports, the old proxy stops before its replacement starts.
  await cluster.fleet.stop(proxy);
  await cluster.startProxy(2);
  await expectOnlyNewRecord('upgraded');

  // This shows that the test would have seen a lost record.
  await cluster.kubectl('delete', 'httproute/http');
  await expect.poll(changes).toEqual([...expected.toSorted(), `DELETE http.shop.test ${address}`]);
});
