// Certificates and the root of the mesh are replaced under load.

import { X509Certificate } from 'node:crypto';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { StoredIdentity } from '#proxy/features/mesh/identity/stored-identity.ts';
import { pemBlocks } from '#proxy/common/primitives/pem-blocks.ts';
import { isFullRun } from '#test/support/full-run.ts';
import { startMesh, type Mesh, type MeshInstance } from '#test/support/gateway/mesh.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { until } from '#test/support/until.ts';

const manifests = `
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: { name: mesh }
spec:
  services: [{ name: orders }, { name: stock }]
`;

async function identityOf(mesh: Mesh, service: string): Promise<StoredIdentity> {
  return JSON.parse(await readFile(join(mesh.dir, service, 'mesh-identity.json'), 'utf8'));
}

function start(mesh: Mesh, service: string): Promise<MeshInstance> {
  return mesh.instance(service, { flags: ['--state-dir', join(mesh.dir, service)] });
}

/** Sends POSTs, which are never retried, during `work`. `progress` waits until all callers have had more responses. */
async function statusesDuring(
  callers: readonly (readonly [MeshInstance, string])[],
  work: (progress: () => Promise<void>) => Promise<void>,
): Promise<number[]> {
  const statuses = new Set<number>();
  const counts = callers.map(() => 0);
  const done = new AbortController();
  const load = callers.map(async ([caller, service], index) => {
    for (let count = 1; !done.signal.aborted; count++) {
      statuses.add((await caller.call(service, '/', { method: 'POST', body: 'x' })).status);
      counts[index] = count;
    }
  });
  await work(() => {
    const before = [...counts];
    return until('calls go on', () => counts.every((count, index) => count > (before[index] ?? 0) + 2));
  }).finally(() => done.abort());
  await Promise.all(load);
  return [...statuses];
}

it('renews with a new key between 60 and 80 percent of the lifetime', async () => {
  await using mesh = await startMesh(manifests, ['--mesh-certificate-lifetime', '1s']);
  const stock = await start(mesh, 'stock');
  await stock.sidecar.identity.renew();
  const first = await identityOf(mesh, 'stock');
  expect(first.expiresAt - first.renewAt).toSatisfy((left: number) => left >= 200 && left <= 400);
  await until('it has renewed', async () => (await identityOf(mesh, 'stock')).key !== first.key);
  expect((await identityOf(mesh, 'stock')).expiresAt - 1000).toBeGreaterThanOrEqual(first.renewAt);
});

it('keeps its certificate when the operator restarts, and renews it if the root was lost', async () => {
  await using mesh = await startMesh(manifests);
  const stock = await start(mesh, 'stock');
  await stock.sidecar.identity.renew();
  const { key } = await identityOf(mesh, 'stock');
  const signed = async () => /certificate_requests_total\{outcome="signed"\} \d+/.exec(await stock.metrics())?.[0];
  const before = await signed();
  await mesh.stopOperator();
  await mesh.startOperator();
  await until('it has asked for the roots', async () => (await signed()) !== before);
  await mesh.stopOperator();
  expect((await identityOf(mesh, 'stock')).key).toBe(key);
  await rm(join(mesh.stateDir, 'mesh-ca.json'));
  await mesh.startOperator();
  const orders = await start(mesh, 'orders');
  await until('a new caller reaches it', async () => (await orders.call('stock')).status === 200);
});

it.runIf(isFullRun)(
  'renews two-minute certificates in time and moves to a new root, at 100 requests per second',
  { timeout: 300_000 },
  async () => {
    const lifetimeMs = 120_000;
    await using mesh = await startMesh(manifests, ['--mesh-certificate-lifetime', `${lifetimeMs}ms`]);
    const [, orders] = await Promise.all([start(mesh, 'stock'), start(mesh, 'orders')]);
    await sleep(1000);
    const oldRoot = new X509Certificate((await identityOf(mesh, 'stock')).roots);
    await writeFile(join(mesh.stateDir, 'mesh-ca.rotate'), '');
    const calls: Promise<number>[] = [];
    const send = async (): Promise<number> => (await orders.call('stock', '/', { method: 'POST', body: 'x' })).status;
    using _load = setInterval(() => calls.push(send()), 10);
    const follow = async (service: string): Promise<void> => {
      let last = await identityOf(mesh, service);
      while (new X509Certificate(last.certificate).verify(oldRoot.publicKey)) {
        await sleep(500);
        const next = await identityOf(mesh, service);
        if (next.key === last.key) continue;
        expect((next.expiresAt - last.expiresAt) / lifetimeMs).toSatisfy((age: number) => age >= 0.6 && age <= 0.8);
        last = next;
      }
    };
    await Promise.all([follow('stock'), follow('orders')]);
    await sleep(2000);
    expect(new Set(await Promise.all(calls)), mesh.lines.join('\n')).toEqual(new Set([200]));
  },
);

