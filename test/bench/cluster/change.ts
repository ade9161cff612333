// One Ingress among many is changed: the time until the first new response, and the cost to operator and proxy.

import { setTimeout as sleep } from 'node:timers/promises';
import { KeptConnection } from '#test/support/clients/answers.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { Gateway, untilBody, used, type Bench, type Used } from './gateway.ts';
import { atMost, quantile, shown, type Figure } from '../figures.ts';
import { otherAddress } from './world.ts';

interface Changed {
  readonly size: number;
  readonly p50: number;
  readonly p99: number;
  readonly cpuMs: number;
}

export async function change(bench: Bench): Promise<Figure[]> {
  const few = await among(bench, 1000);
  const many = bench.short ? few : await among(bench, 10_000);
  const title = `one changed Ingress among ${shown(many.size)}`;
  return [
    atMost(`${title} is served after, p50`, 100, many.p50, ' ms'),
    atMost('the same, p99', 1000, many.p99, ' ms'),
    atMost('its CPU ÷ that among 1,000', 2, many.cpuMs / few.cpuMs),
  ];
}

async function among(bench: Bench, size: number): Promise<Changed> {
  const { world, short } = bench;
  await world.grow(size);
  await using gateway = await Gateway.create(bench);
  const { operator, proxy } = await gateway.start();
  await using connection = new KeptConnection(gateway.port);
  for (let n = 0; n < 20; n++) await once(bench, connection, n);
  const idle = await leastUsed([operator, proxy]);
  const count = short ? 60 : 200;
  const delays: number[] = [];
  const busy = await used([operator, proxy], async () => {
    for (let n = 0; n < count; n++) {
      delays.push(await once(bench, connection, n + 20));
      await sleep(30);
    }
  });
  const cpuMs = Math.max(0, busy.cpuMs - idle.cpuMs * (busy.wallMs / idle.wallMs)) / count;
  return { size, p50: quantile(delays, 0.5), p99: quantile(delays, 0.99), cpuMs };
}

/** The quietest of several samples, because some still include the cleanup after the start. */
async function leastUsed(members: readonly Member[]): Promise<Used> {
  const moments: Used[] = [];
  for (let n = 0; n < 6; n++) moments.push(await used(members, () => sleep(2000)));
  return moments.reduce((least, one) => (one.cpuMs / one.wallMs < least.cpuMs / least.wallMs ? one : least));
}

/** Changes an Ingress or changes it back. Both directions are measured. */
async function once({ world }: Bench, connection: KeptConnection, n: number): Promise<number> {
  const app = world.plain(n >> 1);
  const to = n % 2 === 0 ? 'other' : 'own';
  await world.lead(app, to);
  return untilBody(connection, app.host, `200 ${to === 'own' ? app.address : otherAddress}`);
}
