// The hosts that routes and Gateways claim under `tenancy: strict`. A route claims its hostnames. A Gateway claims those of
// its listeners for the routes that it allows, but no wildcards: below them, each route holds its own name.

import type { HostMatch, Origin } from '#proxy/contract/units.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { CellKind, Reader } from '../graph.ts';
import { find, objects } from '../inputs.ts';
import { gatewayOf } from './claims.ts';
import { classOf } from './classes.ts';
import { hostMatchOf } from './hostnames.ts';

export function claimedHosts(object: TypedObject): (HostMatch | null)[] {
  if (object.kind === 'HTTPRoute' || object.kind === 'GRPCRoute') return object.spec.hostnames.map(hostMatchOf);
  if (object.kind !== 'Gateway') return [];
  return object.spec.listeners
    .map(({ hostname = '' }) => hostMatchOf(hostname))
    .filter((match) => match?.kind === 'exact');
}

/** Claims only count on the ports that Ingresses have too. */
export function isOnSharedPorts(read: Reader, { kind, namespace, name }: Origin): boolean {
  const gateways =
    kind === 'Gateway' ? [`${namespace}/${name}`] : read.get(parentsCell, `${kind}/${namespace}/${name}`);
  return gateways.some((gateway) => read.get(isSharedCell, gateway));
}

/** Key: `namespace/name` of a Gateway. */
const isSharedCell: CellKind<boolean> = {
  name: 'gateway-is-shared',
  level: 1,
  same: (before, after) => before === after,
  compute(key, read) {
    const [namespace = '', name = ''] = key.split('/');
    const className = find(read, 'Gateway', namespace, name)?.object?.spec.gatewayClassName;
    const found = className === undefined ? null : classOf(read, className);
    return found?.state === 'ours' && found.placement.kind === 'shared';
  },
};

/** Keeps other edits of a route from settling all hosts of its domain again. Key: the route's object key. */
const parentsCell: CellKind<readonly string[]> = {
  name: 'route-parents',
  level: 1,
  same: (before, after) => before.join() === after.join(),
  compute(key, read) {
    const object = read.get(objects, key)?.object;
    if (object?.kind !== 'HTTPRoute' && object?.kind !== 'GRPCRoute') return [];
    return object.spec.parentRefs.flatMap((reference) => gatewayOf(reference, object.namespace) ?? []);
  },
};
