// Plugs the Gateway API into compile.

import { tlsPolicyClaims, backendTlsPolicyCell, tlsPolicies } from './backend-tls.ts';
import { gatewayClaims, gatewayPorts } from './claims.ts';
import { gatewayClassCell } from './gateways/classes.ts';
import { gatewayCell, gatewayPortCell } from './gateways/gateway-units.ts';
import { isOnSharedPorts, claimedHosts } from './host-claims.ts';
import { bypassFindings } from './routes/ingress-findings.ts';
import { listenerSetCell } from './gateways/listener-set-units.ts';
import { routeBefore, matchClaimsOf, matchClaims } from './routes/match-claims.ts';
import { gatewayOptions } from './options.ts';
import { portOfGateways } from './gateways/port-settings.ts';
import { routeCell } from './routes/routes.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { portOpeners, hostClaimFilters } from '#operator/compile/hooks.ts';
import { competingRoutes } from '#operator/dialects/ingress/compile/hooks.ts';
import type { CompileHooks } from '#operator/compile/options.ts';
import { hostAreaClaims } from '#operator/compile/tenancy/areas.ts';
import { gatewayApiKinds } from '../resources/shared.ts';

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
