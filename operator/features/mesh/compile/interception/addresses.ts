// The units that tell a sidecar what is behind an address. An address without one is outside the mesh.

import { digest, emit, type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { sidecarPorts } from '#proxy/common/contract/sidecar.ts';
import { type MeshPart, networksUnit } from '#proxy/common/contract/units/mesh-unit.ts';
import { addressBytes } from '#proxy/common/primitives/net/ip.ts';
import { destinationUnit } from '#proxy/common/contract/units/names.ts';
import { interceptsCell } from '../members.ts';
import { serviceCell } from './service.ts';
import { claimed, claimKind, holderOf, entranceOf, podProtocols, servicesOf, type SidecarPod } from './workloads.ts';

/** The CIDR around each address. Key: ``. */
export const clusterNetworks = claimKind<string>('mesh-cluster-networks');

/** A guess at the CIDR of Services or Pods, wide enough to cover the addresses that Kubernetes assigns while no operator runs. */
export function networkAround(address: string, kind: string): string {
  if (address.includes(':')) return `${addressBytes(address, 16).toString('hex', 0, 6).replaceAll(/.{4}/g, '$&:')}:/48`;
  const [first = 0, second = 0] = addressBytes(address, 4);
  return kind === 'Service' ? `${first}.${second & 0xf0}.0.0/12` : `${first}.${second}.0.0/16`;
}

/** The unit with the CIDRs that may contain members of the mesh. Its only key is the empty string. */
export const networksCell: CellKind<Output> = {
  name: 'mesh-networks',
  level: levels.lookups,
  same: sameOutput,
  compute(key, read) {
    const networks = [...new Set(claimed(read, clusterNetworks, key))].toSorted();
    const source = { origin: { kind: 'Service', namespace: '', name: '*' }, inputs: digest(networks) };
    return { units: [emit('mesh', networksUnit, { type: 'networks', networks }, [source])], diagnostics: [] };
  },
};

/** Key: the address. */
export const addressCell: CellKind<Output> = {
  name: 'mesh-address',
  level: levels.sidecars,
  same: sameOutput,
  compute(address, read) {
    const origin = holderOf(read, address);
    if (origin === undefined || !read.get(interceptsCell, '')) return { units: [], diagnostics: [] };
    const { kind, namespace, name } = origin;
    const pod = kind === 'SidecarPod' ? find(read, kind, namespace, name)?.object : null;
    const byCallers =
      pod == null ? read.get(serviceCell, `${namespace}/${name}`).byCallers : { '': podAddress(read, pod) };
    const units = Object.entries(byCallers).map(([callers, content]) =>
      emit('mesh', destinationUnit(address, callers), content, [{ origin, inputs: digest(content) }]),
    );
    return { units, diagnostics: [] };
  },
};

function podAddress(read: Reader, pod: SidecarPod): MeshPart<'podAddress'> {
  const { account, explicit, skippedPorts } = pod.spec;
  const isEncrypted = (port: number): boolean => entranceOf(read, pod, port)?.meshId !== undefined;
  const protocols = podProtocols(read, pod);
  const numbers = explicit === undefined ? [...protocols.keys(), ...skippedPorts, sidecarPorts.admin] : [explicit.port];
  const protocolAt = (port: number) => (explicit === undefined ? (protocols.get(port) ?? 'tcp') : 'explicit');
  return {
    type: 'podAddress',
    service: `${pod.namespace}/${servicesOf(read, pod)[0] ?? account}`,
    meshId: workloadId(pod.namespace, account),
    ports: Object.fromEntries(numbers.map((port) => [port, isEncrypted(port) ? protocolAt(port) : 'plain'])),
    otherPorts: explicit === undefined && isEncrypted(0) ? 'tcp' : 'plain',
  };
}
