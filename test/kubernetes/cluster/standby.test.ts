// The BackendPolicy of the guide on failover, while its Deployment is scaled to zero and back under load.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { fencedBlocks } from '#hack/check/readme-run.ts';
import { expectNothingLost, under } from '#test/support/kubernetes/cluster-load.ts';
import { askAt, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';

const patiently = { timeout: 60_000, interval: 50 };

it('loses no request while a Deployment with a standby is scaled to zero and back', async () => {
  const space = await TestSpace.create();
  onTestFinished(async () => {
    await space.leave();
  });
  await Promise.all([space.echo('shop', { preStop: 5 }), space.echo('shop-readonly', { replicas: 1 })]);
  await space.ingress('shop', space.name, 'shop');
  const [policy] = fencedBlocks(readFileSync('docs/guides/failover.md', 'utf8'));
  await space.apply(policy?.text ?? '');
  await space.kubectl('wait', 'backendpolicy/shop', '--for=condition=Programmed', '--timeout=60s');
  const target = { address: await proxyAddress(), host: space.name };
  const responder = async (): Promise<string> => {
    const { status, body } = await askAt(target.address, target.host);
    return status !== 200 ? String(status) : body.includes('shop-readonly') ? 'standby' : 'main';
  };
  await expect.poll(responder, patiently).toBe('main');

  const result = await under(target, async () => {
    for (let round = 0; round < 2; round++) {
      await space.kubectl('scale', 'deployment/shop', '--replicas=0');
      await expect.poll(responder, patiently).toBe('standby');
      await expect.poll(() => space.kubectl('get', 'pods', '-l', 'app=shop', '-o', 'name'), patiently).toBe('');
      await sleep(1000);
      await space.kubectl('scale', 'deployment/shop', '--replicas=2');
      await space.kubectl('rollout', 'status', 'deployment/shop', '--timeout=60s');
      await expect.poll(responder, patiently).toBe('main');
    }
  });
  expectNothingLost(result);
});
