// `helm upgrade` of an application renames its Service and edits its routes, beside slow logins and uploads.

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { KeptConnection } from '#test/support/clients/answers.ts';
import { attaching } from '#test/support/fixtures/attached.ts';
import { hostRule, ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { expectNothingLost, under } from '#test/support/kubernetes/cluster-load.ts';
import { askAt, command, proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';
import { until } from '#test/support/until.ts';

const name = 'shop-{{ .Release.Revision }}';
const site = (host: string, paths: Record<string, string>, meta = {}) =>
  ingress(host, { ingressClassName: 'easegress', rules: [hostRule(`${host}.test`, paths)] }, meta);
const ports = [{ name: 'http', port: 80, targetPort: 'http' }];
const url = 'http://web.{{ .Release.Namespace }}.svc.cluster.local/?delay=20s';
const application = manifest(
  { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { selector: { app: 'web' }, ports } },
  object('Filter', 'login', { kind: 'ForwardAuth', url, timeout: '60s' }),
  object('BackendPolicy', 'uploads', { targetRefs: [{ kind: 'Ingress', name: 'store' }], bufferRequests: true }),
  site('store', { [`/${name}`]: name, '/': name }),
  site('account', { [`/${name}`]: name, '/': name }, attaching('Filter/login')),
);

async function slowUpload(address: string) {
  await using connection = new KeptConnection(80, address);
  const answer = connection.ask('POST / HTTP/1.1\r\nHost: store.test\r\nContent-Length: 20000\r\n\r\n');
  for (let second = 0; second < 20; second++) connection.raw.send(await sleep(1000, 'x'.repeat(1000)));
  return await answer;
}

it('an application renames its Service, also during a long compile, and no request is lost', async () => {
  const [space, neighbour, address] = [await TestSpace.create(), await TestSpace.create(), await proxyAddress()];
  const chart = await mkdtemp(join(tmpdir(), 'easegress-application-'));
  onTestFinished(async () => {
    await Promise.all([space.leave(), neighbour.leave(), rm(chart, { recursive: true })]);
  });
  await mkdir(join(chart, 'templates'));
  await writeFile(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
  await writeFile(join(chart, 'templates', 'all.yaml'), `# The application.\n${application}`);
  const upgrade = () => command('helm', ['upgrade', '--install', 'shop', chart, '--namespace', space.name]);
  for (const each of [space, neighbour]) await each.echo('web', { replicas: 1, isSturdy: true });
  const hosts = (team: number) =>
    Array.from({ length: 10 }, (_, host) => hostRule(`h${host}.team-${team}.test`, { '/': 'web' }));
  await neighbour.apply(
    Array.from({ length: 300 }, (_, team) =>
      ingress(`team-${team}`, { ingressClassName: 'easegress', rules: hosts(team) }),
    ),
  );
  await upgrade();
  await space.kubectl(
    'wait',
    'ingress/store',
    'ingress/account',
    '--for=jsonpath={.status.loadBalancer.ingress}',
    '--timeout=120s',
  );
  await until('the login works', async () => (await askAt(address, 'account.test')).status === 200, 90);

  const slow: Promise<{ status: number }>[] = [];
  const result = await under({ address, host: 'store.test' }, async () => {
    for (let round = 1; round <= 6; round++) {
      slow.push(slowUpload(address), askAt(address, 'account.test'));
      const policy = { targetRefs: [{ kind: 'Service', name: 'web' }], timeout: `${round}m` };
      // The neighbour's policy compiles its 3,000 hosts again.
      await Promise.all([upgrade(), round % 2 === 0 && neighbour.apply([object('BackendPolicy', 'all', policy)])]);
      await sleep(2000);
    }
    await Promise.all(slow);
  });
  expectNothingLost(result);
  expect((await Promise.all(slow)).map(({ status }) => status)).toEqual(slow.map(() => 200));
});
