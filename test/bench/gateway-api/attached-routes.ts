// 1,000 routes are attached to one Gateway and then removed, one after the other. Each step changes `attachedRoutes` in
// the Gateway's status. The API server's audit log shows how often the operator writes that status.

import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '#test/support/until.ts';
import { atMost, type Figure, shown } from '../figures.ts';
import type { Site } from './site.ts';

const pauseMs = 20;

export async function attachedRoutes(site: Site): Promise<Figure[]> {
  const size = site.bench.short ? 100 : 1000;
  const apps = Array.from({ length: size }, (_, n) => site.world.app(n));
  await site.start();
  const began = Date.now();
  for (const { name, host } of apps) await Promise.all([site.addRoute(name, host, 'other'), sleep(pauseMs)]);
  const lagAttached = await untilCounted(site, size);
  for (const { name } of apps) await Promise.all([site.remove('HTTPRoute', name), sleep(pauseMs)]);
  const lagRemoved = await untilCounted(site, 0);
  const seconds = (Date.now() - began) / 1000;
  const writes = (await statusWrites(site)).filter((time) => time >= began);
  const busiest = Math.max(...writes.map((from) => writes.filter((time) => time >= from && time < from + 1000).length));
  const title = `${shown(size)} routes are attached and removed`;
  return [
    {
      ...atMost(`${title}: writes of the Gateway's status in the busiest second`, 1, busiest),
      detail: `${writes.length} writes in ${shown(seconds, ' s')}`,
    },
    atMost(`${title}: the status has the final count after`, 2, Math.max(lagAttached, lagRemoved), ' s'),
  ];
}

/** Returns the seconds until the Gateway reports this number of routes. */
async function untilCounted(site: Site, routes: number): Promise<number> {
  const began = performance.now();
  await until(`the Gateway has ${routes} routes`, async () => {
    const { listeners = [] } = await site.statusOf('Gateway', 'main');
    return listeners[0]?.attachedRoutes === routes;
  });
  return (performance.now() - began) / 1000;
}

/** When the API server received each write of the Gateway's status, successful or not, in milliseconds since 1970. */
async function statusWrites(site: Site): Promise<number[]> {
  const lines = (await readFile(site.bench.server.access.auditLog, 'utf8')).split('\n');
  const times = lines
    .filter((line) => line.includes(`${site.path('Gateway', 'main')}/status`))
    .map((line) => Date.parse((JSON.parse(line) as { requestReceivedTimestamp: string }).requestReceivedTimestamp));
  if (times.length === 0) throw new Error("the audit log has no write of the Gateway's status");
  return times;
}
