// Finds the protections that other controllers would apply to one rule of a route on one listener.

import type { Reader } from '#operator/compile/engine/graph.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import { foreignProtections } from '#operator/dialects/ingress/compile/hooks.ts';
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
  return read.provided(foreignProtections).flatMap((find) =>
    find(read, () => {
      const { name, filters = [] } = rule;
      const backends = rule.backendRefs.map(keyOfRef);
      const gateway = read.get(objects, `Gateway/${listener.gateway}`)?.object;
      return {
        route,
        passes: [
          ...(gateway?.kind === 'Gateway' ? [[`GatewayClass//${gateway.spec.gatewayClassName}`] as const] : []),
          [`Gateway/${listener.gateway}`],
          [listener.parent, listener.name.split('/').at(-1)],
          [keyOf(route), name],
          ...backends.map((key) => [key] as const),
        ],
        attached: [
          ...(listener.stream === undefined ? listenerCover(read, listener).map(({ key }) => key) : []),
          ...filters.flatMap(({ extensionRef }) => (extensionRef === undefined ? [] : keyOfRef(extensionRef))),
          // A login in one of several backends leaves the others open.
          ...(backends.length === 1 ? backends : []),
        ],
        hasLogin: filters.some(({ type }) => type === 'ExternalAuth'),
      };
    }),
  );
}
