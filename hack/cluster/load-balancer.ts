// Stands in for a cloud's load balancer: assigns each Service of type LoadBalancer its own address, from those that
// this machine has in the node's namespaces. kube-proxy then serves them. It relies on a watch alone. A Service that
// has an address keeps it, and the address of a deleted Service is not reused within a run.

import { setTimeout as sleep } from 'node:timers/promises';
import { ApiError, type ApiClient } from '#operator/kubernetes/client/client.ts';
import { clientFor } from '#test/support/kubernetes/api-server.ts';

interface Service {
  readonly metadata: { readonly namespace: string; readonly name: string };
  readonly spec: { readonly type?: string };
  readonly status?: { readonly loadBalancer?: { readonly ingress?: readonly unknown[] } };
}

/** Uses the addresses that hack/cluster/namespaces.sh created. */
export async function startBalancer(kubeconfig: string): Promise<AsyncDisposable> {
  const client = await clientFor(kubeconfig);
  const end = new AbortController();
  const network = process.env['EASEGRESS_NODE_ADDRESS']?.includes(':') === true ? 'fd00:11::' : '10.10.1.';
  const working = balanceServices(client, network, end.signal);
  return {
    async [Symbol.asyncDispose]() {
      end.abort();
      await working;
      client[Symbol.dispose]();
    },
  };
}

/** Runs until `signal` is aborted. An address is `network` followed by a number from 1 to 254. */
export async function balanceServices(client: ApiClient, network: string, signal: AbortSignal): Promise<void> {
  let next = 1;
  // A watch event may predate the assignment.
  const given = new Map<string, string>();
  const take = (service: Service): Promise<void> => {
    const { spec, status } = service;
    if (spec.type !== 'LoadBalancer' || (status?.loadBalancer?.ingress ?? []).length > 0) return Promise.resolve();
    const key = `${service.metadata.namespace}/${service.metadata.name}`;
    if (next > 254 && !given.has(key)) throw new Error(`no address of ${network}0/24 is left`);
    const address = given.get(key) ?? `${network}${next++}`;
    given.set(key, address);
    return give(client, service, address);
  };
  while (!signal.aborted) {
    // Tests stop the API server on purpose.
    await watch(client, take, signal).catch(() => undefined);
    await sleep(100, undefined, { signal }).catch(() => undefined);
  }
}

/** Passes every existing Service as added, then each change. Ends when the watch ends or an assignment fails. */
async function watch(client: ApiClient, take: (service: Service) => Promise<void>, signal: AbortSignal): Promise<void> {
  let rest = '';
  let work = Promise.resolve();
  const failed = new AbortController();
  const either = AbortSignal.any([signal, failed.signal]);
  const request = { path: '/api/v1/services', query: { watch: '1' }, silenceMs: 0, signal: either };
  await client.stream(request, (chunk) => {
    const lines = `${rest}${chunk.toString('utf8')}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { type, object }: { type: string; object: Service } = JSON.parse(line);
      if (type === 'ADDED' || type === 'MODIFIED') work = work.then(() => take(object)).catch(() => failed.abort());
    }
  });
}

async function give(client: ApiClient, { metadata }: Service, address: string): Promise<void> {
  try {
    await client.request({
      method: 'PATCH',
      path: `/api/v1/namespaces/${metadata.namespace}/services/${metadata.name}/status`,
      contentType: 'application/merge-patch+json',
      body: { status: { loadBalancer: { ingress: [{ ip: address }] } } },
    });
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 404) throw error;
  }
}
