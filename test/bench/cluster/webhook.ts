// Creates objects (dry run) among ten thousand others, while the API server calls the admission webhook for each. The
// bar applies to the whole request, which takes longer than the webhook alone. The time without the webhook is shown
// next to it.

import { ownGroup } from '#operator/resources/index.ts';
import { reservePort } from '#test/support/ports.ts';
import { registerWebhook, webhookConfigurations } from '#test/support/kubernetes/webhook-configuration.ts';
import { until } from '#test/support/until.ts';
import { Gateway, type Bench } from './gateway.ts';
import { atMost, quantile, shown, type Figure } from '../figures.ts';

export async function webhook(bench: Bench): Promise<Figure[]> {
  const { world, short } = bench;
  const size = short ? 1000 : 10_000;
  await world.grow(size);
  const port = await reservePort();
  await using gateway = await Gateway.create(bench, 1, ['--webhook-listen', `127.0.0.1:${port}`]);
  await gateway.start();
  const namespace = `${world.prefix}-0`;
  // The webhook name of the operator's release, whose leader writes where to call and which CA to trust.
  const name = `easegress-webhook.${gateway.cluster.namespace.name}`;
  await registerWebhook(world.client, { name, port, namespace });
  try {
    await until('the API server asks the webhook', async () => (await refused(bench, namespace)) !== '');
    const count = short ? 300 : 2000;
    const without = await timed(bench, namespace, { count, labels: { unjudged: 'yes' } });
    const asked = await timed(bench, namespace, { count, labels: {} });
    const figure = atMost(`webhook among ${shown(size)} objects: p99 of a request`, 50, quantile(asked, 0.99), ' ms');
    return [{ ...figure, detail: `without it ${shown(quantile(without, 0.99), ' ms')}` }];
  } finally {
    await world.client.request({ method: 'DELETE', path: `${webhookConfigurations}/${name}` });
  }
}

/** The durations of sequential requests, in milliseconds. */
async function timed(
  bench: Bench,
  namespace: string,
  { count, labels }: { readonly count: number; readonly labels: Readonly<Record<string, string>> },
): Promise<number[]> {
  const times: number[] = [];
  for (let n = 0; n < count; n++) {
    const began = performance.now();
    await create(bench, namespace, { labels, spec: serverOf(n) });
    times.push(performance.now() - began);
  }
  // The first requests open connections.
  return times.slice(20);
}

/** A medium-sized server, whose pipelines are looked up. */
function serverOf(n: number): unknown {
  const paths = Array.from({ length: 20 }, (_, i) => ({
    pathPrefix: `/${n}/${i}`,
    methods: ['GET'],
    backend: `app-${i}`,
  }));
  return { port: 80, rules: [{ host: `h${n}.webhook.test`, paths }] };
}

/** The error for an invalid object, or `` while the webhook is not called yet. */
function refused(bench: Bench, namespace: string): Promise<string> {
  return create(bench, namespace, { labels: {}, spec: { port: 80, ruels: [] } }).then(
    () => '',
    (error: unknown) => String(error),
  );
}

async function create(
  { world }: Bench,
  namespace: string,
  { labels, spec }: { readonly labels: Readonly<Record<string, string>>; readonly spec: unknown },
): Promise<void> {
  await world.client.request({
    method: 'POST',
    path: `/apis/${ownGroup}/v1alpha1/namespaces/${namespace}/httpservers`,
    query: { dryRun: 'All', fieldValidation: 'Ignore' },
    body: { apiVersion: `${ownGroup}/v1alpha1`, kind: 'HTTPServer', metadata: { name: 'asked', labels }, spec },
  });
}
