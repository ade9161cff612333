// The two BackendPolicies and the error pages of the manual, with the chart's default values.

import { readFileSync } from 'node:fs';
import { expect, inject, it, onTestFinished } from 'vitest';
import { fencedBlocks } from '#hack/check/readme-run.ts';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { askAt, command, kubectl, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';

const patiently = { timeout: 60_000, interval: 250 };

it('gives all Ingresses retries and compression, ejects no Pod for a common failure, and lets a Service override one field', async () => {
  const [ofClass = '', ofService = ''] = fencedBlocks(readFileSync('docs/guides/backend-policy.md', 'utf8')).map(
    ({ text }) => text,
  );
  expect(ofClass.trim().split('\n').length).toBeLessThanOrEqual(10);
  const [team, other] = await Promise.all([TestSpace.create(), TestSpace.create()]);
  const proxy = await kubectl(
    'get',
    'pods',
    '-l',
    'app.kubernetes.io/component=proxy',
    '-o',
    'jsonpath={.items[0].status.podIP}',
  );
  for (const space of [team, other]) {
    onTestFinished(async () => {
      await space.leave();
    });
    await space.echo('shop');
    await space.ingress('shop', space.name, 'shop');
    await expect.poll(async () => (await askAt(proxy, space.name)).status, patiently).toBe(200);
  }

  await expect(team.apply(ofClass.replace('easegress-system', team.name))).rejects.toThrow(
    "only the operator's namespace",
  );
  await command('kubectl', ['apply', '-f', '-'], ofClass.replace('easegress-system', inject('cluster').namespace));
  onTestFinished(async () => {
    await kubectl('delete', 'backendpolicy/defaults', '--ignore-not-found');
  });
  await team.apply(ofService);
  for (const condition of ['condition=Programmed', 'jsonpath={.status.ancestors[0].conditions[0].reason}=Accepted']) {
    await kubectl('wait', 'backendpolicy/defaults', `--for=${condition}`, '--timeout=60s');
    await team.kubectl('wait', 'backendpolicy/shop', `--for=${condition}`, '--timeout=60s');
  }

  const counted = async (series: RegExp, { name }: TestSpace): Promise<number> => {
    const lines = (await (await fetch(`http://${proxy}:9090/metrics`)).text()).split('\n');
    return Number(
      lines
        .find((line) => series.test(line) && line.includes(name))
        ?.split(' ')
        .at(-1) ?? 0,
    );
  };
  await using connection = new KeptConnection(80, proxy);
  for (const [space, retries] of [
    [other, 2],
    [team, 1],
  ] as const) {
    const { headers } = await connection.ask(get('/', space.name, 'Accept-Encoding: gzip'));
    expect(headers.get('content-encoding')).toEqual(['gzip']);
    const fail = () => connection.ask(get('/?status=500', space.name));
    await fail();
    await expect.poll(() => counted(/^easegress_upstream_events_total.*"retry"/, space), patiently).toBe(retries);
    for (let sent = 0; sent < 10; sent++) await fail();
    // Both Pods fail alike, so neither is to blame.
    expect(await counted(/^easegress_upstream_ejections_total/, space)).toBe(0);
  }
});

it('gives an error page to a host without a route', async () => {
  const [pages] = fencedBlocks(readFileSync('docs/reference/filters/error-pages.md', 'utf8'));
  await command('kubectl', ['apply', '-f', '-'], pages?.text.replace('easegress-system', inject('cluster').namespace));
  onTestFinished(async () => {
    await kubectl('delete', 'globalfilter/error-pages', '--ignore-not-found');
  });
  const address = await proxyAddress();
  await expect
    .poll(() => askAt(address, 'nowhere.test', '/cart'), patiently)
    .toMatchObject({ status: 404, body: '<h1>There is no page at /cart</h1>' });
});
