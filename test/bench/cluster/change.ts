// One Ingress among many is changed: the time until the first new response.

import { setTimeout as sleep } from 'node:timers/promises';
import { KeptConnection } from '#test/support/clients/answers.ts';
import { Gateway, untilBody, type Bench } from './gateway.ts';
import { atMost, quantile, shown, type Figure } from '../figures.ts';
import { otherAddress } from './world.ts';

export async function change(bench: Bench): Promise<Figure[]> {
  const [size, count] = bench.short ? [1000, 60] : [10_000, 200];
  await bench.world.grow(size);
  await using gateway = await Gateway.create(bench);
  await gateway.start();
  await using connection = new KeptConnection(gateway.port);
  for (let n = 0; n < 20; n++) await once(bench, connection, n);
  // Both processes collect the garbage of their start.
  await sleep(12_000);
  const delays: number[] = [];
  for (let n = 0; n < count; n++) {
    delays.push(await once(bench, connection, n + 20));
    await sleep(30);
  }
  const figure = atMost(
    `one changed Ingress among ${shown(size)} is served after, p50`,
    100,
    quantile(delays, 0.5),
    ' ms',
  );
  return [{ ...figure, detail: `p99 ${shown(quantile(delays, 0.99), ' ms')}` }];
}

/** Changes an Ingress or changes it back. Both directions are measured. */
async function once({ world }: Bench, connection: KeptConnection, n: number): Promise<number> {
  const app = world.plain(n >> 1);
  const to = n % 2 === 0 ? 'other' : 'own';
  await world.lead(app, to);
  return untilBody(connection, app.host, `200 ${to === 'own' ? app.address : otherAddress}`);
}
