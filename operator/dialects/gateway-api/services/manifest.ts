// The Service of a Gateway: the manifest that we write, and the fields that we keep from an existing Service. Pure.

import type { V1Service, V1ServiceSpec } from '@kubernetes/client-node';
import type { Json } from '#operator/kubernetes/json.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import type { WantedService } from '../compile/facts.ts';
import type { ApiObject } from '#operator/kubernetes/watch/watch-lines.ts';
import { gatewayServiceName, managedByLabel, managedByOperator } from '../resources/placement.ts';
import { serviceAddresses, type PublishedAddress } from '#operator/control/status/writing/addresses.ts';
import type { FleetOptions } from './options.ts';
import type { MappedPort } from './port-ledger.ts';

/** Its value is the release. */
export const releaseLabel = 'easegress.megaease.com/gateway-of';
const namespaceLabel = 'easegress.megaease.com/gateway-namespace';
const nameLabel = 'gateway.networking.k8s.io/gateway-name';
/** `namespace/name`, because a name may be too long for a label. */
const gatewayAnnotation = 'easegress.megaease.com/gateway';
const hashAnnotation = 'easegress.megaease.com/hash';
/**
 * Without these annotations, external-dns would publish the cluster-internal name of an alias Service. It reads the
 * first annotation up to version 0.21, and the second from 0.22.
 */
const aliasAnnotations = {
  'external-dns.alpha.kubernetes.io/controller': 'none',
  'external-dns.kubernetes.io/controller': 'none',
};

type Texts = Readonly<Record<string, string>>;

export interface PresentService {
  readonly gateway: string;
  readonly name: string;
  readonly release: string;
  readonly uid: string;
  readonly version: string;
  readonly terminating: boolean;
  /** False after a restore, which drops the owners. The load balancer would then outlive the release. */
  readonly hasOwner: boolean;
  readonly hash: string;
  readonly type: string;
  readonly selector: Texts;
  readonly ports: readonly MappedPort[];
  readonly requested: readonly string[];
  readonly addresses: readonly PublishedAddress[];
  readonly clusterIps: readonly string[];
}

export interface Manifest {
  readonly metadata: { readonly name: string; readonly labels: Texts; readonly annotations: Texts };
  readonly spec: { readonly type: string; readonly selector: Texts; readonly ports: readonly MappedPort[] };
}

interface Parts {
  readonly release: string;
  readonly wanted: WantedService;
  readonly fleet: FleetOptions;
  readonly ports: readonly MappedPort[];
  readonly hasAlias?: boolean;
}

export function manifestOf(gateway: string, { release, wanted, fleet, ports, hasAlias }: Parts): Manifest {
  const [, namespace = '', name = ''] = gateway.split('/');
  const labels = {
    ...fleet.labels,
    ...wanted.labels,
    ...(name.length <= 63 ? { [nameLabel]: name } : {}),
    [namespaceLabel]: namespace,
    [releaseLabel]: release,
    [managedByLabel]: managedByOperator,
  };
  const annotations = { ...fleet.annotations, ...wanted.annotations, [gatewayAnnotation]: `${namespace}/${name}` };
  const type = wanted.isClusterOnly === true ? 'ClusterIP' : fleet.type;
  const spec = {
    type,
    selector: fleet.selector,
    ports: ports.flatMap((each) => [
      ...(wanted.udpOnly?.includes(each.port) === true
        ? []
        : [{ name: `port-${each.port}`, protocol: 'TCP', ...each }]),
      ...(wanted.udpPorts?.includes(each.port) === true
        ? [{ name: `port-${each.port}-udp`, protocol: 'UDP', ...each }]
        : []),
    ]),
    ...exposure({ ...fleet, type }, wanted.addresses),
    ...(wanted.clusterIp !== undefined && { clusterIP: wanted.clusterIp }),
  } satisfies Json<V1ServiceSpec>;
  // The alias Service is only rewritten when this hash changes, so the hash covers its annotations too.
  const hash = shortDigest(
    canonicalJson({ labels, annotations, spec, ...(hasAlias === true && { aliasAnnotations }) }),
  );
  const serviceName = gatewayServiceName(namespace, name);
  return { metadata: { name: serviceName, labels, annotations: { ...annotations, [hashAnnotation]: hash } }, spec };
}

