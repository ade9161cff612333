// All permissions of the operator on the API server, each with its reason. The roles of the chart are generated from this
// table, and a test removes each permission in turn to see what breaks. Proxies have no permissions.

import { shardNames } from '#operator/tenancy/shard.ts';
import { configMapKind } from '#operator/resources/config-map.ts';
import { ownGroup, resourceKinds } from '#operator/resources/index.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { knativeIngressKind } from '#operator/resources/knative-ingress.ts';
import { podKind } from '#operator/resources/pod.ts';
import { mqttProxyKind } from '#operator/resources/mqtt-proxy.ts';
import { serviceRegistryKind } from '#operator/resources/registry/service-registry.ts';
import { serviceMeshKind } from '#operator/resources/service-mesh.ts';

/**
 * watched: in all watched namespaces · own: in the operator's namespace · cluster: for cluster-scoped objects, which an
 * operator with `watchNamespaces` may not access.
 */
export type AccessScope = 'watched' | 'own' | 'cluster';

export interface AccessRule {
  readonly scope: AccessScope;
  /** `` for the core group. */
  readonly group: string;
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
  /** Names of the objects, without the prefix of the release. Absent means all objects. */
  readonly names?: readonly string[];
  /** Only granted if this feature of the chart is enabled. */
  readonly feature?:
    | 'webhook'
    | 'registries'
    | 'injection'
    | 'mesh'
    | 'mqtt'
    | 'tenancy'
    | 'nodes'
    | 'configMaps'
    | 'knative'
    | 'gatewayAPI';
  /** What does not work without the permission. */
  readonly why: string;
}

/** The rules for functions are in function-access.ts. */
const readers = resourceKinds.filter(({ feature }) => feature === undefined || feature === 'configMaps').map(readerOf);
const own = resourceKinds.filter(({ group, feature }) => group === ownGroup && feature === undefined);

export const accessRules: readonly AccessRule[] = [
  ...readers,
  {
    scope: 'watched',
    group: ownGroup,
    resources: own.map(({ plural }) => `${plural}/status`),
    verbs: ['patch'],
    why: "Easegress's objects get no conditions",
  },
  {
    scope: 'watched',
    group: 'networking.k8s.io',
    resources: ['ingresses/status'],
    verbs: ['patch'],
    why: 'Ingresses get no address',
  },
  {
    scope: 'watched',
    group: 'events.k8s.io',
    resources: ['events'],
    verbs: ['create'],
    why: 'problems with Ingresses are not reported as events',
  },
  {
    scope: 'own',
    group: 'coordination.k8s.io',
    resources: ['leases'],
    verbs: ['create'],
    why: 'no replica can become the leader',
  },
  {
    scope: 'own',
    group: 'coordination.k8s.io',
    resources: ['leases'],
    verbs: ['get', 'update'],
    names: ['leader'],
    why: 'no replica can stay the leader',
  },
  {
    scope: 'own',
    group: '',
    resources: ['secrets', 'configmaps'],
    verbs: ['create'],
    why: 'the operator cannot create the CA that proxies trust',
  },
  {
    scope: 'own',
    group: '',
    resources: ['secrets'],
    verbs: ['list', 'watch', 'update'],
    names: ['ca', 'tickets', 'default-certificate'],
    why: 'a restarted operator creates a new CA, which its proxies do not trust, and a new default certificate',
  },
  {
    scope: 'own',
    group: '',
    resources: ['configmaps'],
    verbs: ['list', 'watch', 'update'],
    names: ['ca'],
    why: 'proxies do not learn of a new CA',
  },
  {
    scope: 'own',
    group: '',
    resources: ['pods'],
    verbs: ['get'],
    why: 'proxies cannot connect while token reviews fail',
  },
  {
    scope: 'own',
    group: '',
    resources: ['pods'],
    verbs: ['list', 'watch'],
    feature: 'nodes',
    why: 'Ingresses do not get the addresses of nodes with proxies',
  },
  {
    scope: 'own',
    group: 'discovery.k8s.io',
    resources: ['endpointslices'],
    verbs: ['list', 'watch'],
    why: 'a new leader does not know the other replicas',
  },
  {
    scope: 'own',
    group: '',
    resources: ['services'],
    verbs: ['list', 'watch'],
    names: ['proxy'],
    why: 'Ingresses do not get the address of the Service',
  },
  {
    scope: 'own',
    group: 'events.k8s.io',
    resources: ['events'],
    verbs: ['create', 'patch'],
    why: 'Pods of unresponsive proxies get no events',
  },
  {
    scope: 'cluster',
    group: 'authentication.k8s.io',
    resources: ['tokenreviews'],
    verbs: ['create'],
    why: 'only the signatures of proxy tokens are checked',
  },
  {
    scope: 'cluster',
    group: 'admissionregistration.k8s.io',
    resources: ['validatingwebhookconfigurations'],
    verbs: ['list', 'watch', 'patch'],
    names: ['webhook'],
    feature: 'webhook',
    why: 'the API server does not trust the webhook and skips it',
  },
];

