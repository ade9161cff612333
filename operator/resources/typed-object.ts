// Validated objects, whose fields have types and defaults. Diagnostics contain the errors, and `refused` marks the parts
// that must answer 503.

import type { ConfigMapSpec } from './config-map.ts';
import type { EndpointSliceSpec } from './endpoint-slice.ts';
import type { FilterSpec } from './filter.ts';
import type { FunctionRevisionSpec } from './function/revision.ts';
import type { FunctionSpec } from './function/spec.ts';
import type { BackendTlsPolicySpec } from './gateway/backend-tls-policy.ts';
import type { GatewayClassSpec } from './gateway/gateway-class.ts';
import type { GatewaySpec } from './gateway/gateway.ts';
import type { ListenerSetSpec } from './gateway/listener-set.ts';
import type { GrpcRouteSpec, HttpRouteSpec } from './gateway/routes.ts';
import type { GlobalFilterSpec } from './global-filter.ts';
import type { HttpServerSpec } from './http-server.ts';
import type { IngressClassSpec } from './ingress/class.ts';
import type { IngressSpec } from './ingress/ingress.ts';
import type { KnativeIngressSpec } from './knative-ingress.ts';
import type { MqttProxySpec } from './mqtt-proxy.ts';
import type { RawObject } from './object.ts';
import type { PipelineSpec } from './pipeline.ts';
import type { ReferenceGrantSpec } from './reference-grant.ts';
import type { ServiceRegistrySpec } from './registry/service-registry.ts';
import type { SecretSpec } from './secret.ts';
import type { ServiceMeshSpec } from './service-mesh.ts';
import type { ServiceSpec } from './service.ts';

interface Specs {
  HTTPServer: HttpServerSpec;
  Pipeline: PipelineSpec;
  Filter: FilterSpec;
  GlobalFilter: GlobalFilterSpec;
  FunctionSpec: FunctionSpec;
  ControllerRevision: FunctionRevisionSpec;
  ServiceMesh: ServiceMeshSpec;
  ServiceRegistry: ServiceRegistrySpec;
  MQTTProxy: MqttProxySpec;
  Service: ServiceSpec;
  EndpointSlice: EndpointSliceSpec;
  Ingress: IngressSpec;
  IngressClass: IngressClassSpec;
  KnativeIngress: KnativeIngressSpec;
  GatewayClass: GatewayClassSpec;
  Gateway: GatewaySpec;
  ListenerSet: ListenerSetSpec;
  HTTPRoute: HttpRouteSpec;
  GRPCRoute: GrpcRouteSpec;
  BackendTLSPolicy: BackendTlsPolicySpec;
  Namespace: Readonly<Record<string, never>>;
  Pod: Readonly<Record<string, never>>;
  Secret: SecretSpec;
  ConfigMap: ConfigMapSpec;
  ReferenceGrant: ReferenceGrantSpec;
}

export type TypedKind = keyof Specs;

export type TypedObject<K extends TypedKind = TypedKind> = {
  [Each in K]: Omit<RawObject, 'kind' | 'spec'> & { readonly kind: Each; readonly spec: Specs[Each] };
}[K];
