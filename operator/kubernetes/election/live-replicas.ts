// Reads a Service's ready addresses once from its EndpointSlices, so that a replica knows the others.

import { mappingsIn, memberOf } from '#proxy/common/primitives/mapping.ts';
import type { ApiClient } from '../client/client.ts';

export interface ReadyReplica {
  readonly host: string;
  /** Its push port, which may differ between replicas; null if the Service does not specify it. */
  readonly port: number | null;
}

interface Service {
  readonly namespace: string;
  readonly name: string;
}

export async function readyAddresses(client: Pick<ApiClient, 'request'>, service: Service): Promise<readonly string[]> {
  return (await readyReplicas(client, service)).map(({ host }) => host);
}

/** Sorted by address, without duplicates. */
export async function readyReplicas(
  client: Pick<ApiClient, 'request'>,
  { namespace, name }: Service,
): Promise<readonly ReadyReplica[]> {
  const answer = await client.request({
    path: `/apis/discovery.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/endpointslices`,
    query: { labelSelector: `kubernetes.io/service-name=${name}`, limit: '100' },
  });
  const ports = new Map<string, number | null>();
  for (const slice of mappingsIn(memberOf(answer, 'items'))) {
    const port = mappingsIn(memberOf(slice, 'ports')).find((one) => one['name'] === 'push')?.['port'];
    const hosts = mappingsIn(memberOf(slice, 'endpoints'))
      // The API defines an endpoint without a ready condition as ready.
      .filter((endpoint) => (endpoint['conditions'] as { ready?: unknown } | undefined)?.ready !== false)
      .flatMap(({ addresses: texts }) => (Array.isArray(texts) ? texts : []))
      .filter((text) => typeof text === 'string');
    for (const host of hosts) ports.set(host, typeof port === 'number' ? port : null);
  }
  return [...ports.keys()].toSorted().map((host) => ({ host, port: ports.get(host) ?? null }));
}
