// The chart in a cluster whose node, Pods and Services have only IPv6 addresses.

import { beforeAll, expect, inject, it } from 'vitest';
import { meshServiceLabel } from '#operator/features/mesh/resources/pod.ts';
import { get, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import {
  askAt,
  command,
  kubectl,
  proxyAddress,
  TestSpace,
  untilReplaced,
  upgradeTo,
} from '#test/support/kubernetes/cluster.ts';
import { expectNothingLost, under } from '#test/support/kubernetes/cluster-load.ts';
import { openSites } from '../cluster/sites.ts';

const apiVersion = 'easegress.megaease.com/v1alpha1';
const poll = { timeout: 60_000, interval: 500 };
let space: TestSpace;
let address = '';

beforeAll(async () => {
  space = await TestSpace.create();
  await space.echo('web');
  address = await proxyAddress();
});

it('serves an Ingress from Pods, and writes the address to its status', async () => {
  await space.ingress('a', 'a.test', 'web');
  await expect.poll(async () => (await askAt(address, 'a.test')).status, poll).toBe(200);
  expect(JSON.parse((await askAt(address, 'a.test')).body).headers['X-Forwarded-For']).toEqual([
    expect.stringMatching(/^fd00:/),
  ]);
  await space.kubectl('wait', 'ingress/a', '--for=jsonpath={.status.loadBalancer.ingress[0].ip}=fd00:11::1');
  expect(await command('helm', ['test', 'easegress', '-n', inject('cluster').namespace])).toContain('Succeeded');
});

it('loses no request in an upgrade', async () => {
  const values = { functions: { namespaces: [space.name] }, mesh: { enabled: true }, proxy: { http3: true } };
  const upgrade = () =>
    untilReplaced(inject('cluster').namespace, 'app.kubernetes.io/component=operator', () => upgradeTo(values));
  expectNothingLost(await under(await openSites(space), upgrade));
});

it('serves HTTP/3', async () => {
  using quic = new RawQuic();
  const status = async () =>
    responseOf(await quic.ask(await quic.dial({ address: `[${address}]:443`, name: 'a.test' }), get()))[':status'];
  await expect.poll(status, poll).toBe('200');
});

it('runs an inline function', async () => {
  const spec = {
    runtime: 'inline',
    source: { inline: "export default () => new Response('ok')" },
    route: { hosts: ['f.test'] },
  };
  await space.apply([{ apiVersion, kind: 'FunctionSpec', metadata: { name: 'f' }, spec }]);
  await expect.poll(async () => (await askAt(address, 'f.test')).body, poll).toBe('ok');
});

it('routes through a sidecar', async () => {
  const metadata = { name: 'stock', labels: { [meshServiceLabel]: 'stock' } };
  const containers = [{ name: 'echo', image: inject('cluster').echo, ports: [{ containerPort: 3000 }] }];
  await space.apply([
    { apiVersion, kind: 'ServiceMesh', metadata, spec: { services: [{ name: 'stock' }] } },
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: metadata.labels, ports: [{ port: 80, targetPort: 3000 }] },
    },
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: { serviceAccountName: 'stock', containers } },
  ]);
  const annotation = '--annotation=easegress.ingress.kubernetes.io/mesh=true';
  await space.kubectl('create', 'ingress', 'mesh', '--class=easegress', '--rule=mesh.test/*=stock:80', annotation);
  await expect.poll(async () => (await askAt(address, 'mesh.test')).status, poll).toBe(200);
});

it('has logged no error', async () => {
  const log = await kubectl('logs', '-l', 'app.kubernetes.io/component in (operator, proxy)', '--tail=-1');
  expect(log.split('\n').filter((line) => line.includes('"level":"error"'))).toEqual([]);
  expect(log).toContain('"level":"info"');
});
