// Warnings about Services whose Pods are not reached as their owner probably expects. They appear on the object that refers
// to the Service, because Services have no conditions.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { type EndpointSliceSpec, serviceNameLabel } from '#operator/resources/builtin/endpoint-slice.ts';
import type { ServiceSpec } from '#operator/resources/builtin/service.ts';
import { portIn } from './endpoints.ts';
import { type CellKind, type Reader, levels } from '../engine/graph.ts';
import { find, serviceSlices, straySlices, type Place } from '../engine/inputs.ts';
import { isRenamed, type NamedService, portsWith, backendService, about } from '../tenancy/references.ts';

type ServicePort = ServiceSpec['ports'][number];

/** `place`: location of the reference. */
export function serviceFindings(read: Reader, named: NamedService, { object, path }: Place): Diagnostic[] {
  const { namespace, name, port, calledPort } = named;
  const service = backendService(read, namespace, { name, port: calledPort });
  if (service === undefined) return [];
  const title = `Service ${namespace}/${name}`;
  const key = `Service/${namespace}/${name}`;
  const found: Diagnostic[] = [];
  if (isRenamed(port, calledPort)) {
    const message = `${title} has no port called ${calledPort}, so its only port ${portTitle(port)} is used; correct the name`;
    found.push(diagnostic('ServicePortRenamed', object, path, about(key, message)));
  }
  if (looksLikeTls(port)) {
    const message = `requests to port ${portTitle(port)} of ${title} are sent without TLS; set \`appProtocol\` of this port in the Service to \`https\` if it needs TLS, else to \`http\``;
    found.push(diagnostic('BackendProtocolUnclear', object, path, about(key, message)));
  }
  const lacking = read.get(lackingCell, `${namespace}/${name}/${port.port}`);
  if (lacking !== '') found.push(diagnostic('EndpointSliceUnusable', object, path, about(key, `${title} ${lacking}`)));
  return found;
}

/** Many charts use this name for TLS ports. If the target port is `http`, TLS is terminated before the gateway. */
function looksLikeTls({ appProtocol, name, port, targetPort = '' }: ServicePort): boolean {
  if (appProtocol !== '' || /^http(?!s)/.test(String(targetPort))) return false;
  return port === 443 || /^https(-|$)/.test(name);
}

function portTitle({ port, name }: ServicePort): string {
  return name === '' ? `${port}` : `${port} (${name})`;
}

/**
 * Why a slice of a Service cannot be used, `` if all can. Key: `namespace/name/port`, with the port number. A separate cell,
 * so that new addresses do not affect objects that refer to the Service.
 */
const lackingCell: CellKind<string> = {
  name: 'service-lacking',
  level: levels.lookups,
  same: (before, after) => before === after,
  compute(key, read) {
    const [namespace = '', name = '', number = ''] = key.split('/');
    const service = find(read, 'Service', namespace, name)?.object?.spec;
    const ports = portsWith('TCP', service?.ports ?? []);
    const port = ports.find((each) => String(each.port) === number);
    if (service === undefined || port === undefined) return '';
    const hasSelector = Object.keys(service.selector).length > 0;
    const all = [...(read.get(serviceSlices, `${namespace}/${name}`)?.entries() ?? [])];
    // The slices that Kubernetes writes for a selector refer to Pods. Their ports lag behind an edit of the Service.
    const slices = all.filter(
      ([, { endpoints }]) => !hasSelector || endpoints.some(({ targetRef }) => targetRef === undefined),
    );
    const [named] = slices.find(([, { addressType }]) => addressType === 'FQDN') ?? [];
    if (named !== undefined) {
      return `has DNS names in EndpointSlice ${named}, which are not supported; use IP addresses there, or a Pipeline with a \`Proxy\` that has the names in \`servers\``;
    }
    const lacking = slices.filter(([, slice]) => portIn(slice, { port, ports }) === undefined);
    const isEmpty = lacking.length === all.length;
    const [unusable] = lacking.find(([, slice]) => isEmpty || !isForOtherPorts(slice, port, service.ports)) ?? [];
    if (unusable === undefined) return hasSelector ? '' : strayFinding(read, { namespace, name, isEmpty });
    const wanted = port.name === '' ? 'no `name`' : `\`name: ${port.name}\``;
    const fault = isEmpty ? 'has no endpoints' : `gets no endpoints from EndpointSlice ${unusable}`;
    return `${fault} for port ${portTitle(port)}; use ${wanted} for the port in EndpointSlice ${unusable}, as in the Service`;
  },
};

/** Whether a slice that lacks the port `wanted` serves another port of the Service, and has no misspelling of that port. */
function isForOtherPorts(slice: EndpointSliceSpec, wanted: ServicePort, ports: readonly ServicePort[]): boolean {
  const unknown = slice.ports.map(({ name }) => name).filter((name) => !ports.some((port) => port.name === name));
  const serves = (port: ServicePort): boolean =>
    portIn(slice, { port, ports: portsWith(port.protocol, ports) }) !== undefined;
  return ports.some(serves) && nearest(wanted.name, unknown) === null;
}

/** About a slice without the label of any Service. Unless the Service `isEmpty`, the slice must be named after it. */
function strayFinding(
  read: Reader,
  { namespace, name, isEmpty }: { namespace: string; name: string; isEmpty: boolean },
): string {
  const stray = [...(read.get(straySlices, namespace)?.entries() ?? [])].map(([slice]) => slice);
  const meant = stray.find((slice) => `${slice}-`.startsWith(`${name}-`)) ?? (isEmpty ? stray[0] : undefined);
  if (meant === undefined) return '';
  const fault = isEmpty ? 'has no EndpointSlice' : `does not use EndpointSlice ${meant}`;
  return `${fault}; if ${meant} belongs to it, add the label \`${serviceNameLabel}: ${name}\` there`;
}
