// Groups that let a Gateway find its routes, and a port its Gateways, without searching all objects.

import { fnv1 } from '#proxy/common/primitives/fnv.ts';
import { isGatewayService } from '../resources/placement.ts';
import { gatewayGroup, type ParentRef, isRoute } from '../resources/shared.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { InputKind } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';

type Keys = InputKind<Group<string> | null>;

/** Object keys of the routes that name a Gateway or ListenerSet, oldest first. Key: its object key. */
export const gatewayRoutes: Keys = { name: 'gateway-routes', level: 0, absent: null };

/** Object keys of the ListenerSets that name a Gateway, oldest first. Key: `namespace/name` of the Gateway. */
export const gatewaySets: Keys = { name: 'gateway-sets', level: 0, absent: null };

/** The entries of `gatewaySets`, divided into shards by a hash of their object keys. Key: one of setShardKeys(). */
export const gatewaySetShards: Keys = { name: 'gateway-set-shards', level: 0, absent: null };

const setShardCount = 64;

export function setShardKeys(gateway: string): string[] {
  return Array.from({ length: setShardCount }, (_, shard) => `${gateway} ${shard}`);
}

/** `namespace/name` of the Gateways of any class with a listener on a port, also in a ListenerSet, oldest first. Key: the port. */
export const gatewayPorts: Keys = { name: 'gateway-ports', level: 0, absent: null };

/** `namespace/name` of the Gateways of any class, oldest first. Key: ``. */
export const allGateways: Keys = { name: 'gateways', level: 0, absent: null };

/** Object keys of the routes, Gateways and ListenerSets that state a hostname. Key: the hostname. */
export const hostUsers: Keys = { name: 'gateway-host-users', level: 0, absent: null };

/** Object keys of TCP, UDP and TLS routes that may compete, oldest first. Key: one of rivalryKeys(). */
export const streamRivals: Keys = { name: 'gateway-stream-rivals', level: 0, absent: null };

export function rivalryKeys(kind: string, hostnames: readonly string[]): string[] {
  return hostnames.length === 0 ? [kind] : hostnames.map((hostname) => `${kind} ${hostname}`);
}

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
  const key = `${object.kind}/${namespace}/${name}`;
  const claims = (kind: Keys, groups: readonly string[], value: string): GatewayClaim[] =>
    Array.from(new Set(groups), (group) => ({ kind, key: group, member: `${createdAt} ${key}`, value }));
  if (isRoute(object)) {
    const parents = object.spec.parentRefs.flatMap((reference) => parentOf(reference, namespace) ?? []);
    const rivals = 'closed' in object.spec ? rivalryKeys(object.kind, object.spec.hostnames) : [];
    const users = claims(hostUsers, object.spec.hostnames, key);
    return [...claims(gatewayRoutes, parents, key), ...users, ...claims(streamRivals, rivals, key)];
  }
  if (object.kind === 'Gateway' || object.kind === 'ListenerSet') {
    const gateway = object.kind === 'Gateway' ? `${namespace}/${name}` : gatewayOf(object.spec.parentRef, namespace);
    if (gateway === null) return [];
    const ports = object.spec.listeners.map(({ port }) => String(port));
    const hostnames = object.spec.listeners.map(({ hostname = '' }) => hostname);
    const shard = `${gateway} ${fnv1(key) % setShardCount}`;
    const own =
      object.kind === 'Gateway'
        ? claims(allGateways, [''], gateway)
        : [...claims(gatewaySets, [gateway], key), ...claims(gatewaySetShards, [shard], key)];
    return [...claims(gatewayPorts, ports, gateway), ...claims(hostUsers, hostnames, key), ...own];
  }
  if (object.kind === 'Service' && isGatewayService(object)) {
    const ports = object.spec.ports.map(({ targetPort }) => `${namespace} ${targetPort}`);
    return claims(allocatedPorts, ports, name);
  }
  return [];
}

/** The object key of the Gateway or ListenerSet that a route in `from` names. Null for a parent of another kind. */
export function parentOf({ group, kind, namespace, name }: ParentRef, from: string): string | null {
  const isKnown = group === gatewayGroup && (kind === 'Gateway' || kind === 'ListenerSet');
  return isKnown ? `${kind}/${namespace ?? from}/${name}` : null;
}

/** `namespace/name` of the Gateway that an object in `from` names. Null for a parent of another kind. */
export function gatewayOf({ group, kind, namespace, name }: ParentRef, from: string): string | null {
  return group === gatewayGroup && kind === 'Gateway' ? `${namespace ?? from}/${name}` : null;
}
