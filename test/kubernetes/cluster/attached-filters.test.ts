// The README's pipeline before an ordinary Ingress, and the manual's GlobalFilter before all Ingresses, with the
// chart's default values. The only change is that the keys are inline, because the README's issuer does not exist.

import { readFileSync } from 'node:fs';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { expect, inject, it, onTestFinished } from 'vitest';
import { fencedBlocks } from '#hack/check/readme-run.ts';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { askAt, command, kubectl, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';

function example(page: string, word: string): string {
  return fencedBlocks(readFileSync(page, 'utf8')).find(({ text }) => text.includes(word))?.text ?? '';
}

const patiently = { timeout: 60_000, interval: 250 };

it('protects one Ingress with an annotation, and covers all with a GlobalFilter', async () => {
  const [address, space, other] = await Promise.all([proxyAddress(), TestSpace.create(), TestSpace.create()]);
  for (const each of [space, other]) {
    onTestFinished(async () => {
      await each.leave();
    });
    await each.echo('shop', { replicas: 1 });
    await each.ingress('shop', each.name, 'shop');
    await expect.poll(async () => (await askAt(address, each.name)).status, patiently).toBe(200);
  }

  const { privateKey, publicKey } = await generateKeyPair('ES256');
  const jwks = JSON.stringify({ keys: [await exportJWK(publicKey)] });
  await space.apply(
    example('README.md', 'kind: Ingress')
      .replace(/jwksUrl: .*/, `jwks: '${jwks}'`)
      .replace('shop.example', space.name),
  );
  const proxies = (
    await kubectl('get', 'pods', '-l', 'app.kubernetes.io/component=proxy', '-o', 'jsonpath={.items[*].status.podIP}')
  ).split(' ');
  expect(proxies).toHaveLength(2);
  for (const proxy of proxies)
    await expect.poll(async () => (await askAt(proxy, space.name)).status, patiently).toBe(401);
  expect((await askAt(address, other.name)).status).toBe(200);

  const askAs = async (sub: string, proxy = address) => {
    const token = await new SignJWT({ sub, aud: 'shop' })
      .setProtectedHeader({ alg: 'ES256' })
      .setExpirationTime('1h')
      .sign(privateKey);
    await using connection = new KeptConnection(80, proxy);
    return (await connection.ask(get('/', space.name, `Authorization: Bearer ${token}`))).status;
  };
  // The second proxy gets too few requests to reach the limit of 100 alone.
  const afterBurstOnFirst = async () => {
    for (let sent = 0; sent < 30; sent++) await askAs('ann', proxies[0]);
    return askAs('ann', proxies[1]);
  };
  expect(await askAs('ann')).toBe(200);
  await expect.poll(afterBurstOnFirst, { ...patiently, interval: 1000 }).toBe(429);
  expect(await askAs('bob')).toBe(200);

  const baseline = example('docs/guides/attach-filters.md', 'kind: GlobalFilter');
  await expect(space.apply(baseline.replace('easegress-system', space.name))).rejects.toThrow(
    "only the operator's namespace",
  );
  await command('kubectl', ['apply', '-f', '-'], baseline.replace('easegress-system', inject('cluster').namespace));
  const remove = async () => {
    await kubectl('delete', 'globalfilter/baseline', '--ignore-not-found');
  };
  onTestFinished(remove);
  const isCovered = async ({ name }: TestSpace) => (await askAt(address, name)).headers.has('x-content-type-options');
  for (const each of [space, other]) await expect.poll(() => isCovered(each), patiently).toBe(true);
  await kubectl('wait', 'globalfilter/baseline', '--for=jsonpath={.status.ancestors[0].conditions[0].reason}=Accepted');

  await remove();
  await expect.poll(() => isCovered(other), patiently).toBe(false);
});
