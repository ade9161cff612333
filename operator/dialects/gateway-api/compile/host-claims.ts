// The hosts that routes and Gateways claim under `tenancy: strict`. A route claims its hostnames. A Gateway claims those of
// its listeners for the routes that it allows, but no wildcards: below them, each route holds its own name. A ListenerSet also
// claims wildcards, because it belongs to a tenant and would choose the certificate for every host below them.

import type { HostMatch, Origin } from '#proxy/common/contract/units/units.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import { parentOf } from './claims.ts';
import { classOf } from './gateways/classes.ts';
import { hostMatchOf } from './hostnames.ts';
import { admits, gatewayBehind } from './gateways/listener-sets.ts';
import { isSolver } from './routes/solvers.ts';

export function claimedHosts(object: TypedObject): (HostMatch | null)[] {
  if (object.kind === 'HTTPRoute' || object.kind === 'GRPCRoute') {
    return object.spec.hostnames.filter((hostname) => !isSolver(object, hostname)).map(hostMatchOf);
  }
  if (object.kind !== 'Gateway' && object.kind !== 'ListenerSet') return [];
  return object.spec.listeners
    .map(({ hostname = '' }) => hostMatchOf(hostname))
    .filter((match) => match !== null && (match.kind === 'exact' || object.kind === 'ListenerSet'));
}

/** Claims only count on the ports that are shared with Ingresses. */
export function isOnSharedPorts(read: Reader, { kind, namespace, name }: Origin): boolean {
  const key = `${kind}/${namespace}/${name}`;
  const parents = kind === 'Gateway' || kind === 'ListenerSet' ? [key] : read.get(parentsCell, key);
  return parents.some((parent) => read.get(isSharedCell, parent));
}

/** Key: the object key of a Gateway or ListenerSet. */
const isSharedCell: CellKind<boolean> = {
  name: 'gateway-is-shared',
  level: levels.lookups,
  same: (before, after) => before === after,
  compute(key, read) {
    const gateway = read.get(objects, `Gateway/${gatewayBehind(read, key)}`)?.object;
    if (gateway?.kind !== 'Gateway') return false;
    const set = read.get(objects, key)?.object;
    if (set?.kind === 'ListenerSet' && !admits(read, gateway, set)) return false;
    const found = classOf(read, gateway.spec.gatewayClassName);
    return found.state === 'ours' && found.placement.kind === 'shared';
  },
};

/** Keeps other edits of a route from settling all hosts of its domain again. Key: the route's object key. */
const parentsCell: CellKind<readonly string[]> = {
  name: 'route-parents',
  level: levels.lookups,
  same: (before, after) => before.join() === after.join(),
  compute(key, read) {
    const object = read.get(objects, key)?.object;
    if (object?.kind !== 'HTTPRoute' && object?.kind !== 'GRPCRoute') return [];
    return object.spec.parentRefs.flatMap((reference) => parentOf(reference, object.namespace) ?? []);
  },
};
