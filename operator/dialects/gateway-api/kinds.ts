// How the kinds of the Gateway API are read and explained.

import { z } from 'zod';
import { serviceSchema } from '#operator/resources/builtin/service.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { listOf } from '#proxy/common/primitives/mapping.ts';
import { whyNotOurGatewayApi } from './not-ours.ts';
import { backendTlsPolicyKind } from './resources/backend-tls-policy.ts';
import { gatewayClassKind } from './resources/gateway-class.ts';
import { gatewayKind } from './resources/gateway.ts';
import { listenerSetKind } from './resources/listener-set.ts';
import { isGatewayService, placementAnnotations } from './resources/placement.ts';
import { readBackendTlsPolicy, readListenerSet, readGateway } from './resources/read-gateway.ts';
import { readGrpcRoute, readHttpRoute } from './resources/read-route.ts';
import { gatewayReferences } from './resources/references.ts';
import { httpRouteKind, grpcRouteKind } from './resources/routes.ts';
import type { KindExplanation, ReadOptions, ResourceKind } from '#operator/resources/kind.ts';
import { entries } from '#operator/resources/references.ts';

const explain: KindExplanation = {
  hosts: (spec) => [spec['hostnames'], entries(spec['listeners']).map(({ hostname }) => hostname)].flat(),
  whyNotOurs: whyNotOurGatewayApi,
};

const httpRule = z.object({ matches: z.array(z.object({ path: z.object({ value: z.string() }) })).min(1) });

const isOfOtherRoute: KindExplanation['isOfOtherRoute'] = (spec, { index }, route) =>
  httpRule.safeParse(listOf(spec['rules'])[index]).data?.matches.every(({ path }) => route.isOtherPath(path.value)) ??
  false;

const ofRoutes: KindExplanation = { ...explain, sharesHosts: true };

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
  { ...httpRouteKind, ...shared, explain: { ...ofRoutes, isOfOtherRoute }, read: ({ spec }) => readHttpRoute(spec) },
  { ...grpcRouteKind, ...shared, explain: ofRoutes, read: ({ spec }) => readGrpcRoute(spec) },
  { ...backendTlsPolicyKind, ...shared, read: readBackendTlsPolicy },
];

// A Gateway with an address of its own listens on ports that the leader allocates. Users know the ports of its Service.

function gatewayPublicPorts(objects: readonly RawObject[], { gateways }: ReadOptions): ReadonlyMap<number, number> {
  const ports = objects
    .filter((one) => one.kind === 'Service' && one.namespace === gateways?.servicesIn && isGatewayService(one))
    .flatMap(({ spec }) => serviceSchema.safeParse(spec).data?.ports ?? []);
  return new Map(ports.flatMap(({ port, targetPort }) => (typeof targetPort === 'number' ? [[targetPort, port]] : [])));
}
