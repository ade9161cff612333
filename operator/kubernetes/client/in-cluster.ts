// The cluster that a Pod runs in, configured from the files that the kubelet mounts. The token and CA are rotated on
// disk while the Pod runs, so they are reread once a minute.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { Environment } from '#proxy/common/primitives/net/proxy-variables.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import { ClusterError, type Access, type Cluster } from './cluster.ts';

const folder = '/var/run/secrets/kubernetes.io/serviceaccount';
const keptMs = 60_000;

export async function inCluster(env: Environment, now: () => number, mounted: string = folder): Promise<Cluster> {
  const host = env['KUBERNETES_SERVICE_HOST'];
  if (host === undefined || host === '') {
    throw new ClusterError(
      'this process does not run in a cluster (KUBERNETES_SERVICE_HOST is not set); name a kubeconfig with --kubeconfig',
    );
  }
  const port = env['KUBERNETES_SERVICE_PORT'] ?? '443';
  const read = async (name: string): Promise<string> => {
    try {
      return await readFile(join(mounted, name), 'utf8');
    } catch (error) {
      throw new ClusterError(`${join(mounted, name)} cannot be read; does the Pod mount its ServiceAccount token?`, {
        cause: error,
      });
    }
  };
  let kept: { access: Access; until: Expiry } | null = null;
  const access = async (): Promise<Access> => {
    if (kept !== null && !hasExpired(kept.until, performance.now(), now())) return kept.access;
    const [ca, token] = await Promise.all([read('ca.crt'), read('token')]);
    kept = {
      access: { ca, token: token.trim(), certificate: '', key: '' },
      until: expiryIn(keptMs, performance.now(), now()),
    };
    return kept.access;
  };
  await access();
  const namespace = (await read('namespace').catch(() => 'default')).trim();
  return {
    server: `https://${joinHostPort(host, port)}`,
    serverName: '',
    insecure: false,
    namespace,
    access,
    forget: () => void (kept = null),
  };
}
