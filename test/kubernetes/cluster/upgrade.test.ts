// An upgrade to the next version and a rollback, under load. Meanwhile operators and proxies of both versions talk to
// each other, with different minor versions of the protocol.

import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { importImages, productImage } from '#hack/cluster/images.ts';
import { askAt, command, kubectl, proxyAddress, TestSpace, untilReplaced } from '#test/support/kubernetes/cluster.ts';
import { expectNothingLost, under, type LoadTarget } from '#test/support/kubernetes/cluster-load.ts';
import { makeNextVersion } from '#test/support/gateway/next-version.ts';
import { until } from '#test/support/until.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../..');
const nextImage = productImage.replace(/:.*$/, ':next');
const hosts = 20;
let dir = '';
let space: TestSpace;
let target: LoadTarget;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'easegress-next-'));
  await importImages([await buildNext(dir)]);
  space = await TestSpace.create();
  await space.echo('web');
  const rule = (n: number): string => `--rule=upgrade${n}.test/*=web:80`;
  const line = ['create', 'ingress', '--class=easegress'];
  for (let n = 0; n < hosts; n++) await space.kubectl(...line, `web${n}`, rule(n));
  target = { address: await proxyAddress(), host: 'upgrade0.test' };
  await until('it is served', async () => (await askAt(target.address, target.host)).status === 200);
  await space.kubectl('wait', 'ingress', '--all', '--for=jsonpath={.status.loadBalancer.ingress[0].ip}');
});

afterAll(() => rm(dir, { recursive: true, force: true }));

async function buildNext(folder: string): Promise<string> {
  const tree = join(folder, 'tree');
  await makeNextVersion(tree);
  const dist = join(folder, 'dist');
  await run(process.execPath, [join(tree, 'hack/build/bundle.ts'), dist]);
  const archive = join(folder, 'next.tar');
  await run(join(root, 'hack', 'image', 'image.sh'), [archive, nextImage, dist]);
  return archive;
}

/** The names of our Ingresses, once for each write of their status after the offset `from` in the log. */
async function statusWrites(from: number): Promise<string[]> {
  const { auditLog } = inject('cluster');
  const lines = (await readFile(auditLog, 'utf8')).slice(from).trim().split('\n');
  return lines.flatMap((line) => {
    if (line === '') return [];
    const { objectRef = {} }: { objectRef?: Record<string, string> } = JSON.parse(line);
    const ours = objectRef['namespace'] === space.name && objectRef['resource'] === 'ingresses';
    return ours && objectRef['subresource'] === 'status' ? [objectRef['name'] ?? ''] : [];
  });
}

/** Runs helm under load; everything must have been replaced at the end. */
async function exchange(...line: string[]): Promise<void> {
  const { namespace, auditLog } = inject('cluster');
  const before = (await readFile(auditLog, 'utf8')).length;
  const helm = (): Promise<string> =>
    command('helm', [...line, '--namespace', namespace, '--wait', '--timeout', '110s']);
  const all = 'app.kubernetes.io/component in (operator, proxy)';
  expectNothingLost(await under(target, () => untilReplaced(namespace, all, helm)));
  const written = await statusWrites(before);
  expect(written.length).toBe(new Set(written).size);
}

async function tags(): Promise<string[]> {
  const images = '{range .items[*]}{.spec.containers[0].image}{"\\n"}{end}';
  const all = 'app.kubernetes.io/component in (operator, proxy)';
  const reported = await kubectl('get', 'pods', '-l', all, '-o', `jsonpath=${images}`);
  return [...new Set(reported.trim().split('\n'))];
}

describe('the gateway', () => {
  it('loses no request and writes no status twice in an upgrade', async () => {
    await exchange(
      'upgrade',
      'easegress',
      join(root, 'charts', 'easegress'),
      '--reuse-values',
      '--set',
      'image.tag=next',
    );
    expect(await tags()).toEqual(['easegress:next']);
  });

  it('loses no request and writes no status twice in a rollback', async () => {
    await exchange('rollback', 'easegress');
    expect(await tags()).not.toContain('easegress:next');
  });
});