/**
 * The Service in the Gateway's own namespace that GEP-1762 asks for. It cannot select the proxies, which run in another
 * namespace, so it is an ExternalName for the real Service. `domain` is that Service's DNS suffix.
 */
export function aliasOf(gateway: string, wanted: WantedService, domain: string) {
  const [, namespace = '', name = ''] = gateway.split('/');
  const service = gatewayServiceName(namespace, name);
  const labels = { ...wanted.labels, ...(name.length <= 63 ? { [nameLabel]: name } : {}) };
  const annotations = { ...wanted.annotations, ...aliasAnnotations };
  const spec = { type: 'ExternalName', externalName: `${service}.${domain}` };
  return { metadata: { name: service, labels, annotations }, spec };
}

/** The API server refuses fields that do not apply to the type. */
function exposure(fleet: FleetOptions, addresses: readonly string[]): object {
  const { type, loadBalancerClass, loadBalancerSourceRanges, ipFamilyPolicy } = fleet;
  // With Cluster, kube-proxy gives outside clients the address of a node, which an allow list of private networks admits.
  const externalTrafficPolicy = fleet.externalTrafficPolicy ?? (type === 'LoadBalancer' ? 'Local' : 'Cluster');
  const fields = {
    ipFamilyPolicy,
    ...(type !== 'ClusterIP' || addresses.length > 0 ? { externalTrafficPolicy } : {}),
    ...(type === 'LoadBalancer'
      ? { loadBalancerClass, loadBalancerSourceRanges, loadBalancerIP: addresses[0] ?? '' }
      : { externalIPs: addresses }),
  } satisfies Json<V1ServiceSpec>;
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value.length > 0));
}

export function hashOf(manifest: Manifest): string {
  return manifest.metadata.annotations[hashAnnotation] ?? '';
}

/** Whether somebody has changed where the Service sends its traffic. */
export function hasDrifted({ spec }: Manifest, present: PresentService): boolean {
  const isMapped = ({ port, targetPort }: MappedPort): boolean =>
    present.ports.some((each) => each.port === port && each.targetPort === targetPort);
  return (
    !present.hasOwner ||
    spec.type !== present.type ||
    canonicalJson(spec.selector) !== canonicalJson(present.selector) ||
    !spec.ports.every(isMapped)
  );
}

/** `gateway` is empty if the Service does not belong to the Gateway that it names, as with a copy. */
export function readService(object: ApiObject): PresentService {
  const { metadata = {}, spec = {} } = object as Json<V1Service>;
  const [namespace = '', name = ''] = (metadata.annotations?.[gatewayAnnotation] ?? '').split('/');
  return {
    gateway: gatewayServiceName(namespace, name) === object.metadata.name ? `Gateway/${namespace}/${name}` : '',
    name: object.metadata.name,
    release: metadata.labels?.[releaseLabel] ?? '',
    uid: metadata.uid ?? '',
    version: object.metadata.resourceVersion,
    terminating: metadata.deletionTimestamp !== undefined,
    hasOwner: (metadata.ownerReferences ?? []).some(({ kind }) => kind === 'Service'),
    hash: metadata.annotations?.[hashAnnotation] ?? '',
    type: spec.type ?? '',
    selector: spec.selector ?? {},
    ports: (spec.ports ?? [])
      .filter(({ port }, index, all) => all.findIndex((other) => other.port === port) === index)
      .map(({ port, targetPort }) => ({ port, targetPort: Number(targetPort) || 0 })),
    requested: [...(spec.externalIPs ?? []), ...(spec.loadBalancerIP ? [spec.loadBalancerIP] : [])],
    addresses: serviceAddresses(object),
    clusterIps: (spec.clusterIPs ?? []).filter((ip) => ip !== 'None'),
  };
}
