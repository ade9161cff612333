// Finds the protections that other controllers would apply to one rule of a route on one listener.

import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import { foreignProtections, type RequestChain } from '#operator/dialects/ingress/compile/hooks.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { RouteFilter } from '../../resources/route-filters.ts';
import type { ObjectRef } from '../../resources/shared.ts';
import { listenerCover } from '../gateways/filter-targets.ts';
import type { ServedListener } from './attachment.ts';

interface Rule {
  readonly name?: string | undefined;
  readonly filters?: readonly RouteFilter[];
  readonly backendRefs: readonly ObjectRef[];
}

/** An error means that the rule must not be served there. */
export function foreignFindings(read: Reader, route: Origin, listener: ServedListener, rule: Rule): Diagnostic[] {
  const keyOfRef = ({ kind, namespace = route.namespace, name }: ObjectRef): string => keyOf({ kind, namespace, name });
  const { name, filters = [] } = rule;
  const backends = rule.backendRefs.map(keyOfRef);
  const chain: RequestChain = {
    route,
    passes: [
      [`GatewayClass//${read.get(classNameCell, listener.gateway)}`],
      [`Gateway/${listener.gateway}`],
      [listener.parent, listener.name.split('/').at(-1)],
      [keyOf(route), name],
      ...backends.map((key) => [key] as const),
    ],
    attached: () => [
      ...(listener.stream === undefined ? listenerCover(read, listener).map(({ key }) => key) : []),
      ...filters.flatMap(({ extensionRef }) => (extensionRef === undefined ? [] : keyOfRef(extensionRef))),
      // A login in one of several backends leaves the others open.
      ...(backends.length === 1 ? backends : []),
    ],
    hasLogin: filters.some(({ type }) => type === 'ExternalAuth'),
  };
  return read.provided(foreignProtections).flatMap((find) => find(read, chain));
}

/** Key: `namespace/name` of a Gateway. */
const classNameCell: CellKind<string> = {
  name: 'gateway-class-name',
  level: levels.lookups,
  same: Object.is,
  compute(key, read) {
    const gateway = read.get(objects, `Gateway/${key}`)?.object;
    return gateway?.kind === 'Gateway' ? gateway.spec.gatewayClassName : '';
  },
};
