// Groups that let a Gateway find its routes, and a port its Gateways, without searching all objects.

import { isGatewayService } from '#operator/resources/gateway/placement.ts';
import { gatewayGroup, type ParentRef } from '#operator/resources/gateway/shared.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { InputKind } from '../graph.ts';
import type { Group } from '../group.ts';

type Keys = InputKind<Group<string> | null>;

/** Object keys of the routes that name a Gateway, oldest first. Key: `namespace/name` of the Gateway. */
export const gatewayRoutes: Keys = { name: 'gateway-routes', level: 0, absent: null };

/** `namespace/name` of the Gateways of any class with a listener on a port, oldest first. Key: the port. */
export const gatewayPorts: Keys = { name: 'gateway-ports', level: 0, absent: null };

/** Object keys of the routes with a hostname, and `namespace/name` of the Gateways with a listener for it. Key: the hostname. */
export const hostUsers: Keys = { name: 'gateway-host-users', level: 0, absent: null };

/** Names of the Gateways' Services that lead to a port of the proxies, oldest first. Key: `namespace port`. */
export const allocatedPorts: Keys = { name: 'gateway-allocated-ports', level: 0, absent: null };

interface GatewayClaim {
  readonly kind: Keys;
  readonly key: string;
  readonly member: string;
  readonly value: string;
}

export function gatewayClaims(object: TypedObject): readonly GatewayClaim[] {
  const { namespace, name, createdAt } = object;
  const claims = (kind: Keys, keys: readonly string[], value: string): GatewayClaim[] =>
    Array.from(new Set(keys), (key) => ({ kind, key, member: `${createdAt} ${value}`, value }));
  if (object.kind === 'HTTPRoute' || object.kind === 'GRPCRoute') {
    const parents = object.spec.parentRefs.flatMap((reference) => gatewayOf(reference, namespace) ?? []);
    const key = `${object.kind}/${namespace}/${name}`;
    return [...claims(gatewayRoutes, parents, key), ...claims(hostUsers, object.spec.hostnames, key)];
  }
  if (object.kind === 'Gateway') {
    const ports = object.spec.listeners.map(({ port }) => String(port));
    const hostnames = object.spec.listeners.map(({ hostname = '' }) => hostname);
    const key = `${namespace}/${name}`;
    return [...claims(gatewayPorts, ports, key), ...claims(hostUsers, hostnames, key)];
  }
  if (object.kind === 'Service' && isGatewayService(object)) {
    const ports = object.spec.ports.map(({ targetPort }) => `${namespace} ${targetPort}`);
    return claims(allocatedPorts, ports, name);
  }
  return [];
}

/** `namespace/name` of the Gateway that a route in `from` names. Null for a parent of another kind. */
export function gatewayOf({ group, kind, namespace, name }: ParentRef, from: string): string | null {
  return group === gatewayGroup && kind === 'Gateway' ? `${namespace ?? from}/${name}` : null;
}
