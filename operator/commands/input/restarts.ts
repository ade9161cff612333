// Finds the operators and proxies that were killed or have crashed. Kubernetes restarts a container within seconds, and
// the new process knows nothing of the old one, so the evidence comes from the status of the Pods.

import { z } from 'zod';
import { keptMs } from '#operator/fleet/publish/sessions/departures.ts';
import type { Terminal } from '../terminal.ts';
import { listGatewayPods, type TroubleSources } from './control-plane.ts';
import { readOperatorFlags } from './operator-flags.ts';
import { openClient } from './read-cluster.ts';

const state = z.object({
  running: z.object({ startedAt: z.string().nullish() }).optional(),
  terminated: z
    .object({ exitCode: z.number(), reason: z.string().default(''), finishedAt: z.string().nullish() })
    .optional(),
});
const containerStatus = z.object({ name: z.string(), restartCount: z.number().default(0), state, lastState: state });
const podMetadata = z.object({ name: z.string(), deletionTimestamp: z.string().optional() });
const podList = z.object({
  items: z.array(
    z.object({
      metadata: podMetadata,
      status: z.object({
        containerStatuses: z.array(containerStatus).default([]),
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
    if (container === undefined) return [];
    const { time, text } = lastEnd(container, metadata, deployment.namespace);
    const at = Date.parse(time);
    return client.serverClock.now() - at < keptMs ? { at, text: `${container.name} ${metadata.name} ${text}` } : [];
  });
  return ends.toSorted((a, b) => b.at - a.at).map(({ text }) => text);
}

/** Says when and why a container last ended. `time` is empty if the container has never ended. */
function lastEnd(
  container: z.infer<typeof containerStatus>,
  pod: z.infer<typeof podMetadata>,
  namespace: string,
): { time: string; text: string } {
  // The container of a deleted Pod is meant to end.
  const current = pod.deletionTimestamp === undefined ? container.state.terminated : undefined;
  const end = current ?? container.lastState.terminated;
  if (typeof end?.finishedAt !== 'string') {
    // When the kubelet has removed the previous container, only the count shows the restart.
    const time = container.restartCount > 0 ? (container.state.running?.startedAt ?? '') : '';
    return { time, text: `started again at ${time}; Kubernetes has not kept the reason` };
  }
  const why =
    end.reason === 'OOMKilled'
      ? 'because it ran out of memory; raise its memory limit'
      : `with exit code ${end.exitCode}; see \`kubectl -n ${namespace} logs --previous ${pod.name}\``;
  return { time: end.finishedAt, text: `ended at ${end.finishedAt} ${why}` };
}
