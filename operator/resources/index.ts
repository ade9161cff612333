// The lists of object kinds, for sources, CRDs, RBAC and reference pages. No other file enumerates kinds.

import { configMapKind } from './config-map.ts';
import { endpointSliceKind } from './endpoint-slice.ts';
import { filterKind } from './filter.ts';
import { functionRevisionKind } from './function/revision.ts';
import { functionKind } from './function/spec.ts';
import { backendTlsPolicyKind } from './gateway/backend-tls-policy.ts';
import { gatewayClassKind } from './gateway/gateway-class.ts';
import { gatewayKind } from './gateway/gateway.ts';
import { listenerSetKind } from './gateway/listener-set.ts';
import { grpcRouteKind, httpRouteKind } from './gateway/routes.ts';
import { globalFilterKind } from './global-filter.ts';
import { httpServerKind } from './http-server.ts';
import { ingressClassKind } from './ingress/class.ts';
import { ingressKind } from './ingress/ingress.ts';
import type { ResourceKind } from './kind.ts';
import { knativeIngressKind } from './knative-ingress.ts';
import { mqttProxyKind } from './mqtt-proxy.ts';
import { namespaceKind } from './namespace.ts';
import { pipelineKind } from './pipeline.ts';
import { podKind } from './pod.ts';
import { referenceGrantKind } from './reference-grant.ts';
import { serviceRegistryKind } from './registry/service-registry.ts';
import { secretKind } from './secret.ts';
import { serviceMeshKind } from './service-mesh.ts';
import { serviceKind } from './service.ts';

/** Kinds whose objects are compiled. */
export const resourceKinds: readonly ResourceKind[] = [
  httpServerKind,
  pipelineKind,
  filterKind,
  globalFilterKind,
  functionKind,
  serviceMeshKind,
  serviceRegistryKind,
  mqttProxyKind,
  serviceKind,
  endpointSliceKind,
  ingressKind,
  ingressClassKind,
  knativeIngressKind,
  gatewayClassKind,
  gatewayKind,
  listenerSetKind,
  httpRouteKind,
  grpcRouteKind,
  backendTlsPolicyKind,
  secretKind,
  configMapKind,
  referenceGrantKind,
  functionRevisionKind,
  namespaceKind,
  podKind,
];

export const ownGroup = 'easegress.megaease.com';

/** By kind. */
export const resourceKindsByName: ReadonlyMap<string, ResourceKind> = new Map(
  resourceKinds.map((kind) => [kind.kind, kind]),
);

/** The kind as it is written in objects and in references to them. */
export function apiKindOf(kind: string): string {
  return resourceKindsByName.get(kind)?.apiKind ?? kind;
}

/** The kind of an object that states these two fields. Only kinds that share their name are told apart by the group. */
export function kindStated(kind: string, apiVersion: unknown): ResourceKind | undefined {
  const [group] = String(apiVersion).split('/');
  return resourceKinds.find((each) => each.apiKind === kind && each.group === group) ?? resourceKindsByName.get(kind);
}
