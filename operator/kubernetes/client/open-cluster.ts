// Selects the cluster in kubectl's order: the named kubeconfig, the KUBECONFIG variable, the kubeconfig in the home
// folder, and finally the cluster that we run in.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { homeFolder } from '#proxy/common/process/machine.ts';
import { ClusterError, type Cluster } from './cluster.ts';
import { inCluster } from './in-cluster.ts';
import { clusterFromKubeconfig, EmptyKubeconfigError } from './kubeconfig.ts';

export async function openCluster(
  kubeconfig: string,
  env: Readonly<Record<string, string | undefined>>,
  now: () => number,
  context = '',
): Promise<Cluster> {
  const choice = { env, context };
  if (kubeconfig !== '') {
    return clusterFromKubeconfig(kubeconfig, now, { ...choice, whence: '--kubeconfig or EASEGRESS_KUBECONFIG' });
  }
  const inside = (env['KUBERNETES_SERVICE_HOST'] ?? '') !== '';
  const named = env['KUBECONFIG'] ?? '';
  const usual = join(homeFolder(), '.kube', 'config');
  const whence = named === '' ? 'the default of kubectl' : 'the environment variable KUBECONFIG';
  if (named !== '' || existsSync(usual)) {
    try {
      return await clusterFromKubeconfig(named || usual, now, { ...choice, whence });
    } catch (error) {
      if (!inside || !(error instanceof EmptyKubeconfigError)) throw error;
    }
  }
  if (context !== '') throw new ClusterError(`no kubeconfig has a context ${context}; name one with --kubeconfig`);
  return inCluster(env, now);
}
