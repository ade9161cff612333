// Tells the names of servers inside the cluster from those outside it. Pods often have self-made certificates, so some
// formats verify none by default. A name outside the cluster is verified even there.

import { ipVersion } from '#proxy/common/primitives/net/ip.ts';
import type { InputKind, Reader } from '../engine/graph.ts';
import { find } from '../engine/inputs.ts';

export const defaultClusterDomain = 'cluster.local';

/** Key: ``. */
export const clusterDomainInput: InputKind<string> = {
  name: 'cluster-domain',
  level: 0,
  absent: defaultClusterDomain,
  constant: true,
};

export interface ClusterNames {
  readonly domain: string;
  hasService(namespace: string, name: string): boolean;
}

export function clusterNamesOf(read: Reader): ClusterNames {
  return {
    domain: read.get(clusterDomainInput, ''),
    hasService: (namespace, name) => find(read, 'Service', namespace, name) !== null,
  };
}

/** False for an address. `host` is in lower case, and has no brackets. */
export function isNameOutsideCluster(host: string, cluster: ClusterNames): boolean {
  const name = host.replace(/\.$/, '');
  if (ipVersion(name) !== 0 || !name.includes('.')) return false;
  if (['localhost', 'svc', cluster.domain].some((domain) => name.endsWith(`.${domain}`))) return false;
  // `shop.team` may be a Service or a public name. A Pod of a StatefulSet has one more label, and a final dot keeps the
  // resolver from completing a name.
  const [namespace = '', service = '', ...pod] = host.split('.').toReversed();
  return pod.length > 1 || !cluster.hasService(namespace, service);
}
