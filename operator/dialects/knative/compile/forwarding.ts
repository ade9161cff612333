// Paths that lead back to the private gateway. For a DomainMapping, Knative rewrites the host to that of a Knative Service
// and names an ExternalName Service that points to the gateway. Such a path is replaced by the paths of that host, so the
// request takes no second hop: it keeps the client's address and scheme, and it cannot loop.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { hostName, joinedPaths, type KnativeBackend, type KnativePath, knativeRoutes } from '../routes.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { knativeHolderCell } from './hosts.ts';

interface Followed {
  readonly paths: readonly KnativePath[];
  readonly diagnostics: readonly Diagnostic[];
}

/** `object`: the Ingress that has the path. */
export function followed(read: Reader, object: Origin, path: KnativePath): Followed {
  const isGateway = (backend: KnativeBackend): boolean => leadsToGateway(read, object.namespace, backend);
  const via = path.backends.find(isGateway);
  if (via === undefined) return { paths: [path], diagnostics: [] };
  const closed = (code: 'InvalidField' | 'RewriteHostNotServed', why: string, remedy: string): Followed => {
    const message = `Service ${object.namespace}/${via.service} leads to the private gateway, ${why}, so the path answers 503; ${remedy}`;
    return { paths: [{ ...path, backends: [] }], diagnostics: [diagnostic(code, object, formatPath(via.at), message)] };
  };
  if (path.backends.length > 1) return closed('InvalidField', 'beside other splits', 'make it the only split');
  if (via.host === '') return closed('InvalidField', 'with the same host', 'set `rewriteHost`');
  const host = hostName(via.host.replace(/:\d+$/, '')).slice(0, 253);
  const holder = read.get(knativeHolderCell, host);
  // Otherwise a namespace could publish the private Services of another one.
  const target =
    holder?.namespace === object.namespace ? find(read, 'KnativeIngress', holder.namespace, holder.name) : null;
  if (target === null || target.object === null) {
    const why = `where no Knative Service of this namespace has the host ${host}`;
    return closed('RewriteHostNotServed', why, 'create it or correct `rewriteHost`');
  }
  const { rules } = knativeRoutes(target.object.spec, object.namespace);
  const inner = rules.filter(({ hosts }) => hosts.includes(host)).flatMap(({ paths }) => paths);
  if (inner.some(({ backends }) => backends.some(isGateway))) {
    return closed('InvalidField', `and so does ${host}`, 'set `rewriteHost` to the host of a Knative Service');
  }
  return { paths: joinedPaths(path, via, inner), diagnostics: [] };
}

function leadsToGateway(read: Reader, namespace: string, { service }: KnativeBackend): boolean {
  const spec = find(read, 'Service', namespace, service)?.object?.spec;
  const { privateHost } = read.get(ingressOptions, '');
  return spec?.type === 'ExternalName' && privateHost !== '' && hostName(spec.externalName) === privateHost;
}
