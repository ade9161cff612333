// The Kubernetes source over a test's namespace, with real time and the ring's API server.

import { systemClock } from '#proxy/process/clock.ts';
import { createApiClient } from '#operator/kubernetes/client.ts';
import type { Cluster } from '#operator/kubernetes/cluster.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/kubeconfig.ts';
import { kubernetesSource, type KubernetesOptions, type KubernetesSource } from '#operator/sources/kubernetes.ts';
import { logTo, type Log, type LogLevel } from '#proxy/process/log.ts';

export interface SourceLine {
  readonly level: LogLevel;
  readonly message: string;
}

export interface OpenedSource extends AsyncDisposable {
  readonly source: KubernetesSource;
  readonly lines: readonly SourceLine[];
}

export function openSource(from: string | Cluster, ...namespaces: readonly string[]): Promise<OpenedSource> {
  return openSourceOf(from, { namespaces });
}

export async function openSourceOf(
  from: string | Cluster,
  what: Pick<KubernetesOptions, 'namespaces' | 'kinds' | 'configMaps' | 'gatewayApi'>,
): Promise<OpenedSource> {
  const cluster = typeof from === 'string' ? await clusterFromKubeconfig(from, Date.now) : from;
  const client = createApiClient(cluster);
  const lines: SourceLine[] = [];
  const log: Log = logTo((level, _fields, message) => void lines.push({ level, message }));
  const source = kubernetesSource({ client, ...what, clock: systemClock, random: Math.random, log });
  return {
    source,
    lines,
    async [Symbol.asyncDispose]() {
      await source[Symbol.asyncDispose]();
      client[Symbol.dispose]();
    },
  };
}
