// The memory volume that a Pod has for its units is full. Proxies keep serving regardless, and report that a restart
// would bring back an older state.

import { open, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, inject, it } from 'vitest';
import { askAt, kubectl, proxyAddress, TestSpace, untilReplaced } from '#test/support/kubernetes/cluster.ts';
import { until } from '#test/support/until.ts';

interface Proxy {
  readonly pod: string;
  /** Its `--state-dir`, seen from the node. */
  readonly volume: string;
}

const ofProxies = 'app.kubernetes.io/component=proxy';

async function proxies(): Promise<Proxy[]> {
  const { logs } = inject('cluster');
  if (logs === '') throw new Error('this test fills volumes of a node, and with KUBECONFIG the node is not ours');
  const rows = '{range .items[*]}{.metadata.name} {.metadata.uid}{"\\n"}{end}';
  const reported = await kubectl('get', 'pods', '-l', ofProxies, '-o', `jsonpath=${rows}`);
  return reported
    .trim()
    .split('\n')
    .map((row) => {
      const [pod = '', uid = ''] = row.split(' ');
      return { pod, volume: join(logs, 'kubelet', 'pods', uid, 'volumes', 'kubernetes.io~empty-dir', 'state') };
    });
}

/** Fills the volume to the last byte. */
async function fill({ volume }: Proxy): Promise<void> {
  await using file = await open(join(volume, 'filler'), 'w');
  for (const size of [1024 * 1024, 4096]) {
    for (let full = false; !full;)
      full = await file.write(Buffer.alloc(size)).then(({ bytesWritten }) => bytesWritten < size, isFull);
  }
}

function isFull(error: NodeJS.ErrnoException): boolean {
  if (error.code !== 'ENOSPC') throw error;
  return true;
}

async function isBehind({ pod }: Proxy): Promise<boolean> {
  const { namespace } = inject('cluster');
  const metricsText = await kubectl('get', '--raw', `/api/v1/namespaces/${namespace}/pods/${pod}:9090/proxy/metrics`);
  const [, value = ''] = /^easegress_proxy_state_behind (\d)$/m.exec(metricsText) ?? [];
  expect(value).not.toBe('');
  return value === '1';
}

/** Placed at the end of a unit, so a torn write does not contain it. */
const mark = 'and this is its end';

const onDisk = async ({ volume }: Proxy): Promise<boolean> =>
  (await readFile(join(volume, 'units.journal'), 'utf8')).includes(mark);

it('proxies whose volume is full serve new changes, report that they are not stored, and store them once there is room', async () => {
  const space = await TestSpace.create();
  const address = await proxyAddress();
  // Older Pods would make room by dropping the history of earlier tests from their journals.
  await untilReplaced(inject('cluster').namespace, ofProxies, async () => {
    await kubectl('rollout', 'restart', 'deployment/easegress-proxy');
    await kubectl('rollout', 'status', 'deployment/easegress-proxy', '--timeout=90s');
  });
  const all = await proxies();
  expect(all).toHaveLength(2);
  try {
    for (const proxy of all) await fill(proxy);
    const body = `${'far more than a page has left. '.repeat(1000)}${mark}`;
    const group = 'easegress.megaease.com/v1alpha1';
    const filters = [{ name: 'm', kind: 'Mock', rules: [{ match: {}, code: 200, body }] }];
    const rules = [{ host: 'full.test', paths: [{ pathPrefix: '/', backend: 'full' }] }];
    await space.apply([
      { apiVersion: group, kind: 'Pipeline', metadata: { name: 'full' }, spec: { filters } },
      { apiVersion: group, kind: 'HTTPServer', metadata: { name: 'full' }, spec: { port: 80, rules } },
    ]);
    await until('it is served', async () => (await askAt(address, 'full.test')).body === body);
    for (const proxy of all) {
      await until(`${proxy.pod} says so`, () => isBehind(proxy));
      expect(await onDisk(proxy)).toBe(false);
    }
    const lines = await kubectl('logs', `pod/${all[0]?.pod ?? ''}`);
    expect(lines.split('\n').filter((line) => line.includes('cannot write units to disk'))).toHaveLength(1);
  } finally {
    for (const { volume } of all) await rm(join(volume, 'filler'), { force: true });
  }
  for (const proxy of all) {
    await until(`${proxy.pod} keeps it`, async () => !(await isBehind(proxy)));
    expect(await onDisk(proxy)).toBe(true);
  }
});
