// Finds trouble of the control plane that makes everything else which a command prints outdated. An operator that is locked
// out cannot report that itself, so the evidence comes from its Lease, its Deployment and its ServiceAccount. Whatever the
// user may not read is skipped.

import { z } from 'zod';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { Lease } from '#operator/kubernetes/election/lease.ts';
import { staleAfterMs } from '#proxy/common/contract/messages.ts';
import { debugUrl } from '../call-port.ts';
import type { Terminal } from '../terminal.ts';
import { type OperatorFlags, readOperatorFlags } from './operator-flags.ts';
import { openClient } from './read-cluster.ts';
import { readPage } from './read-debug.ts';

export interface TroubleSources {
  /** Debug addresses of operators. */
  readonly debug: readonly string[];
  /** Null if the command reads no cluster. */
  readonly cluster: { readonly kubeconfig: string; readonly context: string; readonly release: string } | null;
}

/** Returns one sentence for each trouble. It never rejects, because the command reports sources that it cannot reach. */
export async function controlPlaneTrouble({ debug, cluster }: TroubleSources, terminal: Terminal): Promise<string[]> {
  const found = await Promise.allSettled([
    ...(cluster === null ? [] : [troubleInCluster(cluster, terminal)]),
    ...debug.map(async (address) => troublePage.parse(await readPage(debugUrl(address), 'trouble')).trouble),
  ]);
  const all = found.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  // The leader's Lease and its debug page state the same cause, with times that may differ by a second.
  return [...new Map(all.filter(Boolean).map((line) => [line.replace(/[\d-]+T[\d:]+Z/, ''), line])).values()];
}

/** The first lines of a command's text. */
export function troubleLines(trouble: readonly string[]): string[] {
  return trouble.length === 0 ? [] : [...trouble.map((line) => `OUTDATED: ${line}`), ''];
}

const troublePage = z.object({ trouble: z.string() });

type Deployment = NonNullable<OperatorFlags['deployment']>;

async function troubleInCluster(
  cluster: NonNullable<TroubleSources['cluster']>,
  terminal: Terminal,
): Promise<string[]> {
  using client = await openClient(cluster, terminal);
  const { deployment, place } = await readOperatorFlags(client, cluster.release);
  if (deployment === undefined || place === undefined) return [];
  const leader = await leaderTrouble(client, deployment, `${place.release}-leader`);
  // Some kubelets replace the tokens within seconds, so a new ServiceAccount only explains trouble and is none itself.
  return leader === '' ? [] : [leader, ...(await recreatedAccounts(client, deployment).catch(() => []))];
}

async function leaderTrouble(client: ApiClient, deployment: Deployment, name: string): Promise<string> {
  const { namespace } = deployment;
  const effect = `so proxies may send requests to Pods that are gone; see \`kubectl -n ${namespace} logs deployment/${deployment.name}\``;
  const lease = await new Lease(client, { namespace, name }).read(AbortSignal.timeout(5_000)).catch(() => null);
  if (lease === null) return deployment.isDown ? `no operator is ready, ${effect}` : '';
  // The API server dates the entries of `managedFields`. The leader dates `renewTime`, and its clock may be wrong.
  const written = (lease.metadata.managedFields ?? []).filter(({ fieldsV1 }) =>
    JSON.stringify(fieldsV1 ?? {}).includes('"f:renewTime"'),
  );
  const renewed = Date.parse(String(written[0]?.time ?? lease.record.renewed));
  if (!(client.serverClock.now() - renewed > staleAfterMs)) return lease.record.trouble;
  return `no operator has led since ${new Date(renewed).toISOString().replace(/\.\d+/, '')}, ${effect}`;
}

/** The API server's list of the operators and proxies of a release. */
export function listGatewayPods(
  client: ApiClient,
  { namespace, release }: Pick<Deployment, 'namespace' | 'release'>,
): Promise<unknown> {
  const labelSelector = `app.kubernetes.io/name=easegress,app.kubernetes.io/instance=${release},app.kubernetes.io/component in (operator,proxy)`;
  return client.request({ path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`, query: { labelSelector } });
}

const metadata = z.object({
  name: z.string(),
  creationTimestamp: z.string(),
  deletionTimestamp: z.string().optional(),
});
const podList = z.object({
  items: z.array(z.object({ metadata, spec: z.object({ serviceAccountName: z.string() }) })),
});
/** At the latest after this time, the kubelet replaces a Pod's token with one of the new ServiceAccount. */
const tokenLifetimeMs = 3_600_000;

/** A token names the uid of its ServiceAccount, so Pods that are older than their ServiceAccount may be locked out. */
async function recreatedAccounts(client: ApiClient, { namespace, release }: Deployment): Promise<string[]> {
  const base = `/api/v1/namespaces/${encodeURIComponent(namespace)}`;
  const { items } = podList.parse(await listGatewayPods(client, { namespace, release }));
  const running = items.filter((pod) => pod.metadata.deletionTimestamp === undefined);
  const lines = Array.from(
    Map.groupBy(running, ({ spec }) => spec.serviceAccountName),
    async ([name, pods]) => {
      const answer = await client.request({ path: `${base}/serviceaccounts/${encodeURIComponent(name)}` });
      const created = z.object({ metadata }).parse(answer).metadata.creationTimestamp;
      const older = pods.filter((pod) => pod.metadata.creationTimestamp < created).map((pod) => pod.metadata.name);
      if (older.length === 0 || client.serverClock.now() - Date.parse(created) > tokenLifetimeMs) return [];
      const restart = `kubectl -n ${namespace} rollout restart deployment,daemonset -l app.kubernetes.io/instance=${release}`;
      return `ServiceAccount ${namespace}/${name} was created again at ${created}, so the tokens of older Pods such as ${older[0]} are refused; replace those Pods with \`${restart}\``;
    },
  );
  return (await Promise.all(lines)).flat();
}
