// Warnings about Services whose Pods are not reached as their owner probably expects. They appear on the object that refers
// to the Service, because Services have no conditions.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { serviceNameLabel } from '#operator/resources/builtin/endpoint-slice.ts';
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
  if (service.hasSelector) return found;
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
 * Why none of the slices of a Service can be used, `` if some can. Key: `namespace/name/port`, with the port number. Only
 * for Services whose slices are maintained by hand. A separate cell, so that new addresses do not affect objects that refer
 * to the Service.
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
    if (port === undefined) return '';
    const slices = [...(read.get(serviceSlices, `${namespace}/${name}`)?.entries() ?? [])];
    const [[first] = ['']] = slices;
    if (slices.length === 0) return strayFinding(read, namespace, name);
    if (slices.every(([, { addressType }]) => addressType === 'FQDN')) {
      return `has DNS names in EndpointSlice ${first}, which are not supported; use IP addresses there, or a Pipeline with a \`Proxy\` that has the names in \`servers\``;
    }
    if (slices.some(([, slice]) => portIn(slice, { port, ports }) !== undefined)) return '';
    const wanted = port.name === '' ? 'no `name`' : `\`name: ${port.name}\``;
    return `has no endpoints for port ${portTitle(port)}; use ${wanted} for the port in EndpointSlice ${first}, as in the Service`;
  },
};

function strayFinding(read: Reader, namespace: string, name: string): string {
  const stray = [...(read.get(straySlices, namespace)?.entries() ?? [])].map(([slice]) => slice);
  const meant = stray.find((slice) => slice.startsWith(name)) ?? stray[0];
  if (meant === undefined) return '';
  return `has no EndpointSlice; if ${meant} belongs to it, add the label \`${serviceNameLabel}: ${name}\` there`;
}
