// How the kinds of the Gateway API are read and explained.

import { whyNotOurGatewayApi } from './not-ours.ts';
import { backendTlsPolicyKind } from './resources/backend-tls-policy.ts';
import { gatewayClassKind } from './resources/gateway-class.ts';
import { gatewayKind } from './resources/gateway.ts';
import { listenerSetKind } from './resources/listener-set.ts';
import { placementAnnotations } from './resources/placement.ts';
import { readBackendTlsPolicy, readListenerSet, readGateway } from './resources/read-gateway.ts';
import { readGrpcRoute, readHttpRoute } from './resources/read-route.ts';
import { gatewayReferences } from './resources/references.ts';
import { httpRouteKind, grpcRouteKind } from './resources/routes.ts';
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
