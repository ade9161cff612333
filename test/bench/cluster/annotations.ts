// What annotations of ingress-nginx add to a cold start: the same Ingresses without them and with five each. Their values
// vary as in a real cluster, in a few hundred combinations.

import { nginxPrefix } from '#operator/dialects/ingress/nginx/annotations/catalogue.ts';
import { startServing } from './cold-start.ts';
import { type Bench, Gateway } from './gateway.ts';
import { atMost, type Figure } from '../figures.ts';

export async function annotations(bench: Bench): Promise<Figure[]> {
  const { world, short } = bench;
  await world.grow(short ? 2000 : 5000);
  const plain = await quickestStart(bench);
  await annotate(bench, true);
  const annotated = await quickestStart(bench);
  await annotate(bench, false);
  const title = `cold start, ${world.size} Ingresses`;
  return [atMost(`${title}: five annotations each add`, 10, (annotated / plain - 1) * 100, ' %')];
}

async function quickestStart(bench: Bench): Promise<number> {
  let quickest = Infinity;
  for (let round = 0; round < (bench.short ? 2 : 3); round++) {
    await using gateway = await Gateway.create(bench);
    quickest = Math.min(quickest, (await startServing(gateway, bench.world.apps())).all);
  }
  return quickest;
}

function annotate({ world }: Bench, wanted: boolean): Promise<void> {
  return world.each(world.size, (i) => {
    const { namespace, name } = world.app(i);
    const values = Object.entries({
      'proxy-body-size': `${1 + (i % 7)}m`,
      'proxy-read-timeout': String(60 * (1 + (i % 3))),
      'backend-protocol': 'HTTP',
      'rewrite-target': '/app',
      'denylist-source-range': `192.0.2.${i % 10}`,
    });
    const patch = Object.fromEntries(values.map(([key, value]) => [nginxPrefix + key, wanted ? value : null]));
    return world.client.request({
      method: 'PATCH',
      path: `/apis/networking.k8s.io/v1/namespaces/${namespace}/ingresses/${name}`,
      contentType: 'application/merge-patch+json',
      body: { metadata: { annotations: patch } },
    });
  });
}
