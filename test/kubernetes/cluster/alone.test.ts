// The data plane on its own: nothing is left to tell proxies what to serve, and each of them is killed.

import { expect, it } from 'vitest';
import { askAt, control, kubectl, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';
import { processesOf } from '#test/support/kubernetes/node-processes.ts';
import { until } from '#test/support/until.ts';

/** Of twenty connections some reach either proxy. */
async function bothServe(address: string, host: string): Promise<boolean> {
  const answers = Array.from({ length: 20 }, () => askAt(address, host).catch(() => null));
  return (await Promise.all(answers)).every((answer) => answer?.status === 200);
}

it('a proxy that is killed in its Pod serves again from its volume, without operators and without an API server', async () => {
  const space = await TestSpace.create();
  await space.echo('web');
  const host = `${space.name}.alone.test`;
  await space.ingress('web', host, 'web');
  const address = await proxyAddress();
  await until('proxies of earlier rollouts are gone', async () => (await processesOf('proxy')).length === 2);
  await until('both serve', () => bothServe(address, host));
  await kubectl('scale', 'deployment/easegress-operator', '--replicas=0');
  await kubectl('wait', '--for=delete', 'pod', '-l', 'app.kubernetes.io/component=operator', '--timeout=60s');
  await control('kube-apiserver', 'stop');
  try {
    const killed = await processesOf('proxy');
    expect(killed).toHaveLength(2);
    for (const pid of killed) process.kill(pid, 'SIGKILL');
    const again = async (): Promise<boolean> => {
      const pids = await processesOf('proxy');
      return pids.length === 2 && pids.every((pid) => !killed.includes(pid));
    };
    await until('the kubelet has started them again', again);
    await until('both serve again', () => bothServe(address, host));
  } finally {
    await control('kube-apiserver', 'start');
    await kubectl('scale', 'deployment/easegress-operator', '--replicas=2');
    await kubectl('rollout', 'status', 'deployment/easegress-operator', '--timeout=120s');
  }
  await space.ingress('after', `after-${host}`, 'web');
  await until('operators lead again', () => bothServe(address, `after-${host}`));
});
