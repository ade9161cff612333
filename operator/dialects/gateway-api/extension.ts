// The Gateway API: classes, Gateways, ListenerSets, routes, and BackendTLSPolicies.

import { textOf } from '#proxy/common/primitives/mapping.ts';
import { crdVersion, crdVersionKind, type GatewayOptions } from './compile/options.ts';
import type { Extension } from '#operator/extension.ts';
import type { BackendTlsPolicySpec } from './resources/backend-tls-policy.ts';
import type { GatewayClassSpec } from './resources/gateway-class.ts';
import type { GatewaySpec } from './resources/gateway.ts';
import type { ListenerSetSpec } from './resources/listener-set.ts';
import type { HttpRouteSpec, GrpcRouteSpec } from './resources/routes.ts';
import type { StreamRouteSpec } from './resources/stream-routes.ts';
import { gatewayOptionsOf, gatewayFields, gatewayFolderFields, gatewayServicesFault } from './settings.ts';
import { FactsIndex } from './status/facts-index.ts';
import { gatewayCompile } from './compile/compile.ts';
import { gatewayKinds } from './kinds.ts';
import { gatewayApiRules } from './rbac.ts';

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Defaults to the options for a folder of manifests. */
    readonly gateways?: GatewayOptions;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    GatewayClass: GatewayClassSpec;
    Gateway: GatewaySpec;
    ListenerSet: ListenerSetSpec;
    HTTPRoute: HttpRouteSpec;
    GRPCRoute: GrpcRouteSpec;
    TCPRoute: StreamRouteSpec;
    UDPRoute: StreamRouteSpec;
    TLSRoute: StreamRouteSpec;
    BackendTLSPolicy: BackendTlsPolicySpec;
  }
}

export const gatewayApi: Extension = {
  kinds: gatewayKinds,
  rbac: gatewayApiRules,
  flags: { run: gatewayFolderFields, commands: gatewayFields },
  checkFlags: gatewayServicesFault,
  options: (settings) => ({ gateways: gatewayOptionsOf(settings) }),
  compile: {
    ...gatewayCompile,
    inputs: { [crdVersionKind]: (graph, _, spec) => graph.set(crdVersion, '', textOf(spec?.['version'])) },
  },
  status: () => new FactsIndex(),
  start: async (context) =>
    context.cluster === null ? {} : (await import('./start.ts')).startGateways(context, context.cluster.client),
};
