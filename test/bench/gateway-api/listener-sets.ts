// 2,500 ListenerSets on one Gateway. Each set has an HTTPS listener with a wildcard hostname, a certificate and a
// route. The row checks that all sets are served, and compares the CPU for adding a set to 50 sets and to 2,500.

import { setTimeout as sleep } from 'node:timers/promises';
import { get } from '#test/support/clients/answers.ts';
import { askTls } from '#test/support/fixtures/tls.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { until } from '#test/support/until.ts';
import { memoryOf } from '../cluster/gateway.ts';
import { atMost, exactly, type Figure, median, shown } from '../figures.ts';
import { cpuNanos } from '../processes.ts';
import { isProgrammed, type Site, type Status, statusWritten } from './site.ts';

const few = 50;
/** The number of sets that are added one at a time for each measurement. */
const samples = 21;

export async function listenerSets(site: Site): Promise<Figure[]> {
  const { world } = site;
  const size = site.bench.short ? 250 : 2500;
  const { operator, proxy } = await site.start();
  let count = 0;
  const costAt = async (existing: number): Promise<number> => {
    await world.each(existing - count, () => addSet(site, count++));
    await untilServed(site, count - 1);
    await statusWritten(operator);
    // After a large change, both processes collect their garbage once they are idle.
    await sleep(6000);
    const costs: number[] = [];
    while (costs.length < samples) costs.push(await cpuOfSet(site, count++, [operator, proxy]));
    return median(costs);
  };
  const [withFew, withMany] = [await costAt(few), await costAt(size - samples)];
  await statusWritten(operator);

  const unserved = new Set<string>();
  await world.each(size, async (n) => (await isServed(site, n)) || unserved.add(nameOf(n)));
  const { items } = (await world.client.request({ path: site.path('ListenerSet') })) as {
    items: readonly { readonly metadata: { readonly name: string }; readonly status?: Status }[];
  };
  for (const { metadata, status = {} } of items) if (!isProgrammed(status)) unserved.add(metadata.name);
  const { attachedListenerSets = 0 } = await site.statusOf('Gateway', 'main');
  if (attachedListenerSets !== size) throw new Error(`the Gateway reports ${attachedListenerSets} of ${size} sets`);
  const peakOf = (member: Member): string => shown(memoryOf(member).peak, ' MiB');
  return [
    {
      ...exactly(`${shown(size)} ListenerSets: sets that are not served or not Programmed`, 0, unserved.size),
      detail: `peak of the operator ${peakOf(operator)}, of the proxy ${peakOf(proxy)}`,
    },
    {
      ...atMost(`CPU of one more set among ${shown(size)} ÷ among ${few}`, 1.5, withMany / withFew),
      detail: `${shown(withMany, ' ms')} ÷ ${shown(withFew, ' ms')}`,
    },
  ];
}

const nameOf = (n: number): string => `team-${n}`;
const hostOf = (n: number): string => `www.${nameOf(n)}.bench.test`;

async function addSet(site: Site, n: number): Promise<void> {
  const name = nameOf(n);
  await site.world.createCertificate(site.namespace, name, hostOf(n));
  const listener = { name: 'https', protocol: 'HTTPS', port: site.gateway.tlsPort, hostname: `*.${name}.bench.test` };
  const listeners = [{ ...listener, tls: { certificateRefs: [{ name }] } }];
  await site.add('ListenerSet', name, { parentRef: { name: 'main' }, listeners });
  await site.addRoute(name, hostOf(n), 'other', { kind: 'ListenerSet', name });
}

/** Whether the proxy presents the certificate of set `n` for the set's host, and responds with 200. */
async function isServed({ gateway }: Site, n: number): Promise<boolean> {
  const host = hostOf(n);
  const { names, text } = await askTls({
    port: gateway.tlsPort,
    servername: host,
    send: get('/', host, 'Connection: close'),
  });
  return names.includes(host) && text.startsWith('HTTP/1.1 200');
}

function untilServed(site: Site, n: number): Promise<void> {
  return until(`${hostOf(n)} is served`, () => isServed(site, n), 300);
}

/** Returns the milliseconds of CPU that `members` use from the creation of set `n` until the set is served. */
async function cpuOfSet(site: Site, n: number, members: readonly Member[]): Promise<number> {
  const usedMs = (): number => members.reduce((sum, { pid }) => sum + cpuNanos(pid) / 1e6, 0);
  const before = usedMs();
  await addSet(site, n);
  // Without this pause, polling would add failed handshakes to the proxy's CPU, and the operator's CPU would lack the
  // status writes.
  await sleep(300);
  await untilServed(site, n);
  return usedMs() - before;
}