/** Only granted with `knative.enabled`. */
export const knativeRules: readonly AccessRule[] = [
  readerOf(knativeIngressKind),
  {
    scope: 'watched',
    group: knativeIngressKind.group,
    resources: [`${knativeIngressKind.plural}/status`],
    verbs: ['patch'],
    feature: 'knative',
    why: 'Knative Services never become ready',
  },
];

/** Only granted with `gatewayAPI.enabled`. */
export const gatewayApiRules: readonly AccessRule[] = [
  ...resourceKinds
    .filter(({ feature }) => feature === 'gatewayAPI')
    .flatMap((kind): AccessRule[] => {
      const reader = readerOf(kind);
      const why = `objects of the kind ${kind.kind} get no status`;
      return [reader, { ...reader, resources: [`${kind.plural}/status`], verbs: ['patch'], why }];
    }),
  {
    ...readerOf(configMapKind),
    feature: 'gatewayAPI',
    why: 'the CA certificates of Gateways and BackendTLSPolicies are missing',
  },
  {
    scope: 'cluster',
    group: 'apiextensions.k8s.io',
    resources: ['customresourcedefinitions'],
    verbs: ['get'],
    feature: 'gatewayAPI',
    why: 'GatewayClasses do not say whether the version of the CRDs is supported',
  },
];

/** Only granted with `mesh.enabled`. */
export const meshRules: readonly AccessRule[] = [
  readerOf(serviceMeshKind),
  readerOf(podKind),
  {
    scope: 'watched',
    group: '',
    resources: ['pods'],
    verbs: ['get'],
    feature: 'mesh',
    why: 'sidecars cannot connect without token reviews',
  },
  {
    scope: 'own',
    group: '',
    resources: ['secrets', 'configmaps'],
    verbs: ['list', 'watch', 'update'],
    names: ['mesh-ca'],
    feature: 'mesh',
    why: 'sidecars get no certificates',
  },
  {
    scope: 'cluster',
    group: 'admissionregistration.k8s.io',
    resources: ['mutatingwebhookconfigurations'],
    verbs: ['list', 'watch', 'patch'],
    names: ['webhook'],
    feature: 'injection',
    why: 'Pods get no sidecars',
  },
  {
    scope: 'watched',
    group: ownGroup,
    resources: [`${serviceMeshKind.plural}/status`],
    verbs: ['patch'],
    feature: 'mesh',
    why: 'ServiceMeshes get no conditions',
  },
];

/** Only granted with `registries.enabled`. */
export const registryRules: readonly AccessRule[] = [
  readerOf(serviceRegistryKind),
  {
    scope: 'watched',
    group: ownGroup,
    resources: [`${serviceRegistryKind.plural}/status`],
    verbs: ['patch'],
    feature: 'registries',
    why: 'ServiceRegistries get no conditions',
  },
];

/** Only granted with `mqtt.enabled`. */
export const mqttRules: readonly AccessRule[] = [
  readerOf(mqttProxyKind),
  {
    scope: 'watched',
    group: ownGroup,
    resources: [`${mqttProxyKind.plural}/status`],
    verbs: ['patch'],
    feature: 'mqtt',
    why: 'MQTTProxies get no conditions',
  },
];

/** Only granted with `tenancy: strict`. */
export const tenancyRules: readonly AccessRule[] = [
  {
    scope: 'own',
    group: '',
    resources: ['configmaps'],
    verbs: ['list', 'watch', 'update'],
    names: shardNames,
    feature: 'tenancy',
    why: 'the holders of hosts are not recorded, and an older object can take a host from another namespace',
  },
];

function readerOf({ group, plural, scope, fetch, optional, feature }: ResourceKind): AccessRule {
  return {
    scope: scope === 'Cluster' ? 'cluster' : 'watched',
    group,
    resources: [plural],
    verbs: fetch === 'referenced' ? ['get', 'list', 'watch'] : ['list', 'watch'],
    ...(feature === undefined || feature === 'functions' ? {} : { feature }),
    why: optional ?? `nothing is served, because ${plural} cannot be read`,
  };
}
