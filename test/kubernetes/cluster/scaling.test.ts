// Changes to the number of Pods, or to where the only Pod may run, under load.

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from 'vitest';
import { askAt, command, kubectl, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';
import { expectNothingLost, under, type LoadTarget } from '#test/support/kubernetes/cluster-load.ts';
import { silence } from '#test/support/kubernetes/node-processes.ts';
import { until } from '#test/support/until.ts';

const chart = join(import.meta.dirname, '../../../charts/easegress');
let space: TestSpace;
let target: LoadTarget;
let revision: string;

/** Changes the release as a user does it, and waits for its Pods. */
async function upgrade(...values: string[]): Promise<void> {
  const { namespace } = inject('cluster');
  const flags = ['--namespace', namespace, '--reuse-values', '--wait', '--timeout', '110s'];
  await command('helm', ['upgrade', 'easegress', chart, ...flags, ...values.flatMap((value) => ['--set', value])]);
}

async function replicas(): Promise<string> {
  return kubectl('get', 'deployment/easegress-proxy', '-o', 'jsonpath={.spec.replicas}');
}

async function proxies(): Promise<string[]> {
  return (await kubectl('get', 'pods', '-l', 'app.kubernetes.io/component=proxy', '-o', 'name')).trim().split('\n');
}

beforeAll(async () => {
  space = await TestSpace.create();
  await space.echo('web', { replicas: 3, preStop: 5 });
  await space.ingress('web', 'scaling.test', 'web');
  target = { address: await proxyAddress(), host: 'scaling.test' };
  await until('it is served', async () => (await askAt(target.address, target.host)).status === 200);
  const { namespace } = inject('cluster');
  const history = await command('helm', ['history', 'easegress', '--namespace', namespace, '-o', 'json']);
  revision = String((JSON.parse(history) as { revision: number }[]).at(-1)?.revision);
});

afterAll(async () => {
  const { namespace } = inject('cluster');
  await command('helm', ['rollback', 'easegress', revision, '--namespace', namespace, '--wait', '--timeout', '110s']);
  // Terminating Pods use their grace period, and the next test counts proxies.
  await until('the former ones are gone', async () => (await proxies()).length === 2, 100);
});

describe('the gateway', () => {
  it('loses no request while a backend is scaled from three Pods to one', async () => {
    const result = await under(target, async () => {
      await space.kubectl('scale', 'deployment/web', '--replicas=1');
      const pods = async (): Promise<number> =>
        (await space.kubectl('get', 'pods', '-l', 'app=web', '-o', 'name')).trim().split('\n').length;
      await until('one is left', async () => (await pods()) === 1, 60);
    });
    expectNothingLost(result);
  });

  it('loses only requests that cannot be retried when a Pod goes silent, as if its node had died', async () => {
    await space.kubectl('scale', 'deployment/web', '--replicas=3');
    await space.kubectl('rollout', 'status', 'deployment/web', '--timeout=60s');
    const pods = await space.kubectl('get', 'pods', '-l', 'app=web', '-o', 'jsonpath={.items[*].metadata.name}');
    const [silent = ''] = pods.split(' ');
    // It never becomes ready again, and a retry of this test would wait for it.
    onTestFinished(async () => {
      await space.kubectl('delete', 'pod', silent, '--wait=false');
    });
    const { sent, ok, failed } = await under(target, async () => {
      await silence(silent);
      await sleep(60_000);
    });
    expect(failed.filter((line) => !line.includes(` POST ${target.host} 504 `))).toEqual([]);
    expect(ok + failed.length).toBe(sent);
    // Only the requests that were in flight to that Pod.
    expect(failed.length).toBeLessThanOrEqual(10);
  });

  it('loses no request while the port of a Service is renamed', async () => {
    const rename = async (name: string): Promise<void> => {
      const body = JSON.stringify([{ op: 'replace', path: '/spec/ports/0/name', value: name }]);
      await space.kubectl('patch', 'service/web', '--type=json', '-p', body);
      await sleep(1000);
    };
    expectNothingLost(await under(target, () => rename('web').then(() => rename('http'))));
  });

  it('loses no request while an autoscaler takes over, starting from the existing proxies', async () => {
    await upgrade('proxy.replicaCount=3');
    const seen = new Set<string>();
    const result = await under(target, async () => {
      await upgrade('proxy.autoscaling.enabled=true');
      for (let second = 0; second < 20; second++) {
        seen.add(await replicas());
        await sleep(1000);
      }
    });
    expectNothingLost(result);
    expect([...seen]).toEqual(['3']);
  });

  it('loses no request during the grace period when the only proxy of a drained node terminates', async () => {
    // Helm deletes the autoscaler after it has scaled the Deployment, so the autoscaler could restore its minimum.
    await kubectl('delete', 'horizontalpodautoscaler/easegress-proxy', '--ignore-not-found');
    const values = ['autoscaling.enabled=false', 'replicaCount=1', 'graceSeconds=40'];
    await upgrade(...values.map((value) => `proxy.${value}`));
    const node = (await command('kubectl', ['get', 'nodes', '-o', 'name'])).trim();
    await command('kubectl', ['cordon', node]);
    try {
      await until('there is one', async () => (await proxies()).length === 1, 60);
      const [pod = ''] = await proxies();
      const result = await under(target, async () => {
        await kubectl('delete', pod, '--wait=false');
        await sleep(33_000);
      });
      expectNothingLost(result);
    } finally {
      await command('kubectl', ['uncordon', node]);
    }
  });
});
