// Endpoints units of a mesh service: one for its regular instances and one for each canary. The addresses point to the
// instances' sidecars. A canary without instances uses the regular instances, so that falling back is a live change
// too.

import { announcedInstanceLabel, sidecarEndpointsPrefix, sidecarPorts } from '#proxy/common/contract/sidecar.ts';
import type { EndpointsContent } from '#proxy/common/contract/units/units.ts';
import type { EndpointSliceSpec } from '#operator/resources/builtin/endpoint-slice.ts';
import type { MeshCanary } from '../resources/service-mesh.ts';
import { digest, emit, type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { addressesOf } from '#operator/compile/upstreams/endpoints.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { find, serviceSlices } from '#operator/compile/engine/inputs.ts';
import { writtenBy } from '#operator/compile/tenancy/addresses.ts';
import { canariesOf, meshService } from './claims.ts';
import { podLabels } from './pods.ts';

type Labels = Readonly<Record<string, string>>;

/** A slice with one endpoint, whose port is the sidecar's port. */
type Instance = EndpointSliceSpec & { readonly outside?: true; readonly labels: Labels };

/** `key`: as for targetCell. */
export function membersName(key: string, canary?: MeshCanary): string {
  return `${sidecarEndpointsPrefix}${key}/${canary === undefined ? 'main' : `canary/${canary.name}`}`;
}

export function selects({ selector }: MeshCanary, service: string): boolean {
  return selector.matchServices.includes(service);
}

/** Key: as for targetCell. */
export const membersCell: CellKind<Output> = {
  name: 'mesh-members',
  level: levels.objects,
  same: sameOutput,
  compute(key, read) {
    const [namespace = '', name = '', subset = name] = key.split('/');
    const claim = meshService(read, namespace, name);
    if (claim === null) return { units: [], diagnostics: [] };
    const canaries = canariesOf(read, namespace).flatMap(({ canary }) => (selects(canary, name) ? [canary] : []));
    const service = find(read, 'Service', namespace, subset)?.object?.spec;
    const all = instancesOf(read, namespace, name, subset);
    const addresses = (instances: readonly Instance[]): EndpointsContent['addresses'] =>
      addressesOf(instances, sidecarPort, service?.ipFamilies[0] ?? '');
    const unit = (listed: EndpointsContent['addresses'], canary?: MeshCanary) => {
      const source = { origin: claim.source.origin, inputs: digest(listed) };
      return emit('endpoints', membersName(key, canary), { scheme: 'http', addresses: listed }, [source]);
    };
    const ordinary = addresses(all.filter((instance) => !canaries.some((canary) => belongsTo(canary, instance))));
    const ofCanaries = canaries.map((canary) => {
      const own = addresses(all.filter((instance) => belongsTo(canary, instance)));
      return unit(canary.fallback && !own.some(({ ready }) => ready) ? ordinary : own, canary);
    });
    return { units: [unit(ordinary), ...ofCanaries], diagnostics: [] };
  },
};

const incoming = { name: '', port: sidecarPorts.incoming, protocol: 'TCP', appProtocol: '' };
const sidecarPort = { port: incoming, ports: [incoming] };

function instancesOf(read: Reader, namespace: string, service: string, subset: string): Instance[] {
  const key = `${namespace}/${subset}`;
  const isWritten = writtenBy(read, key, find(read, 'Service', namespace, subset)?.object?.spec);
  return [...(read.get(serviceSlices, key)?.entries() ?? [])].flatMap(([name, slice]) => {
    const ofSlice = find(read, 'EndpointSlice', namespace, name)?.object?.labels ?? {};
    const isAnnounced = Object.hasOwn(ofSlice, announcedInstanceLabel);
    const ports = [{ ...incoming, port: (isAnnounced ? slice.ports[0]?.port : undefined) ?? incoming.port }];
    const shared = { addressType: slice.addressType, ports, ...(isWritten(name) ? { outside: true as const } : {}) };
    return slice.endpoints.flatMap((endpoint) => {
      const labels = isAnnounced ? ofSlice : podLabels(read, namespace, service, endpoint);
      return labels === null ? [] : [{ ...shared, endpoints: [endpoint], labels }];
    });
  });
}

function belongsTo({ selector }: MeshCanary, { labels }: Instance): boolean {
  return Object.entries(selector.matchInstanceLabels).every(([name, value]) => labels[name] === value);
}
