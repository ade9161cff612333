// The endpoints of Knative's revisions with `tenancy: strict`. Knative writes them itself, and proxies refuse written
// addresses inside the cluster, because a tenant could write any. So each address is checked against what Kubernetes
// reports: it must be a Pod of the same namespace, or one of Knative's activators.
//
// An activator serves every namespace, and headers select the revision. Only pools that set these headers get activators.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { emit, type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import type { DiscoveryLookup } from '#operator/compile/hooks.ts';
import { isStrict } from '#operator/compile/tenancy/hosts.ts';
import { isOfPods } from '#operator/compile/tenancy/servers.ts';
import { addressUses } from '#operator/compile/tenancy/addresses.ts';
import { serviceEndpoints } from '#operator/compile/upstreams/endpoints.ts';
import type { KnativeBackend } from '../routes.ts';
import { backendService } from '#operator/compile/tenancy/references.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';

/**
 * The headers that a pool must set for this backend. If one were missing, an activator would trust the client's value.
 */
export function revisionHeaders(read: Reader, namespace: string, backend: KnativeBackend): KnativeBackend['headers'] {
  const { service, headers } = backend;
  if (!isStrictRevision(read, namespace, service, String(backend.port))) return headers;
  const revision = headers['knative-serving-revision']?.trim() || service;
  return { ...headers, 'knative-serving-namespace': namespace, 'knative-serving-revision': revision };
}

export const revisionEndpoints: DiscoveryLookup = (read, use, service, { from }) => {
  const [namespace = '', name = '', port = ''] = service?.split('/') ?? [];
  const setsHeaders = from.kind === 'KnativeIngress' || use.knative === true;
  if (service === null || !setsHeaders || !isStrictRevision(read, namespace, name, port)) return null;
  read.hold(revisionCell, service);
  return { endpoints: endpointsName(service), found: [] };
};

const endpointsName = (key: string): string => unitName('endpoints', key, 'knative');

function isStrictRevision(read: Reader, namespace: string, name: string, port: string): boolean {
  const spec = isStrict(read) ? backendService(read, namespace, { name, port }) : undefined;
  return spec !== undefined && spec.type !== 'ExternalName' && !spec.hasSelector;
}

/** Key: `namespace/service/port`. */
const revisionCell: CellKind<Output> = {
  name: 'knative-revision',
  level: levels.lookups,
  same: sameOutput,
  overtakes: true,
  compute(key, read) {
    const found = serviceEndpoints(read, key);
    if (found === null) return { units: [], diagnostics: [] };
    const { namespace } = found.source.origin;
    const addresses = found.content.addresses.map((written) => {
      const { outside: _, ...address } = written;
      const isKnown = Array.from(read.get(addressUses, address.ip)?.entries() ?? []).some(
        ([, service]) =>
          (service.namespace === namespace || isActivator(service, address.port)) && isOfPods(read, service),
      );
      return isKnown ? address : written;
    });
    const unit = emit('endpoints', endpointsName(key), { ...found.content, addresses }, [found.source]);
    return { units: [unit], diagnostics: [] };
  },
};

function isActivator({ namespace, name }: Origin, port: number): boolean {
  return namespace === 'knative-serving' && name === 'activator-service' && (port === 8012 || port === 8013);
}
