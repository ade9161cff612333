// What the gateway serves during the day. The Services `web` and `sale` have echo Pods. The other backends run in this process, on the
// first node.

import { consumer } from '#test/support/fixtures/consumers.ts';
import { hostRule, ingress, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { object, pipeline } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { proxyAddress, TestSpace } from '#test/support/kubernetes/cluster.ts';
import { firstNode, serviceOnFirstNode } from '#test/support/kubernetes/first-node.ts';
import { EchoServer } from '#test/support/servers/grpc-echo.ts';
import { Leavers, MixedOrigin } from '../chaos/mixed-origin.ts';

export const hosts = {
  site: 'site.test',
  workflow: 'workflow.test',
  grpc: 'grpc.test',
  webSocket: 'chat.test',
  quota: 'quota.test',
  /** The target of rushes. */
  sale: 'sale.test',
  /** Its backend hangs at times. */
  fragile: 'fragile.test',
} as const;

export interface Sites {
  readonly space: TestSpace;
  /** The address of the proxies' Service. */
  readonly address: string;
  readonly ca: string;
  readonly fragileOrigin: MixedOrigin;
  /** Replaces the certificate of all hosts with one that also has this name. */
  renew(name: string): Promise<unknown>;
}

/** Everything here also works with the previous release. */
export async function openSites(run: AsyncDisposableStack): Promise<Sites> {
  const space = await TestSpace.create();
  const chat = run.use(await MixedOrigin.start(new Leavers(), firstNode));
  const fragileOrigin = run.use(await MixedOrigin.start(new Leavers(), firstNode));
  const grpc = run.use(await EchoServer.start('echo', null, 0, firstNode));
  const authority = testAuthority('day');
  const renew = (name: string): Promise<string> =>
    space.apply([tlsSecret('sites', authority.server(...Object.values(hosts), name))]);
  await Promise.all([
    renew('first.test'),
    space.echo('web', { preStop: 5, isSturdy: true }),
    space.echo('sale', { replicas: 1, isSturdy: true }),
  ]);
  await space.apply([
    ...serviceOnFirstNode('chat', chat.http1Port, 'http'),
    ...serviceOnFirstNode('fragile', fragileOrigin.http1Port, 'http'),
    ...serviceOnFirstNode('grpc', grpc.port, 'kubernetes.io/h2c'),
    object('Plan', 'large', { quota: { requestsPerMonth: 100_000_000 } }),
    object('Plan', 'small', { quota: { requestsPerMonth: 3 } }),
    consumer('paying', { plan: 'large' }),
    consumer('spent', { plan: 'small' }),
    pipeline('consumers', [{ name: 'consumers', kind: 'ConsumerAuth' }]),
    site(hosts.site, 'web'),
    site(hosts.sale, 'sale'),
    site(hosts.quota, 'web', { 'easegress.ingress.kubernetes.io/filters': 'Pipeline/consumers' }),
    site(hosts.grpc, 'grpc'),
    site(hosts.webSocket, 'chat'),
    site(hosts.fragile, 'fragile', { 'easegress.ingress.kubernetes.io/proxy-timeout': '10s' }),
    workflow,
    object('HTTPServer', 'workflow', {
      port: 80,
      rules: [{ host: hosts.workflow, paths: [{ pathRegexp: '^/orders/(?P<id>\\d+)$', backend: 'workflow' }] }],
    }),
  ]);
  return { space, address: await proxyAddress(), ca: authority.ca, fragileOrigin, renew };
}

export function site(host: string, service: string, annotations = {}, secretName = 'sites'): object {
  const rules = [hostRule(host, { '/': service })];
  const spec = { ingressClassName: 'easegress', tls: [{ hosts: [host], secretName }], rules };
  return ingress(host.replace('.test', ''), spec, { annotations });
}

// The workflow reads an order, pays for it, and merges both responses.
const shop = { name: 'shop', kind: 'Proxy', pools: [{ service: { name: 'web', port: 80 } }] };
const join = {
  name: 'join',
  kind: 'JSONMerger',
  parts: ['order', 'payment'].map((namespace) => ({ namespace, key: namespace, pick: ['path'] })),
};

const workflow = pipeline('workflow', [shop, join], {
  flow: [
    { filter: 'shop', namespace: 'order', request: { path: '/orders/{{ .params.id }}' } },
    {
      filter: 'shop',
      alias: 'bank',
      namespace: 'payment',
      request: { method: 'POST', path: '/pay/{{ .params.id }}', body: { for: '{{ .responses.order.JSONBody.path }}' } },
    },
    { filter: 'join' },
  ],
});
