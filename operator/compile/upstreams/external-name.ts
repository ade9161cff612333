// Services of type ExternalName, which have a DNS name instead of endpoints. Anyone who may create Services can use any
// name, so they are refused unless the operator allows them. The name of a Service then counts as a reference to it, with
// the same need for a grant. Other names of the machine or the cluster are always refused, because they would bypass the
// permissions of other namespaces. Proxies also check the resolved address before they connect.

import { serviceNameLabel } from '#operator/resources/builtin/endpoint-slice.ts';
import type { ServiceSpec } from '#operator/resources/builtin/service.ts';
import { portNamed, type BackendService, serviceInCluster, spokenOf } from '../tenancy/references.ts';

interface ExternalNameOptions {
  readonly externalNames: boolean;
  /** The watched namespaces; empty = all. */
  readonly namespaces: readonly string[];
  readonly namespace: string;
}

export function externalTarget(
  service: Pick<BackendService, 'externalName' | 'ports'>,
  port: number | string,
  { externalNames, namespaces, namespace }: ExternalNameOptions,
): { readonly url: string } | { readonly refused: string } {
  const name = service.externalName.toLowerCase().replace(/\.$/, '');
  const inner = serviceInCluster(name);
  if (inner?.namespace === namespace) return { refused: `which is Service ${inner.name}; use that one` };
  if (inner !== null) {
    const read = namespaces.length === 0 || namespaces.includes(inner.namespace);
    const also = read ? '' : ', and add that namespace to `watchNamespaces` in the values of the chart';
    const remedy = `move the path to an Ingress in that namespace, which may have the same host${also}`;
    return { refused: `which is Service ${inner.name} in namespace ${inner.namespace}; ${remedy}` };
  }
  if (isAddress(name)) return { refused: `which is an IP address; ${sliceInstead}` };
  if (!externalNames) {
    return { refused: 'which is not allowed here; use an HTTPServer and a `Proxy` that has this name in `servers`' };
  }
  if (!/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/.test(name)) return { refused: 'which is not a host name' };
  if (!isOutsideName(name)) {
    return { refused: 'which is inside the cluster; use that Service itself' };
  }
  const known = portNamed(service, port);
  const number = known?.port ?? (typeof port === 'number' ? port : undefined);
  if (number === undefined) return { refused: `but has no port ${port}` };
  return { url: `${schemeOf(known, number)}://${name}:${number}` };
}

/** `host` is in lower case. */
export function isOutsideName(host: string): boolean {
  const name = host.replace(/\.+$/, '');
  return name.includes('.') && !isAddress(name) && !innerNames.some((each) => name.endsWith(each));
}

function schemeOf(port: ServiceSpec['ports'][number] | undefined, number: number): 'http' | 'https' | 'h2c' {
  if (port === undefined || port.appProtocol === '') return port?.name === 'https' || number === 443 ? 'https' : 'http';
  const { scheme, protocol } = spokenOf(port);
  return protocol === 'http2' ? 'h2c' : scheme;
}

const sliceInstead = `remove \`type\`, and create an EndpointSlice with the label \`${serviceNameLabel}\``;

/** Recognises all notations that resolvers accept (`127.1`, `0x7f000001`). None is a host name (RFC 1123). */
function isAddress(name: string): boolean {
  return /:|(^|\.)(\d+|0x[0-9a-f]*)$/.test(name);
}

const innerNames = ['.localhost', '.svc', '.cluster.local', '.internal', '.local'];
