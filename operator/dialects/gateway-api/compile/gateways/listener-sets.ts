// Decides which ListenerSets a Gateway admits, and indexes their listeners by port and hostname. With the index, one
// ListenerSet can be compiled without reading all others (set-rivals.ts). These functions read only inputs, so that
// cells of any level can call them.

import type { GatewayListener } from '#operator/dialects/gateway-api/resources/gateway.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { InputKind, Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import type { AddClaim } from '#operator/compile/options.ts';
import { gatewayOf } from '../claims.ts';
import { widerHostnames } from '../hostnames.ts';
import { hasTls, streamModeOf } from './listener-rules.ts';
import { allowsNamespace } from './namespaces.ts';

type ListenerSet = TypedObject<'ListenerSet'>;
type Gateway = TypedObject<'Gateway'>;

/**
 * The maximum number of listeners in all ListenerSets of one Gateway. One unit may have to list all of their hostnames,
 * and a unit is limited to 12 MiB.
 */
export const maxSetListeners = 16_384;

export interface SetListener {
  /** The sort key for precedence, from listenerOrder(). */
  readonly order: string;
  /** The namespace of its ListenerSet. */
  readonly namespace: string;
  readonly listener: GatewayListener;
}

/** Selects listeners of a Gateway's ListenerSets on one port. A hostname of `` stands for listeners without one. */
export interface PortScope {
  /** `namespace/name` of the Gateway. */
  readonly gateway: string;
  readonly port: number;
  readonly udp?: boolean;
  /** Only the listeners with exactly this hostname. */
  readonly hostname?: string;
  /** Only the listeners whose hostname is more specific than this one. */
  readonly below?: string;
}

/** Key: `namespace/name` of the Gateway for all listeners of its ListenerSets, or the result of scopeKey(). */
const setListeners: InputKind<Group<SetListener> | null> = { name: 'gateway-set-listeners', level: 0, absent: null };

function scopeKey({ gateway, port, udp = false, hostname, below }: PortScope): string {
  const hosts = hostname === undefined ? (below === undefined ? '' : ` below ${below}`) : ` at ${hostname}`;
  return `${gateway} ${udp ? 'udp' : 'tcp'}/${port}${hosts}`;
}

export function portScope(gateway: string, { port, protocol }: GatewayListener): PortScope {
  return { gateway, port, udp: protocol === 'UDP' };
}

/** Older ListenerSets come first, and within a set the listeners keep the order of its spec. */
export function listenerOrder(set: ListenerSet, index: number): string {
  return `${set.createdAt} ${keyOf(set)} ${String(index).padStart(3, '0')}`;
}

export function claimSetListeners(set: ListenerSet, add: AddClaim): void {
  const gateway = gatewayOf(set.spec.parentRef, set.namespace);
  if (gateway === null) return;
  for (const [index, listener] of set.spec.listeners.entries()) {
    const value = { order: listenerOrder(set, index), namespace: set.namespace, listener };
    const { protocol, hostname = '' } = listener;
    const onPort = portScope(gateway, listener);
    const scopes = [
      onPort,
      { ...onPort, hostname },
      ...widerHostnames(hostname).map((below) => ({ ...onPort, below })),
    ];
    // A listener with an unsupported protocol counts towards the limit, but takes no port or hostname from others.
    const isSupported = protocol === 'HTTP' || hasTls(listener) || streamModeOf(listener) !== undefined;
    for (const key of [gateway, ...(isSupported ? scopes.map(scopeKey) : [])]) {
      add(setListeners, { key, member: value.order, value });
    }
  }
}

/** The listeners of admitted ListenerSets, in order of precedence. `end` is the result of firstOverLimit(). */
export function* admittedListeners(
  read: Reader,
  gateway: Gateway,
  scope: PortScope,
  end: string | null,
): Generator<SetListener> {
  for (const [order, each] of read.get(setListeners, scopeKey(scope))?.entries() ?? []) {
    if (end !== null && order >= end) return;
    if (admits(read, gateway, each)) yield each;
  }
}

/** The sort key of the first listener beyond the Gateway's limit on listeners, or null if all listeners fit. */
export function firstOverLimit(read: Reader, gateway: Gateway): string | null {
  const all = read.get(setListeners, `${gateway.namespace}/${gateway.name}`);
  if (all === null || all.size <= maxSetListeners) return null;
  let count = 0;
  for (const [order, each] of all.entries()) if (admits(read, gateway, each) && ++count > maxSetListeners) return order;
  return null;
}

export function admits(read: Reader, { spec, namespace }: Gateway, set: { readonly namespace: string }): boolean {
  const allowed = spec.allowedListeners?.namespaces;
  return allowed !== undefined && allowsNamespace(read, allowed, { own: namespace, other: set.namespace });
}

/** `namespace/name` of the Gateway behind the object key of a route's parent. Null for a ListenerSet that names none. */
export function gatewayBehind(read: Reader, parent: string): string | null {
  if (parent.startsWith('Gateway/')) return parent.slice('Gateway/'.length);
  const set = read.get(objects, parent)?.object;
  return set?.kind === 'ListenerSet' ? gatewayOf(set.spec.parentRef, set.namespace) : null;
}
