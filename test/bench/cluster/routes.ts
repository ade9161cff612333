// 1,000 HTTPRoutes with a host and a Service each, on one Gateway of the shared class: the operator's memory, and how
// long a change takes until the first new response. The row removes its objects, so that the rows of Ingresses do not
// read them.

import { setTimeout as sleep } from 'node:timers/promises';
import { KeptConnection } from '#test/support/clients/answers.ts';
import { type Bench, memoryOf, untilBody } from './gateway.ts';
import { atMost, quantile, type Figure } from '../figures.ts';
import { Site, statusWritten } from '../gateway-api/site.ts';
import { otherAddress } from './world.ts';

const size = 1000;

export async function routes(bench: Bench): Promise<Figure[]> {
  const { world } = bench;
  await using site = await Site.create(bench);
  const { namespace } = site;
  await world.each(size, (n) => site.addApp(n));
  try {
    return await measure(site);
  } finally {
    for (const path of [
      site.path('HTTPRoute'),
      `/api/v1/namespaces/${namespace}/services`,
      `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`,
    ]) {
      await world.client.request({ method: 'DELETE', path, silenceMs: 0 });
    }
  }
}

async function measure(site: Site): Promise<Figure[]> {
  const { world, gateway } = site;
  const { operator } = await site.start();
  await using connection = new KeptConnection(gateway.port);
  for (let i = 0; i < size; i++) await untilBody(connection, world.app(i).host, '200');
  // A new leader waits up to ten seconds, and then writes the first status of all routes. That keeps the API server busy.
  await sleep(15_000);
  await statusWritten(operator);
  const delays: number[] = [];
  for (let n = 0; n < (site.bench.short ? 60 : 200); n++) {
    const { name, host, address } = world.app(((n >> 1) * 7919) % size);
    const isBack = n % 2 === 1;
    await site.edit('HTTPRoute', name, { rules: [{ backendRefs: [{ name: isBack ? name : 'other', port: 80 }] }] });
    delays.push(await untilBody(connection, host, `200 ${isBack ? address : otherAddress}`));
    await sleep(30);
  }
  const title = `${size} HTTPRoutes`;
  return [
    atMost(`${title}: operator`, 200, memoryOf(operator).now, ' MiB'),
    atMost(`${title}: one changed, p50`, 30, quantile(delays, 0.5), ' ms'),
  ];
}
