// 5,000 routes, each with a host, a Service and a Pod address of its own, are added to a running proxy and then changed
// constantly. Each route gets a request when it is added. The changes affect every eighth route, and clients call these
// routes the whole time. At the end the clients call all routes in turn, so that the proxy keeps statistics for each one.

import { setTimeout as sleep } from 'node:timers/promises';
import { KeptConnection } from '#test/support/clients/answers.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { memoryOf, untilBody } from '../cluster/gateway.ts';
import { otherAddress, ready } from '../cluster/world.ts';
import { atMost, exactly, type Figure, noted, shown } from '../figures.ts';
import { type Site, Traffic } from './site.ts';

/** Routes are added in batches, and get requests once their batch is served. */
const batch = 200;
const roundMs = 200;
const mbPerMib = 2 ** 20 / 1e6;
/** The distance between the routes that are changed and called. */
const stride = 8;

export async function routeChanges(site: Site): Promise<Figure[]> {
  const { world, gateway } = site;
  const [size, rounds] = site.bench.short ? [400, 25] : [5000, 300];
  const { operator, proxy } = await site.start();
  await using connection = new KeptConnection(gateway.port);
  let served = 0;
  const addBatch = async (): Promise<void> => {
    await world.each(batch, (n) => site.addApp(served + n));
    for (let n = 0; n < batch; n++) await untilBody(connection, world.app(served + n).host, '200');
    served += batch;
  };
  await addBatch();
  const traffic = new Traffic(gateway.port, (request) => world.app((request * stride) % served).host, 8);
  for (let added = batch; added < size; added += batch) await addBatch();

  const expected = new Map<string, string>();
  for (let round = 0; round < rounds; round++) {
    const [edited, moved] = [world.app(2 * round * stride), world.app((2 * round + 1) * stride)];
    // Apps beyond `size` have no route, so their addresses are unused.
    const [{ address }, added] = [world.app(size + round), `extra-${round}`];
    await Promise.all([
      site.edit('HTTPRoute', edited.name, { rules: [{ backendRefs: [{ name: 'other', port: 80 }] }] }),
      world.setEndpoints({ namespace: site.namespace, name: moved.name }, [ready(address)]),
      site.addRoute(added, `${added}.bench.test`, 'other'),
      round > 0 && site.remove('HTTPRoute', `extra-${round - 1}`),
      sleep(roundMs),
    ]);
    expected.set(edited.host, otherAddress).set(moved.host, address);
  }
  for (const [host, address] of expected) await untilBody(connection, host, `200 ${address} `);
  const detail = await traffic.stop();
  const peakOf = (member: Member): number => memoryOf(member).peak * mbPerMib;
  const title = `${shown(size)} routes under constant change`;
  const figures = [
    { ...exactly(`${title}: requests that failed`, 0, traffic.failures.length), detail },
    {
      ...atMost(`${title}: peak RSS of the proxy`, { guard: 405 }, peakOf(proxy), ' MB'),
      detail: `operator ${shown(peakOf(operator), ' MB')}`,
    },
  ];
  const toAll = new Traffic(gateway.port, (request) => world.app(request % size).host, 8);
  await sleep(rounds * roundMs);
  const failed = await toAll.stop();
  if (toAll.failures.length > 0) throw new Error(`requests to all routes failed: ${failed}`);
  return [...figures, noted('the same, after as long a time with requests to all routes', peakOf(proxy), ' MB')];
}
