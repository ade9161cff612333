// Finds the operators and proxies that were killed or have crashed. Kubernetes restarts a container within seconds, and
// the new process knows nothing of the old one, so the evidence comes from the status of the Pods.

import { z } from 'zod';
import { keptMs } from '#operator/fleet/publish/sessions/departures.ts';
import type { Terminal } from '../terminal.ts';
import { listGatewayPods, type TroubleSources } from './control-plane.ts';
import { readOperatorFlags } from './operator-flags.ts';
import { openClient } from './read-cluster.ts';

const state = z.object({
  terminated: z
    .object({ exitCode: z.number(), reason: z.string().default(''), finishedAt: z.string().nullish() })
    .optional(),
});
const podList = z.object({
  items: z.array(
    z.object({
      metadata: z.object({ name: z.string(), deletionTimestamp: z.string().optional() }),
      status: z.object({
        containerStatuses: z.array(z.object({ name: z.string(), state, lastState: state })).default([]),
      }),
    }),
  ),
});

/**
 * One sentence for each container that has ended in the time that `top` covers, newest first. It never rejects, and
 * returns nothing if the user may not list the Pods.
 */
export async function recentRestarts(cluster: TroubleSources['cluster'], terminal: Terminal): Promise<string[]> {
  return cluster === null ? [] : restartsIn(cluster, terminal).catch(() => []);
}

async function restartsIn(cluster: NonNullable<TroubleSources['cluster']>, terminal: Terminal): Promise<string[]> {
  using client = await openClient(cluster, terminal);
  const { deployment } = await readOperatorFlags(client, cluster.release);
  if (deployment === undefined) return [];
  const { items } = podList.parse(await listGatewayPods(client, deployment));
  const ends = items.flatMap(({ metadata, status }) => {
    const container = status.containerStatuses.find(({ name }) => name === 'operator' || name === 'proxy');
    // The container of a deleted Pod is meant to end.
    const current = metadata.deletionTimestamp === undefined ? container?.state.terminated : undefined;
    const end = current ?? container?.lastState.terminated;
    const at = Date.parse(end?.finishedAt ?? '');
    if (container === undefined || end === undefined || !(client.serverClock.now() - at < keptMs)) return [];
    const what =
      end.reason === 'OOMKilled'
        ? 'because it ran out of memory; raise its memory limit'
        : `with exit code ${end.exitCode}; see \`kubectl -n ${deployment.namespace} logs --previous ${metadata.name}\``;
    return { at, text: `${container.name} ${metadata.name} ended at ${end.finishedAt} ${what}` };
  });
  return ends.toSorted((a, b) => b.at - a.at).map(({ text }) => text);
}
