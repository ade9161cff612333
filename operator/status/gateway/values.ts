// Reads the parts of unvalidated objects that status needs: references in a spec, and a stored status.

import { type Mapping, mappingOf } from '#proxy/primitives/mapping.ts';

export const gatewayGroup = 'gateway.networking.k8s.io';

/** The kinds of the Gateway API whose status we write. */
export const gatewayApiKinds: ReadonlySet<string> = new Set([
  'GatewayClass',
  'Gateway',
  'ListenerSet',
  'HTTPRoute',
  'GRPCRoute',
  'BackendTLSPolicy',
]);

/** Items keep their positions. */
export function listOf(value: unknown): readonly Mapping[] {
  return Array.isArray(value) ? value.map(mappingOf) : [];
}
