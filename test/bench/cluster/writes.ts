// Each new Ingress gets its status once. The writes of all authors are counted in the API server's audit log.

import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '#test/support/gateway/fleet.ts';
import { Gateway, type Bench } from './gateway.ts';
import { exactly, noted, type Figure } from '../figures.ts';

const publishAddress = '203.0.113.10';

export async function writes(bench: Bench): Promise<Figure[]> {
  const { world, auditLog, short } = bench;
  await world.grow(short ? 1000 : 2000);
  await using gateway = await Gateway.create(bench, 1, ['--publish-status-address', publishAddress]);
  await gateway.start();
  const made = short ? 200 : 1000;
  await until('those that exist have their status', async () => (await withAddress(bench)) >= world.size, 120);
  await quiet(auditLog);
  const from = (await statusWrites(auditLog)).length;
  const began = performance.now();
  await world.grow(world.size + made);
  const created = performance.now() - began;
  await until('the new ones have their status', async () => (await withAddress(bench)) >= world.size, 120);
  const all = performance.now() - began - created;
  await quiet(auditLog);
  const found = (await statusWrites(auditLog)).slice(from);
  return [
    exactly(`${made} new Ingresses: writes of status`, made, found.length),
    noted(`${made} new Ingresses: all have an address after`, all / 1000, ' s'),
  ];
}

/** Ingresses of the bench that have the address. */
async function withAddress({ world }: Bench): Promise<number> {
  const answer = await world.client.request({ path: '/apis/networking.k8s.io/v1/ingresses' });
  const { items } = answer as { items: { status?: { loadBalancer?: { ingress?: { ip?: string }[] } } }[] };
  await sleep(200);
  return items.filter(({ status }) => status?.loadBalancer?.ingress?.[0]?.ip === publishAddress).length;
}

/** Waits until no status has been written for five seconds. */
async function quiet(auditLog: string): Promise<void> {
  for (let before = -1, now = 0; before !== now;) {
    before = now;
    await sleep(5000);
    now = (await statusWrites(auditLog)).length;
  }
}

/** Names of the Ingresses, one for each write of a status. */
async function statusWrites(auditLog: string): Promise<string[]> {
  const text = await readFile(auditLog, 'utf8');
  return text.split('\n').flatMap((line) => {
    if (!line.includes('"subresource":"status"') || !line.includes('"resource":"ingresses"')) return [];
    return [(JSON.parse(line) as { objectRef: { name: string } }).objectRef.name];
  });
}
