// Plugs the Gateway API into compile.

import { tlsPolicyClaims, backendTlsPolicyCell, tlsPolicies } from '#operator/compile/gateway/backend-tls.ts';
import { gatewayClaims, gatewayPorts } from '#operator/compile/gateway/claims.ts';
import { gatewayClassCell } from '#operator/compile/gateway/classes.ts';
import { gatewayCell, gatewayPortCell } from '#operator/compile/gateway/gateway-units.ts';
import { isOnSharedPorts, claimedHosts } from '#operator/compile/gateway/host-claims.ts';
import { bypassFindings } from '#operator/compile/gateway/ingress-findings.ts';
import { listenerSetCell } from '#operator/compile/gateway/listener-set-units.ts';
import { routeBefore, matchClaimsOf, matchClaims } from '#operator/compile/gateway/match-claims.ts';
import { gatewayOptions } from '#operator/compile/gateway/options.ts';
import { portOfGateways } from '#operator/compile/gateway/port-settings.ts';
import { routeCell } from '#operator/compile/gateway/routes.ts';
import { provide } from '#operator/compile/graph.ts';
import { portOpeners, hostClaimFilters } from '#operator/compile/hooks.ts';
import { competingRoutes } from '#operator/compile/ingress/hooks.ts';
import type { CompileHooks } from '#operator/compile/options.ts';
import { hostAreaClaims } from '#operator/compile/tenancy/areas.ts';
import { gatewayApiKinds } from '#operator/resources/gateway/shared.ts';

export const gatewayCompile: CompileHooks = {
  outputs: {
    GatewayClass: gatewayClassCell,
    Gateway: gatewayCell,
    ListenerSet: listenerSetCell,
    HTTPRoute: routeCell,
    GRPCRoute: routeCell,
    BackendTLSPolicy: backendTlsPolicyCell,
  },
  start(graph, { gateways }) {
    if (gateways !== undefined) graph.set(gatewayOptions, '', gateways);
  },
  claims(object, { add, source, tenancy }) {
    if (object.kind === 'BackendTLSPolicy') for (const claim of tlsPolicyClaims(object)) add(tlsPolicies, claim);
    if (object.kind === 'HTTPRoute' || object.kind === 'GRPCRoute') {
      for (const claim of matchClaimsOf(object)) add(matchClaims, claim);
    }
    if (tenancy === 'strict') {
      for (const claim of hostAreaClaims(source.origin, object.createdAt, claimedHosts(object))) add(claim.kind, claim);
    }
    for (const claim of gatewayClaims(object)) {
      add(claim.kind, claim.kind === gatewayPorts ? { ...claim, output: gatewayPortCell } : claim);
    }
  },
  provides: [
    provide(portOpeners, portOfGateways),
    provide(hostClaimFilters, (read, object) => !gatewayApiKinds.has(object.kind) || isOnSharedPorts(read, object)),
    provide(competingRoutes, { routeBefore, bypassFindings }),
  ],
};
