// What Kubernetes says about the Pods of the mesh: the Services that select each, the protocols of their ports, and the
// mode that applies. These lookups only read inputs, so cells of any level may use them.

import type { InputKind, Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { find, namespaceLabels, serviceSlices } from '#operator/compile/engine/inputs.ts';
import { portsWith } from '#operator/compile/tenancy/references.ts';
import type { EndpointSliceSpec } from '#operator/resources/builtin/endpoint-slice.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { sidecarPorts } from '#proxy/common/contract/sidecar.ts';
import type { PortProtocol } from '#proxy/common/contract/units/mesh-unit.ts';
import type { EndpointsContent, Origin } from '#proxy/common/contract/units/units.ts';
import { meshLabel, meshServiceLabel } from '../../resources/pod.ts';
import { type MeshTlsMode, unlistedService } from '../../resources/service-mesh.ts';
import { meshService, type ServiceClaim } from '../claims.ts';

export type SidecarPod = TypedObject<'SidecarPod'>;
type Labels = Readonly<Record<string, string>>;

/** An index of the compile graph, in which several objects can add a value under the same key. */
export function claimKind<T>(name: string): InputKind<Group<T> | null> {
  return { name, level: 0, absent: null };
}

/** The values that objects have added to an index under `key`. */
export function claimed<T>(read: Reader, kind: InputKind<Group<T> | null>, key: string): T[] {
  return Array.from(read.get(kind, key)?.entries() ?? [], ([, value]) => value);
}

/** The settings of each ServiceMesh, oldest first. Key: the namespace. */
export const meshSettings = claimKind<Pick<ServiceClaim, 'mode' | 'canaryHeader'> & { readonly object: string }>(
  'mesh-settings',
);
/** The Pods whose sidecars intercept. Key: the namespace, or `` for all. */
export const interceptedPods = claimKind<{ readonly labels: Labels; readonly account: string }>('mesh-pods');
/** Services by one label of their selector. Key: `namespace label=value`. */
export const selectingServices = claimKind<{ readonly name: string; readonly selector: Labels }>('mesh-selectors');

/** The Services and Pods that have an address, oldest first. Key: the address. */
export const addressHolders = claimKind<Origin>('mesh-address-holders');

/**
 * Returns the newest Service or Pod with the address, because a new Pod may get an address before its former holder is
 * deleted.
 */
export function holderOf(read: Reader, address: string): Origin | undefined {
  return claimed(read, addressHolders, address).at(-1);
}

/** Whether the namespace has the label of the mesh, or still has Pods that got a sidecar while it did. */
export function intercepts(read: Reader, namespace: string): boolean {
  return namespaceLabels(read, namespace)[meshLabel] === 'enabled' || read.get(interceptedPods, namespace) !== null;
}

/** The names of the Services that select a Pod, sorted. */
export function servicesOf(read: Reader, { namespace, labels }: Pick<SidecarPod, 'namespace' | 'labels'>): string[] {
  return Object.entries(labels)
    .flatMap(([label, value]) => claimed(read, selectingServices, `${namespace} ${label}=${value}`))
    .filter(({ selector }) => Object.entries(selector).every(([label, value]) => labels[label] === value))
    .map(({ name }) => name)
    .toSorted();
}

/** The entry of a Service in a ServiceMesh, or else the defaults of its namespace. Null if neither exists. */
export function serviceClaim(read: Reader, namespace: string, name: string): ServiceClaim | null {
  const listed = meshService(read, namespace, name);
  const source = listed === null ? find(read, 'Service', namespace, name)?.source : undefined;
  if (source === undefined) return listed;
  const settings = claimed(read, meshSettings, namespace);
  const canaryHeader = settings[0]?.canaryHeader ?? '';
  return { service: unlistedService(name), mode: strictest(settings), canaryHeader, source };
}

export interface ExposedPort {
  /** The target port on the Pod. */
  readonly port: number;
  readonly protocol: PortProtocol;
  readonly service: string;
  readonly isIpv6: boolean;
}

/** The ports of a Pod to which Services lead. */
export function exposedPorts(read: Reader, pod: SidecarPod): ExposedPort[] {
  return servicesOf(read, pod).flatMap((service) => {
    const spec = find(read, 'Service', pod.namespace, service)?.object?.spec;
    return portsWith('TCP', spec?.ports ?? []).flatMap((configured) => {
      const { targetPort = configured.port } = configured;
      const port =
        typeof targetPort === 'number' ? targetPort : pod.spec.ports.find(({ name }) => name === targetPort)?.port;
      return port === undefined
        ? []
        : { port, protocol: protocolOf(configured), service, isIpv6: spec?.ipFamilies[0] === 'IPv6' };
    });
  });
}

/** The protocol of each port of the Pod that a Service or a container declares. */
export function podProtocols(read: Reader, pod: SidecarPod): Map<number, PortProtocol> {
  const protocols = new Map(pod.spec.ports.map((configured) => [configured.port, protocolOf(configured)]));
  for (const [port, uses] of Map.groupBy(exposedPorts(read, pod), (exposed) => exposed.port)) {
    const [only = 'detect', other] = new Set(uses.map(({ protocol }) => protocol));
    protocols.set(port, other === undefined ? only : 'detect');
  }
  return protocols;
}

/** FTP, SSH, SMTP, HTTPS, MySQL, NATS, Galera, PostgreSQL, AMQP, Redis, Kafka, Elasticsearch, Memcached and MongoDB. */
const opaquePorts = new Set([21, 22, 25, 587, 443, 3306, 4222, 4444, 5432, 5672, 6379, 9092, 9300, 11_211, 27_017]);

function isNamed(text: string, protocols: readonly string[]): boolean {
  return protocols.includes(text.toLowerCase().replace('kubernetes.io/', '').split('-')[0] ?? '');
}

export function protocolOf(configured: {
  readonly port: number;
  readonly name: string;
  readonly appProtocol?: string;
}): PortProtocol {
  const { port, name, appProtocol = '' } = configured;
  if (isNamed(appProtocol || name, ['http', 'http2', 'h2c', 'grpc', 'ws'])) return 'http';
  return appProtocol !== '' || isNamed(name, ['tcp', 'tls', 'https']) || opaquePorts.has(port) ? 'tcp' : 'detect';
}

/**
 * The entries of ServiceMeshes that guard a port: those whose Service leads to it, or else all that select the Pod. So
 * neither a further Service nor the Pod's address bypasses them. A port that no entry covers has the strictest mode of
 * the namespace.
 */
export function guardsOf(read: Reader, pod: SidecarPod, port: number): { claims: ServiceClaim[]; mode: MeshTlsMode } {
  const settings = claimed(read, meshSettings, pod.namespace);
  if (settings.length === 0) return { claims: [], mode: 'permissive' };
  const listed = servicesOf(read, pod).flatMap((name) => meshService(read, pod.namespace, name) ?? []);
  const exposing = exposedPorts(read, pod).flatMap((exposed) => (exposed.port === port ? exposed.service : []));
  const own = listed.filter(({ service }) => exposing.includes(service.name));
  const claims = own.length > 0 ? own : listed;
  return { claims, mode: strictest(own.length > 0 ? own : settings) };
}

function strictest(all: readonly { readonly mode: MeshTlsMode }[]): MeshTlsMode {
  const modes = ['strict', 'permissive', 'disable'] as const;
  return modes.find((mode) => all.some((each) => each.mode === mode)) ?? 'permissive';
}

/**
 * Finds the Pod of an endpoint. A hand-written endpoint often has no `targetRef`, so its address is looked up. Only
 * Pods in the Service's own namespace match, so that a Service cannot direct the mesh's mutual TLS to another tenant's
 * Pod.
 */
export function sidecarPodOf(
  read: Reader,
  namespace: string,
  { targetRef, addresses: [address = ''] }: EndpointSliceSpec['endpoints'][number],
): SidecarPod | null {
  if (targetRef?.kind === 'Pod') return find(read, 'SidecarPod', namespace, targetRef.name)?.object ?? null;
  const holder = holderOf(read, address);
  if (holder?.kind !== 'SidecarPod' || holder.namespace !== namespace) return null;
  return find(read, 'SidecarPod', namespace, holder.name)?.object ?? null;
}

/** How a port of a Pod is reached through its sidecar. Null if the sidecar does not serve that port. */
export function entranceOf(read: Reader, pod: SidecarPod, port: number): { port: number; meshId?: string } | null {
  const { account, explicit, skippedPorts } = pod.spec;
  if (explicit === undefined ? skippedPorts.includes(port) || port === sidecarPorts.admin : explicit.port !== port)
    return null;
  const guard =
    explicit === undefined
      ? guardsOf(read, pod, port)
      : meshService(read, pod.namespace, pod.labels[meshServiceLabel] ?? '');
  return {
    port: explicit === undefined ? port : sidecarPorts.incoming,
    ...(guard?.mode === 'disable' ? {} : { meshId: workloadId(pod.namespace, account) }),
  };
}

/** In a namespace with a ServiceMesh, the gateway's routes reach intercepted Pods by mutual TLS. */
export function withMeshIds(
  read: Reader,
  service: string,
  addresses: EndpointsContent['addresses'],
): EndpointsContent['addresses'] {
  const [namespace = ''] = service.split('/');
  if (read.get(meshSettings, namespace) === null) return addresses;
  const endpoints = claimed(read, serviceSlices, service).flatMap((slice) => slice.endpoints);
  const pods = new Map(endpoints.map((endpoint) => [endpoint.addresses[0], sidecarPodOf(read, namespace, endpoint)]));
  return addresses.map((address) => {
    const pod = pods.get(address.ip) ?? null;
    return pod === null || pod.spec.explicit !== undefined
      ? address
      : { ...address, ...entranceOf(read, pod, address.port) };
  });
}
