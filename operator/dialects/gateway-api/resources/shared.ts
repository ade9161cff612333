// What the kinds of the Gateway API have in common: their group and their references to other objects. The schemas have
// the defaults of the CRDs, because manifest files do not pass through an API server.

import { z } from 'zod';

export const gatewayGroup = 'gateway.networking.k8s.io';

/** The fields of a ResourceKind that all of these kinds share. */
export const gatewayApi = {
  group: gatewayGroup,
  version: 'v1',
  body: 'spec',
  status: 'custom',
  feature: 'gatewayAPI',
  columns: [],
} as const;

export const name = z.string().min(1).max(253);
export const group = z.string().max(253);
export const port = z.int().min(1).max(65_535);
export const texts = z.record(z.string(), z.string()).default({});

/** Names are compared in lower case. */
export const hostname = z
  .string()
  .max(253)
  .toLowerCase()
  .refine(
    (text) => /^(?:\*\.)?[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*$/.test(text),
    'a DNS name without a port, such as `shop.example.com` or `*.example.com`',
  );

/** Traefik's examples call the group of Services and Secrets `core`, as the first drafts of the API did. */
const referredGroup = group.overwrite((text) => (text === 'core' ? '' : text)).default('');

export const localRefSchema = z.strictObject({ group: referredGroup, kind: name, name });
export const objectRefSchema = localRefSchema.extend({ namespace: name.optional() });
export const secretRefSchema = objectRefSchema.extend({ kind: name.default('Secret') });
export const backendObjectRefSchema = objectRefSchema.extend({ kind: name.default('Service'), port: port.optional() });

export const parentRefSchema = z.strictObject({
  group: group.default(gatewayGroup),
  kind: name.default('Gateway'),
  namespace: name.optional(),
  name,
  sectionName: name.optional(),
  port: port.optional(),
});

export type ObjectRef = z.infer<typeof objectRefSchema>;
export type ParentRef = z.infer<typeof parentRefSchema>;

/** An object or rule that is kept although it is invalid, so that it fails closed and gets a status. */
export interface Faulty {
  /** The first error, with its path. Null if there is none. The object has a finding for it. */
  readonly fault: string | null;
}

/** The Gateway API writes the core group as '' or as `core`. */
export function isService({ group, kind }: Pick<ParentRef, 'group' | 'kind'>): boolean {
  return kind === 'Service' && (group === '' || group === 'core');
}

export const routeKinds = ['HTTPRoute', 'GRPCRoute', 'TCPRoute', 'UDPRoute', 'TLSRoute'] as const;

export function isRoute<T extends { readonly kind: string }>(
  object: T | null | undefined,
): object is Extract<T, { kind: (typeof routeKinds)[number] }> {
  return routeKinds.some((kind) => kind === object?.kind);
}

export const gatewayApiKinds: ReadonlySet<string> = new Set([
  'GatewayClass',
  'Gateway',
  'ListenerSet',
  ...routeKinds,
  'BackendTLSPolicy',
]);
