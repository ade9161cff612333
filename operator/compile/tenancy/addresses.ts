// What EndpointSlices and Services reveal about addresses in the cluster. Only tracked with `tenancy: strict`.
//
// Addresses written by Kubernetes belong to Pods that a Service selects. A user who may write EndpointSlices can enter
// any address, including another tenant's Pod, so proxies treat those addresses as user-supplied (servers.ts).

import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { ServiceSpec } from '#operator/resources/builtin/service.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { InputKind, Reader } from '../engine/graph.ts';
import type { Group } from '../engine/group.ts';
import { tenancyInput } from './options.ts';

type Uses = InputKind<Group<Origin> | null>;

/** Services that an address leads to. Key: the address. */
export const addressUses: Uses = { name: 'address-uses', level: 0, absent: null };
/** Slices that Kubernetes did not write. Key: `namespace/name` of their Service. */
export const writtenSlices: Uses = { name: 'written-slices', level: 0, absent: null };

interface UseClaim {
  readonly kind: Uses;
  readonly key: string;
  readonly member: string;
  readonly value: Origin;
}

const managedBy = 'endpointslice.kubernetes.io/managed-by';
const controller = 'endpointslice-controller.k8s.io';

export function isWrittenSlice(labels: Readonly<Record<string, string>>): boolean {
  return labels[managedBy] !== controller;
}

/** `service`: `namespace/name` of the Service that the slice belongs to. */
export function sliceUses({ labels, name, spec }: TypedObject<'EndpointSlice'>, service: string): UseClaim[] {
  const slash = service.indexOf('/');
  const value = { kind: 'Service', namespace: service.slice(0, slash), name: service.slice(slash + 1) };
  const member = `${service} ${name}`;
  if (isWrittenSlice(labels)) return [{ kind: writtenSlices, key: service, member: name, value }];
  const addresses = new Set(spec.endpoints.flatMap((endpoint) => endpoint.addresses));
  return Array.from(addresses, (key) => ({ kind: addressUses, key, member, value }));
}

export function serviceUses({ namespace, name, spec }: TypedObject<'Service'>): UseClaim[] {
  const value = { kind: 'Service', namespace, name };
  const addresses = spec.clusterIPs.filter((address) => address !== 'None');
  return addresses.map((key) => ({ kind: addressUses, key, member: `${namespace}/${name}`, value }));
}

/** Whether a user wrote the slice's addresses, which is always so for a Service without a selector. */
export function writtenBy(read: Reader, service: string, spec: ServiceSpec | undefined): (slice: string) => boolean {
  if (read.get(tenancyInput, '') !== 'strict') return () => false;
  if (spec === undefined || Object.keys(spec.selector).length === 0) return () => true;
  const written = new Set(Array.from(read.get(writtenSlices, service)?.entries() ?? [], ([slice]) => slice));
  return (slice) => written.has(slice);
}
