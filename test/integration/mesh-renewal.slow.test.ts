// Certificates and the root of the mesh are replaced under load.

import { X509Certificate } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { StoredIdentity } from '#proxy/identity/stored-identity.ts';
import { pemBlocks } from '#proxy/primitives/pem-blocks.ts';
import { startMesh } from '#test/support/mesh.ts';

const manifests = `
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: { name: mesh }
spec:
  services: [{ name: orders }, { name: stock }]
`;
const lifetimeMs = 2_000;

it('loses no request while certificates are renewed and the root is rotated (M24)', { timeout: 60_000 }, async () => {
  await using mesh = await startMesh(manifests, ['--mesh-certificate-lifetime', `${lifetimeMs}ms`]);
  const start = (service: string) => mesh.instance(service, { flags: ['--state-dir', join(mesh.dir, service)] });
  const [stock, orders] = [await start('stock'), await start('orders')];
  const identityOf = async (service: string): Promise<StoredIdentity> =>
    JSON.parse(await readFile(join(mesh.dir, service, 'mesh-identity.json'), 'utf8'));
  const { roots: oldRoot } = await identityOf('stock');
  await writeFile(join(mesh.stateDir, 'mesh-ca.rotate'), '');

  const statuses: number[] = [];
  const stages = new Set<string>();
  const keys = new Set<string>();
  const lookAt = async (service: string): Promise<boolean> => {
    const { certificate, key, roots, renewAt, expiresAt } = await identityOf(service);
    const isOld = new X509Certificate(certificate).verify(new X509Certificate(oldRoot).publicKey);
    stages.add(`${isOld ? 'old' : 'new'} root signs, ${pemBlocks(roots, 'CERTIFICATE').length} trusted`);
    keys.add(key);
    expect(1 - (expiresAt - renewAt) / lifetimeMs).toSatisfy((share: number) => share >= 0.6 && share <= 0.8);
    return !roots.includes(oldRoot);
  };
  while (!(await Promise.all(['stock', 'orders'].map(lookAt))).every(Boolean)) {
    // A POST is never sent twice. Calls in both directions meet each mix of old and new.
    const post = { method: 'POST', body: 'x' };
    const calls = [orders.call('stock', '/', post), stock.call('orders', '/', post)];
    statuses.push(...(await Promise.all(calls)).map(({ status }) => status));
    await delay(15);
  }
  statuses.push((await orders.call('stock')).status);

  expect(
    statuses.filter((status) => status !== 200),
    mesh.lines.join('\n'),
  ).toEqual([]);
  expect(stock.seen.length + orders.seen.length).toBe(statuses.length);
  expect(keys.size).toBeGreaterThanOrEqual(8);
  expect([...stages]).toEqual([
    'old root signs, 1 trusted',
    'old root signs, 2 trusted',
    'new root signs, 2 trusted',
    'new root signs, 1 trusted',
  ]);
});
