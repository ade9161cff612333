// Preview environments. Each has a new namespace, host, Pod address and rate limit. It is installed, visited through both
// proxies, edited, visited again and uninstalled. Four kinds of previews take turns.

import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { hostRule, ingress, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { object, pipeline, route } from '#test/support/fixtures/manifests.ts';
import { type Activities, demandEqual, eventually } from './activities.ts';
import { endpointSlice, podPorts, service } from './services.ts';
import { Namespace } from './namespace.ts';
import type { Proxies, ProxyClient } from './proxy-client.ts';
import { authority, extensionRef, httpRoute, ingressAnnotations, limiter, stamp } from './shop.ts';

const previewsPerMinute = 150;
/** Every fourth preview has a Consumer. */
export const previewConsumers = (minutes: number): number => Math.floor((previewsPerMinute * minutes) / 4);
/** The pause after each change of a preview. About 30 previews exist at a time. */
const pauseMs = 5000;
const limit = 2;
const headers = { authorization: 'Bearer key-of-tester' };

interface Preview {
  readonly host: string;
  readonly hasTls?: boolean;
  /** These follow the revision's stamp in the Pipeline `web`. */
  readonly filters: readonly Mapping[];
  /** The route comes last. */
  readonly objects: readonly Mapping[];
}

/** Previews begin on schedule, however long the earlier ones take. */
export async function runPreviews(activities: Activities, api: ApiClient, proxies: Proxies): Promise<void> {
  const tally = activities.tally('previews served, limited exactly, edited and removed', previewsPerMinute);
  const began = performance.now();
  const running: Promise<void>[] = [];
  for (let n = 0; n < previewsPerMinute * activities.minutes; n++) {
    await sleep(Math.max(0, began + (n * 60_000) / previewsPerMinute - performance.now()));
    running.push(activities.attempt(tally, () => comeAndGo(n, api, proxies)));
  }
  await Promise.all(running);
}

async function comeAndGo(n: number, api: ApiClient, proxies: Proxies): Promise<void> {
  const namespace = new Namespace(api, `preview-${n}`);
  const address = `10.77.${Math.floor(n / 250)}.${1 + (n % 250)}`;
  const { host, hasTls, filters, objects: own } = previewOf(n, proxies[0].plain);
  const pipelineAt = (revision: number): Mapping => pipeline('web', [stamp('preview', revision), ...filters]);
  const objects = [
    service('web'),
    endpointSlice('web', [{ addresses: [address] }], podPorts.preview),
    pipelineAt(1),
    ...own,
  ];

  /** Until the change arrives, only the response from before the change is allowed. No revision means no route. */
  const arrives = (proxy: ProxyClient, revision: string | undefined, statuses: number[]): Promise<void> =>
    eventually(`${proxy.name} serves revision ${revision ?? 'none'} of ${host}`, async () => {
      const reply = await proxy.ask(`http://${host}/`, { headers, statuses });
      if (reply.status === 200) demandEqual(`the Pod of ${host}`, reply.text, address);
      return reply.headers['x-revision-preview'] === revision;
    });
  const visit = async (proxy: ProxyClient): Promise<void> => {
    await arrives(proxy, '1', [200, 404]);
    if (hasTls === true) await proxy.ask(`https://${host}/`, { hasOwnConnection: true });
    const ask = () => proxy.ask(`http://${host}/limited`, { headers, statuses: [200, 429] });
    const replies = await Promise.all(Array.from({ length: 2 * limit }, ask));
    demandEqual(
      `requests that ${proxy.name} admitted to ${host}`,
      replies.filter(({ status }) => status === 200).length,
      limit,
    );
  };
  const visitAgain = async (proxy: ProxyClient): Promise<void> => {
    await arrives(proxy, '2', [200]);
    await proxy.ask(`http://${host}/limited`, { headers, statuses: [429] });
  };

  await namespace.install(objects);
  try {
    await sleep(pauseMs);
    await Promise.all(proxies.map(visit));
    await namespace.patch(pipelineAt(2));
    await sleep(pauseMs);
    await Promise.all(proxies.map(visitAgain));
  } finally {
    await namespace.uninstall(objects);
  }
  await sleep(pauseMs);
  await Promise.all(proxies.map((proxy) => arrives(proxy, undefined, [200, 404])));
}

function previewOf(n: number, port: number): Preview {
  const host = `preview-${n}.${n % 4 === 1 ? 'gateway.test' : 'test'}`;
  const limited = (more: Mapping = {}): Mapping => limiter('limit', '/limited', { limitForPeriod: limit, ...more });
  const webIngress = (more: Mapping = {}): Mapping =>
    ingress(
      'web',
      { ingressClassName: 'easegress', rules: [hostRule(host, { '/': 'web' })], ...more },
      { annotations: ingressAnnotations({ filters: 'Pipeline/web' }) },
    );
  switch (n % 4) {
    case 0: {
      const objects = [
        tlsSecret('web', authority.server(host)),
        webIngress({ tls: [{ hosts: [host], secretName: 'web' }] }),
      ];
      return { host, hasTls: true, filters: [limited()], objects };
    }
    case 1: {
      const policy = { targetRefs: [{ kind: 'Service', name: 'web' }], circuitBreaker: {}, maxConcurrentRequests: 100 };
      const objects = [object('BackendPolicy', 'web', policy), httpRoute(host, [extensionRef('Pipeline', 'web')])];
      return { host, filters: [limited()], objects };
    }
    case 2: {
      const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ service: { name: 'web', port: 80 } }] };
      const objects = [object('HTTPServer', 'web', { port, rules: [{ host, paths: [route('/', 'web')] }] })];
      return { host, filters: [limited({ limitBy: { clientAddress: true } }), proxy], objects };
    }
    default:
      return {
        host,
        filters: [{ name: 'key', kind: 'ConsumerAuth' }, limited()],
        objects: [consumer('tester'), webIngress()],
      };
  }
}
