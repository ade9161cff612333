// How the kinds of the Gateway API are read and explained.

import { whyNotOurGatewayApi } from '#operator/commands/gateway-api-owners.ts';
import { backendTlsPolicyKind } from '#operator/resources/gateway/backend-tls-policy.ts';
import { gatewayClassKind } from '#operator/resources/gateway/gateway-class.ts';
import { gatewayKind } from '#operator/resources/gateway/gateway.ts';
import { listenerSetKind } from '#operator/resources/gateway/listener-set.ts';
import { placementAnnotations } from '#operator/resources/gateway/placement.ts';
import { readBackendTlsPolicy, readListenerSet, readGateway } from '#operator/resources/gateway/read-gateway.ts';
import { readGrpcRoute, readHttpRoute } from '#operator/resources/gateway/read-route.ts';
import { gatewayReferences } from '#operator/resources/gateway/references.ts';
import { httpRouteKind, grpcRouteKind } from '#operator/resources/gateway/routes.ts';
import type { KindExplanation, ResourceKind } from '#operator/resources/kind.ts';
import { entries } from '#operator/resources/references.ts';
import { gatewayPublicPorts } from './public-ports.ts';

const explain: KindExplanation = {
  hosts: (spec) => [spec['hostnames'], entries(spec['listeners']).map(({ hostname }) => hostname)].flat(),
  whyNotOurs: whyNotOurGatewayApi,
};

const shared = {
  enabled: ({ gateways }) => gateways?.enabled === true,
  needs: ['ConfigMap', 'Namespace'],
  references: gatewayReferences,
} satisfies Partial<ResourceKind>;

export const gatewayKinds: readonly ResourceKind[] = [
  { ...gatewayClassKind, ...shared, explain, usedAnnotations: placementAnnotations },
  {
    ...gatewayKind,
    ...shared,
    explain: { ...explain, publicPorts: gatewayPublicPorts },
    read: ({ spec }) => readGateway(spec),
  },
  { ...listenerSetKind, ...shared, explain, read: ({ spec }) => readListenerSet(spec) },
  { ...httpRouteKind, ...shared, explain, read: ({ spec }) => readHttpRoute(spec) },
  { ...grpcRouteKind, ...shared, explain, read: ({ spec }) => readGrpcRoute(spec) },
  { ...backendTlsPolicyKind, ...shared, read: readBackendTlsPolicy },
];
