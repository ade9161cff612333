// A client from outside the cluster, behind a load balancer that keeps its address and checks the health of the nodes.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { placeOf, workerNumbers } from '#hack/cluster/workers.ts';
import { askAt, kubectl, TestSpace, untilReplaced, upgradeTo } from '#test/support/kubernetes/cluster.ts';
import { expectNothingLost, under } from '#test/support/kubernetes/cluster-load.ts';
import { until } from '#test/support/until.ts';

/** An address of the first node's own namespace, which the workers see as a stranger's. */
const outsider = '198.51.100.7';
const address = '10.10.1.250';
const nodes = workerNumbers.map((number) => placeOf(number).address);

const office = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: office
  annotations: { nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8 }
spec:
  ingressClassName: easegress
  rules:
    - host: office.test
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }]
`;

/** Sends connections to the node ports in turn. A node changes its state after two checks, which are 3 s apart. */
async function startBalancer(): Promise<Disposable> {
  const { spec } = JSON.parse(await kubectl('get', 'service/easegress-proxy', '-o', 'json'));
  const isHealthy = async (node: string): Promise<boolean> =>
    spec.healthCheckNodePort === undefined || (await fetch(`http://${node}:${spec.healthCheckNodePort}/healthz`)).ok;
  const check = (): Promise<boolean[]> => Promise.all(nodes.map((node) => isHealthy(node).catch(() => false)));
  await until('a node is healthy', async () => (await check()).includes(true));
  let lastCheck = await check();
  let inService = lastCheck;
  const timer = setInterval(() => {
    void check().then((results) => {
      inService = results.map((result, index) => (result === lastCheck[index] ? result : inService[index] === true));
      lastCheck = results;
    });
  }, 3000);
  let turn = 0;
  const server = createServer((client) => {
    const usable = nodes.filter((_, index) => inService[index]);
    const node = connect({
      host: usable[turn++ % usable.length],
      port: spec.ports[0].nodePort,
      localAddress: outsider,
    });
    pipeline(client, node, client, () => {});
  });
  await once(server.listen(80, address), 'listening');
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      server.close();
    },
  };
}

/** The statuses that the outsider gets from the route for private networks, at all nodes in service. */
async function officeStatuses(): Promise<number[]> {
  const answers = await Promise.all(nodes.map(() => askAt(address, 'office.test')));
  return [...new Set(answers.map(({ status }) => status))];
}

beforeAll(async () => {
  execFileSync('ip', ['address', 'add', outsider, 'dev', 'lo']);
  const space = await TestSpace.create();
  await space.echo('web', { isSturdy: true });
  await space.ingress('web', 'outside.test', 'web');
  await space.apply(office);
});

afterAll(async () => {
  execFileSync('ip', ['address', 'del', `${outsider}/32`, 'dev', 'lo']);
  await upgradeTo();
});

it('the policy Cluster gives an outsider the private address of a node', async () => {
  await upgradeTo({ proxy: { service: { externalTrafficPolicy: 'Cluster' } } });
  using _balancer = await startBalancer();
  await expect.poll(officeStatuses).toEqual([200]);
});

it('by default, a list of private networks refuses an outsider, and a rollout loses no request', async () => {
  await upgradeTo();
  using _balancer = await startBalancer();
  await expect.poll(officeStatuses).toEqual([403]);
  const result = await under({ address, host: 'outside.test', timeoutMs: 20_000 }, () =>
    untilReplaced(inject('cluster').namespace, 'app.kubernetes.io/component=proxy', () =>
      upgradeTo({ proxy: { podAnnotations: { round: 'next' } } }),
    ),
  );
  console.log(`rollout: ${result.failed.length} of ${result.sent} requests failed`);
  expectNothingLost(result);
});
