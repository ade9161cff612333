// Everyday operations on a cluster under load. No client may notice them.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import {
  askAt,
  command,
  control,
  kubectl,
  proxyAddress,
  TestSpace,
  untilReplaced,
} from '#test/support/kubernetes/cluster.ts';
import { expectNothingLost, under, type LoadTarget } from '#test/support/kubernetes/cluster-load.ts';
import { processesOf } from '#test/support/kubernetes/node-processes.ts';
import { until } from '#test/support/until.ts';
import { cachedHost, openSites } from './sites.ts';

let space: TestSpace;
let sites: LoadTarget[];
let address = '';

beforeAll(async () => {
  space = await TestSpace.create();
  await space.echo('web', { replicas: 4, preStop: 5 });
  sites = await openSites(space);
  address = await proxyAddress();
});

// control-plane.test.ts opens the same hosts, and would lose them to this older namespace.
afterAll(() => space.leave());

/** Waits until the new Pods are ready and the old Pods are gone. */
function rollout(namespace: string, deployment: string, selector: string): Promise<void> {
  const inNamespace = ['--namespace', namespace, 'rollout'];
  return untilReplaced(namespace, selector, async () => {
    await command('kubectl', [...inNamespace, 'restart', `deployment/${deployment}`]);
    await command('kubectl', [...inNamespace, 'status', `deployment/${deployment}`, '--timeout=60s']);
  });
}

/** False while a budget forbids it. */
async function evictPod(name: string): Promise<boolean> {
  const { namespace } = inject('cluster');
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
  const line = ['create', '--raw', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, '-f', '-'];
  try {
    await command('kubectl', line, JSON.stringify(eviction));
    return true;
  } catch (error) {
    if (!String(error).includes('disruption budget')) throw error;
    return false;
  }
}

const componentLabel = (component: string): string => `app.kubernetes.io/component=${component}`;

async function podsOf(component: string, path: string): Promise<string[]> {
  const reported = await kubectl(
    'get',
    'pods',
    '-l',
    componentLabel(component),
    '-o',
    `jsonpath={range .items[*]}{${path}}{"\\n"}{end}`,
  );
  return reported.trim().split('\n');
}

describe('the gateway', () => {
  it('loses no request while the Pods of a backend are replaced', async () => {
    expectNothingLost(await under(sites, () => rollout(space.name, 'web', 'app=web')));
  });

  it('loses no request while a cache is purged', async () => {
    const isHit = async (): Promise<boolean> =>
      String((await askAt(address, cachedHost, '/news')).headers.get('cache-status')).includes('; hit');
    await until('the page is cached', isHit);
    const cli = join(import.meta.dirname, '../../../operator/cli.ts');
    const env = { ...process.env, KUBECONFIG: inject('cluster').kubeconfig };
    const result = await under(sites, async () => {
      for (let n = 0; n < 20; n++) await isHit();
      await promisify(execFile)(process.execPath, [cli, 'purge', 'cached', '-n', space.name, '--all'], { env });
    });
    expect(await isHit()).toBe(false);
    expectNothingLost(result);
  });

  it('loses no request while the proxies are replaced', async () => {
    const { namespace } = inject('cluster');
    const result = await under(sites, () => rollout(namespace, 'easegress-proxy', componentLabel('proxy')));
    expectNothingLost(result);
    // Clients on keep-alive connections were told to reconnect.
    expect(result.moved).toBeGreaterThan(0);
  });

  it('loses no request while the operators are replaced', async () => {
    const { namespace } = inject('cluster');
    const result = await under(sites, () => rollout(namespace, 'easegress-operator', componentLabel('operator')));
    expectNothingLost(result);
    await space.ingress('after', 'after.test', 'web');
    await until('a new Ingress is served', async () => (await askAt(address, 'after.test')).status === 200);
  });

  it('loses no request while all its Pods are evicted as in a node drain, one by one as the budgets allow', async () => {
    const all = 'app.kubernetes.io/component in (operator, proxy)';
    let refused = 0;
    const result = await under(sites, () =>
      untilReplaced(inject('cluster').namespace, all, async () => {
        const pods = (await kubectl('get', 'pods', '-l', all, '-o', 'name')).trim().split('\n');
        const evicted = pods.map((pod) => until(`${pod} may go`, () => evict(pod.replace(/^pod./, '')), 60));
        await Promise.all(evicted);
      }),
    );
    async function evict(name: string): Promise<boolean> {
      const done = await evictPod(name);
      if (!done) refused++;
      return done;
    }
    expectNothingLost(result);
    expect(refused).toBeGreaterThan(0);
    await kubectl('rollout', 'status', 'deployment/easegress-operator', '--timeout=60s');
    await kubectl('rollout', 'status', 'deployment/easegress-proxy', '--timeout=60s');
  });

  it('loses no request while the leading operator is killed, and another operator takes over writing status', async () => {
    const holder = await kubectl('get', 'lease/easegress-leader', '-o', 'jsonpath={.spec.holderIdentity}');
    const pods = await podsOf('operator', '.metadata.name} {.metadata.uid');
    const [leader = ''] = pods.find((pod) => holder.includes(pod.split(' ')[1] ?? '-'))?.split(' ') ?? [];
    expect(leader).not.toBe('');
    const result = await under(sites, async () => {
      // The leader gets no chance to release its Lease.
      const killed = await processesOf('operator', leader);
      expect(killed).toHaveLength(1);
      for (const pid of killed) process.kill(pid, 'SIGKILL');
      await space.ingress('later', 'later.test', 'web');
      await until(
        'the new leader writes status',
        async () => {
          const path = 'jsonpath={.status.loadBalancer.ingress[0].ip}';
          return (await space.kubectl('get', 'ingress/later', '-o', path)) === address;
        },
        45,
      );
    });
    expectNothingLost(result);
    await kubectl('rollout', 'status', 'deployment/easegress-operator', '--timeout=60s');
  });

  it('loses no request while the kubelet is down and objects change', async () => {
    const restarts = (): Promise<string[]> => podsOf('proxy', '.status.containerStatuses[0].restartCount');
    const before = await restarts();
    const result = await under(sites, async () => {
      await control('kubelet', 'stop');
      await space.ingress('meanwhile', 'meanwhile.test', 'web');
      await until('it is served', async () => (await askAt(address, 'meanwhile.test')).status === 200);
    });
    await control('kubelet', 'start');
    expectNothingLost(result);
    // The kubelet adopts its Pods again instead of restarting them. At first it reports all of them as unready, so no
    // Service has an endpoint. The responses during that time are not checked here.
    await space.kubectl('scale', 'deployment/web', '--replicas=5');
    await space.kubectl('rollout', 'status', 'deployment/web', '--timeout=60s');
    expect(await restarts()).toEqual(before);
  });
});
