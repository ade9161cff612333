// Reads a Service's ready addresses once from its EndpointSlices, so that a leader knows which replicas must report.

import type { ApiClient } from './client.ts';

export async function readyAddresses(
  client: Pick<ApiClient, 'request'>,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): Promise<readonly string[]> {
  const answer = await client.request({
    path: `/apis/discovery.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/endpointslices`,
    query: { labelSelector: `kubernetes.io/service-name=${name}`, limit: '100' },
  });
  const addresses = listOf(answer, 'items')
    .flatMap((slice) => listOf(slice, 'endpoints'))
    // The API defines an endpoint without a ready condition as ready.
    .filter((endpoint) => (endpoint['conditions'] as { ready?: unknown } | undefined)?.ready !== false)
    .flatMap(({ addresses: texts }) => (Array.isArray(texts) ? texts : []))
    .filter((text) => typeof text === 'string');
  return [...new Set(addresses)].toSorted();
}

type Mapping = Readonly<Record<string, unknown>>;

function listOf(value: unknown, field: string): readonly Mapping[] {
  const list = typeof value === 'object' && value !== null ? (value as Mapping)[field] : undefined;
  return Array.isArray(list) ? list.filter((each) => typeof each === 'object' && each !== null) : [];
}
