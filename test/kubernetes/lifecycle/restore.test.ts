// Backs up a cluster with every kind as the manual says, deletes all, and restores it as Velero does: in another order, and
// without uids, creation times, owners or status.

import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { afterAll, expect, inject, it } from 'vitest';
import { backupLabel } from '#operator/kubernetes/backup-label.ts';
import { chartFolder, type ChartObject } from '#test/support/kubernetes/chart.ts';
import { askAt, command, proxyAddress } from '#test/support/kubernetes/cluster.ts';

const { namespace, echo } = inject('cluster');
const root = join(import.meta.dirname, '../../..');
const pollOptions = { timeout: 120_000, interval: 3000 };
const features = ['acme', 'aiGateway', 'consumers', 'mesh', 'mqtt', 'registries', 'waf'];
const values = {
  ...Object.fromEntries(features.map((feature) => [feature, { enabled: true }])),
  tenancy: 'strict',
  functions: { namespaces: ['shop'], runtimes: ['inline', 'container'] },
  operator: { replicaCount: 1 },
  proxy: {
    replicaCount: 1,
    graceSeconds: 0,
    ports: [
      { name: 'http', port: 80 },
      { name: 'https', port: 443, https: true },
      { name: 'mqtt', port: 1883, mqttNamespace: 'shop' },
    ],
  },
};

const kubectl = (line: string, ...more: string[]): Promise<string> => command('kubectl', [...line.split(' '), ...more]);
const list = async (what: string): Promise<ChartObject[]> => JSON.parse(await kubectl(`get ${what} -o json`)).items;
const labelled = (kinds: string): Promise<ChartObject[]> => list(`${kinds} -A -l ${backupLabel}=true`);

async function prepare(): Promise<void> {
  for (const name of ['shop', namespace]) await kubectl('create namespace', name);
  await kubectl('apply --server-side --force-conflicts -f', join(root, 'crds'));
  await kubectl('wait crd --all --for=condition=Established');
}

async function install(): Promise<void> {
  const args = ['install', 'easegress', chartFolder, '-n', namespace, '--wait', '-f', '-'];
  try {
    await command('helm', args, JSON.stringify(values));
  } catch (cause) {
    // Helm only reports that its time is up, without naming the object that is not ready.
    const reports = await Promise.all(
      ['get pods,services,pvc,events -o wide', 'logs -l app.kubernetes.io/instance=easegress --prefix --tail=30'].map(
        (line) => kubectl(`-n ${namespace} ${line}`).catch(String),
      ),
    );
    throw new Error(`the release is not ready:\n${reports.join('\n')}`, { cause });
  }
}

async function deleteAll(): Promise<void> {
  await command('helm', ['uninstall', 'easegress', '-n', namespace]);
  await kubectl('delete namespace shop', namespace);
  await kubectl('delete crd --all');
}

async function answers(): Promise<Record<string, unknown>> {
  const address = await proxyAddress();
  const client = await connectAsync(`mqtt://${address}:1883`, { reconnectPeriod: 0 }, false);
  await client.endAsync();
  const statuses = (await list('easegress -n shop')).map(({ kind, status }) => JSON.stringify({ kind, status }));
  return {
    pipeline: (await askAt(address, 'web.test')).body,
    consumer: (await askAt(address, 'web.test', '/paid')).body,
    models: (await askAt(address, 'web.test', '/v1/models')).body,
    firewall: (await askAt(address, 'web.test', '/blocked')).status,
    pinned: (await askAt(address, 'pay.test')).body,
    container: (await askAt(address, 'box.test')).status,
    ingress: (await askAt(address, 'app.test')).status,
    unsettled: statuses.filter((text) => !text.includes('Accepted') || /Reconciling|Stalled/.test(text)),
  };
}

const expected = {
  pipeline: 'hello',
  consumer: 'hello',
  models: expect.stringContaining('"chat"'),
  firewall: 403,
  pinned: 'good',
  container: 200,
  ingress: 200,
  unsettled: [],
};

afterAll(deleteAll);

it('gives the same answers after a restore', { timeout: 1_200_000 }, async () => {
  await prepare();
  await kubectl('-n shop apply -f', join(import.meta.dirname, 'every-kind.yaml'));
  await kubectl(`-n shop create deployment app --image=${echo}`);
  await kubectl('-n shop expose deployment app --port=80 --target-port=3000');
  await kubectl('-n shop create ingress app --class=easegress --rule=app.test/*=app:80');
  expect(new Set((await list('easegress -n shop')).map(({ kind }) => kind)).size).toBe((await list('crd')).length);
  await install();
  await expect.poll(answers, pollOptions).toEqual(expected);
  const source = { inline: "export default () => new Response('withdrawn')" };
  const spec = { source, traffic: [{ revision: 'pay-00001', percent: 100 }] };
  await kubectl('-n shop patch function pay --type=merge -p', JSON.stringify({ spec }));
  await kubectl('-n shop wait function/pay --for=jsonpath={.status.latestReadyRevision}=pay-00002 --timeout=120s');

  // As if an earlier release had created it.
  await kubectl(`-n ${namespace} label secret easegress-ca ${backupLabel}-`);
  const keys = async () =>
    Object.fromEntries((await labelled('secrets')).map((each) => [each.metadata.name, each['data']]));
  await expect.poll(async () => Object.keys(await keys())).toEqual(['easegress-ca', 'easegress-mesh-ca']);
  const before = await keys();
  const backup = [
    ...(await labelled('secrets,configmaps,controllerrevisions,pvc')),
    ...(await list('easegress,ingresses,deployments,services -n shop -l app.kubernetes.io/managed-by!=Helm')),
  ];
  expect(backup.some(({ metadata }) => metadata.name.startsWith('easegress-hosts-'))).toBe(true);

  await deleteAll();
  await prepare();
  const dropped = /^(uid|resourceVersion|creationTimestamp|generation|ownerReferences|status|clusterIPs?)$/;
  const restored = { apiVersion: 'v1', kind: 'List', items: backup.toReversed() };
  await command(
    'kubectl',
    ['create', '-f', '-'],
    JSON.stringify(restored, (key, value: unknown) => (dropped.test(key) ? undefined : value)),
  );
  await kubectl('-n shop scale deployment box-00001 --replicas=0');
  await install();
  await expect.poll(answers, pollOptions).toEqual(expected);
  expect(await keys()).toEqual(before);
});
