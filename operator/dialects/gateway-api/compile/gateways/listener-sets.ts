// Decides which ListenerSets a Gateway admits. gateways.ts validates their listeners after the Gateway's own. These
// functions read only inputs, so that cells of any level can call them.

import type { GatewayListener } from '#operator/dialects/gateway-api/resources/gateway.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import { gatewayOf, gatewaySets } from '../claims.ts';
import { allowsNamespace } from './namespaces.ts';

type ListenerSet = TypedObject<'ListenerSet'>;
type Gateway = TypedObject<'Gateway'>;

/** The limit across all ListenerSets of one Gateway. Each listener is compared with all earlier listeners. */
export const maxSetListeners = 1024;

/** Oldest first. */
export function admittedSets(read: Reader, gateway: Gateway): ListenerSet[] {
  const members = read.get(gatewaySets, `${gateway.namespace}/${gateway.name}`)?.entries() ?? [];
  return [...members].flatMap(([, key]) => {
    const set = read.get(objects, key)?.object;
    return set?.kind === 'ListenerSet' && admits(read, gateway, set) ? [set] : [];
  });
}

export function admits(read: Reader, { spec, namespace }: Gateway, set: ListenerSet): boolean {
  const allowed = spec.allowedListeners?.namespaces;
  return allowed !== undefined && allowsNamespace(read, allowed, { own: namespace, other: set.namespace });
}

/** `namespace/name` of the Gateway behind the object key of a route's parent. Null for a ListenerSet that names none. */
export function gatewayBehind(read: Reader, parent: string): string | null {
  if (parent.startsWith('Gateway/')) return parent.slice('Gateway/'.length);
  const set = read.get(objects, parent)?.object;
  return set?.kind === 'ListenerSet' ? gatewayOf(set.spec.parentRef, set.namespace) : null;
}

export function setListeners(read: Reader, gateway: Gateway): GatewayListener[] {
  return admittedSets(read, gateway)
    .flatMap(({ spec }) => spec.listeners)
    .slice(0, maxSetListeners);
}