it('is not ready and reports why while its certificate is expired, and recovers when the operator returns', async () => {
  allowLoggedError('the mesh certificate has expired');
  await using mesh = await startMesh(manifests, ['--mesh-certificate-lifetime', '1s']);
  const [, orders] = await Promise.all([start(mesh, 'stock'), start(mesh, 'orders')]);
  await mesh.stopOperator();
  await expect.poll(() => orders.sidecar.notReady()).toContain('has expired, and no operator has renewed it');
  await expect.poll(async () => (await orders.call('stock')).body).toContain('the certificate of the mesh has expired');
  await expect.poll(() => mesh.lines.join('\n')).toContain('orders: the mesh certificate has expired');
  await mesh.startOperator();
  await until('calls succeed', async () => (await orders.call('stock')).status === 200);
});

it('replaces its stored certificate after a restart', async () => {
  await using mesh = await startMesh(manifests);
  await (await start(mesh, 'stock'))[Symbol.asyncDispose]();
  await mesh.apply(manifests.replace('name: stock', 'name: stock, serviceAccounts: [depot]'));
  await start(mesh, 'stock');
  const nameOf = async () => new X509Certificate((await identityOf(mesh, 'stock')).certificate).subjectAltName;
  await expect.poll(nameOf).toMatch(/sa\/depot$/);
});

it('loses no request while certificates are renewed and the root is rotated', async () => {
  await using mesh = await startMesh(manifests);
  const members = { stock: await start(mesh, 'stock'), orders: await start(mesh, 'orders') };
  await Promise.all(Object.values(members).map(({ sidecar }) => sidecar.identity.renew()));
  const oldRoot = new X509Certificate((await identityOf(mesh, 'stock')).roots);
  const skipWait = async (field: 'nextFrom' | 'formerUntil'): Promise<void> => {
    const path = join(mesh.stateDir, 'mesh-ca.json');
    const stored = JSON.parse(await readFile(path, 'utf8'));
    await writeFile(path, JSON.stringify({ ...stored, ring: { ...stored.ring, [field]: 1 } }));
  };
  const both = [
    [members.orders, 'stock'],
    [members.stock, 'orders'],
  ] as const;

  const statuses = await statusesDuring([...both, ...both], async (progress) => {
    const renew = async (service: keyof typeof members): Promise<string> => {
      expect(await members[service].sidecar.identity.renew()).toBe(true);
      await progress();
      const { certificate, roots } = await identityOf(mesh, service);
      const isOld = new X509Certificate(certificate).verify(oldRoot.publicKey);
      return `${isOld ? 'old' : 'new'} root, trusts ${pemBlocks(roots, 'CERTIFICATE').length}`;
    };
    expect([await renew('stock'), await renew('orders')]).toEqual(['old root, trusts 1', 'old root, trusts 1']);
    await writeFile(join(mesh.stateDir, 'mesh-ca.rotate'), '');
    expect(await renew('stock')).toBe('old root, trusts 2');
    await skipWait('nextFrom');
    expect(await renew('stock')).toBe('new root, trusts 2');
    // `orders` has never received the new root, and has just accepted it in a new connection.
    expect(await renew('orders')).toBe('new root, trusts 2');
    await skipWait('formerUntil');
    expect([await renew('stock'), await renew('orders')]).toEqual(['new root, trusts 1', 'new root, trusts 1']);
  });
  expect(statuses, mesh.lines.join('\n')).toEqual([200]);
});

it('loses no request while the mode changes step by step', async () => {
  const withMode = (mode: string): string => `${manifests}  mtls: { mode: ${mode} }\n`;
  await using mesh = await startMesh(withMode('disable'));
  // The caller starts first, so it gets each change first.
  const orders = await mesh.instance('orders');
  await mesh.instance('stock');
  const callers = Array.from({ length: 4 }, () => [orders, 'stock'] as const);
  const statuses = await statusesDuring(callers, async () => {
    for (const mode of ['permissive', 'strict', 'permissive', 'disable']) await mesh.apply(withMode(mode));
  });
  expect(statuses, mesh.lines.join('\n')).toEqual([200]);
});
