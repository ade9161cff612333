// Finds the listeners of ListenerSets that compete with a listener for its port or hostname. A Gateway may have
// thousands of ListenerSets, so no listener is compared with all others. Instead, each search is a cell that returns
// the first match in the index of listener-sets.ts. A new ListenerSet rarely changes that result, so the other sets are
// rarely compiled again.
//
// A listener only counts as a rival if its set is admitted and within the limit, its port is available, and its
// protocol agrees with the earlier listeners on that port.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import type { GatewayListener } from '#operator/dialects/gateway-api/resources/gateway.ts';
import { covers, widerHostnames } from '../hostnames.ts';
import type { ServedListener } from '../routes/attachment.ts';
import { classOf } from './classes.ts';
import { noValidation } from './client-validation.ts';
import { conflictWithEarlier, terminatesTls } from './listener-rules.ts';
import { admittedListeners, firstOverLimit, portScope, type PortScope, type SetListener } from './listener-sets.ts';
import { findGateway } from './port-settings.ts';
import { sharedPort, wantedPort } from './ports.ts';

interface Search extends PortScope {
  /** Only the listeners of ListenerSets in this namespace. */
  readonly namespace?: string | undefined;
  /** Only the listeners that terminate TLS. */
  readonly terminating?: true;
}

/**
 * Returns the listeners of ListenerSets that come before `own` and may conflict with it. With `isolatesTenants`, the
 * same hostname in another namespace is no conflict, because the tenant that holds the hostname wins regardless of age
 * (listener-facts.ts).
 */
export function earlierRivals(
  read: Reader,
  gateway: string,
  own: SetListener,
  isolatesTenants: boolean,
): GatewayListener[] {
  const onPort = portScope(gateway, own.listener);
  const { hostname = '' } = own.listener;
  const namespace = isolatesTenants && hostname !== '' ? own.namespace : undefined;
  const isOfOtherTenant = (other: SetListener): boolean =>
    isolatesTenants && other.namespace !== own.namespace && other.listener.hostname !== undefined;
  return [read.get(firstOnPortCell, JSON.stringify(onPort)), firstRival(read, { ...onPort, hostname, namespace })]
    .filter((other) => other !== null)
    .filter((other) => other.order < own.order && !isOfOtherTenant(other))
    .map(({ listener }) => listener);
}

export function setsTerminateTls(read: Reader, gateway: string, port: number): boolean {
  return firstRival(read, { gateway, port, terminating: true }) !== null;
}

/** Whether listeners of ListenerSets take hosts from `listener`, because their hostnames are more specific. */
export function hasRivalsBelow(read: Reader, gateway: string, listener: GatewayListener): boolean {
  const { hostname: below = '' } = listener;
  return isWide(below) && firstRival(read, { ...portScope(gateway, listener), below }) !== null;
}

/** Whether a more specific listener on the same port gets all requests for a hostname that `listener` covers. */
export function isTakenFrom(read: Reader, listener: ServedListener, hostname: string): boolean {
  const { gateway, port, narrower, yieldsToSets } = listener;
  if (narrower.some((other) => covers(other, hostname))) return true;
  if (yieldsToSets !== true) return false;
  return [hostname, ...widerHostnames(hostname)]
    .filter((other) => other !== listener.hostname && covers(listener.hostname, other))
    .some((other) => firstRival(read, { gateway, port, hostname: other }) !== null);
}

/** The hostnames below `hostname` that more specific listeners on the same port take from `listener`, sorted. */
export function hostnamesTakenBelow(read: Reader, listener: ServedListener, hostname: string): string[] {
  const { gateway, port, narrower, yieldsToSets } = listener;
  const search: Search = { gateway, port, below: hostname };
  const ofSets = yieldsToSets === true && isWide(hostname) ? read.get(hostnamesCell, JSON.stringify(search)) : [];
  return [...new Set([...narrower.filter((other) => covers(hostname, other)), ...ofSets])].toSorted();
}

function isWide(hostname: string): boolean {
  return hostname === '' || hostname.startsWith('*');
}

/** The sort key of the first listener over the limit, or null if all fit. Key: `namespace/name` of the Gateway. */
export const overLimitCell: CellKind<string | null> = {
  name: 'gateway-sets-over-limit',
  level: levels.lookups,
  same: Object.is,
  compute(key, read) {
    const gateway = findGateway(read, key)?.object ?? null;
    return gateway === null ? null : firstOverLimit(read, gateway);
  },
};

/** The first rival decides the protocol of a port that the Gateway itself does not use. Key: a PortScope as JSON. */
const firstOnPortCell: CellKind<SetListener | null> = {
  name: 'gateway-sets-first-on-port',
  level: levels.listenerPorts,
  same: sameValue,
  compute: (key, read) => rivalsOf(read, parseSearch(key), null).next().value ?? null,
};

function firstRival(read: Reader, search: Search): SetListener | null {
  return read.get(firstRivalCell, JSON.stringify(search));
}

/** Key: a Search as JSON. */
const firstRivalCell: CellKind<SetListener | null> = {
  name: 'gateway-sets-first-rival',
  level: levels.listenerHosts,
  same: sameValue,
  compute: (key, read) => agreeingRivals(read, parseSearch(key)).next().value ?? null,
};

/** Key: a Search as JSON. */
const hostnamesCell: CellKind<readonly string[]> = {
  name: 'gateway-sets-hostnames',
  level: levels.listenerHosts,
  same: sameValue,
  compute: (key, read) => Array.from(agreeingRivals(read, parseSearch(key)), ({ listener }) => listener.hostname ?? ''),
};

function parseSearch(key: string): Search {
  // Type-safe because only this file makes these keys.
  return JSON.parse(key) as Search;
}

function agreeingRivals(read: Reader, search: Search): Generator<SetListener, undefined> {
  const { gateway, port, udp = false } = search;
  return rivalsOf(read, search, read.get(firstOnPortCell, JSON.stringify({ gateway, port, udp })));
}

/** `first` is the first rival on the port, with whose protocol the others must agree. */
function* rivalsOf(read: Reader, search: Search, first: SetListener | null): Generator<SetListener, undefined> {
  const gateway = findGateway(read, search.gateway)?.object ?? null;
  if (gateway === null) return;
  const found = classOf(read, gateway.spec.gatewayClassName);
  const isShared = found.state !== 'ours' || found.placement.kind === 'shared';
  const listeners = [...gateway.spec.listeners, ...(first === null ? [] : [first.listener])];
  const { namespace, terminating = false } = search;
  for (const each of admittedListeners(read, gateway, search, read.get(overLimitCell, search.gateway))) {
    const { listener } = each;
    if ((namespace ?? each.namespace) !== each.namespace || (terminating && !terminatesTls(listener))) continue;
    if (conflictWithEarlier(listener, { listeners })?.reason === 'ProtocolConflict') continue;
    // A listener with the wrong protocol for a shared port must not keep others from that port.
    if (!isShared || 'unit' in sharedPort(read, wantedPort(listener, gateway.namespace, noValidation))) yield each;
  }
}
