// Reads the parts of unvalidated objects that status needs: references in a spec, and a stored status.

export type Mapping = Readonly<Record<string, unknown>>;

export const gatewayGroup = 'gateway.networking.k8s.io';

/** The kinds of the Gateway API whose status we write. */
export const gatewayApiKinds: ReadonlySet<string> = new Set([
  'GatewayClass',
  'Gateway',
  'HTTPRoute',
  'GRPCRoute',
  'BackendTLSPolicy',
]);

export function mappingOf(value: unknown): Mapping {
  // Any object that JSON or YAML yields is a mapping.
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Mapping) : {};
}

/** Items keep their positions. */
export function listOf(value: unknown): readonly Mapping[] {
  return Array.isArray(value) ? value.map(mappingOf) : [];
}
