// The findings, facts and certificates of a ListenerSet. Its ports belong to its Gateway (gateway-units.ts).

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import type { Fault, ListenerSetFacts, ListenerSetRefusal } from '../facts.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import { notFound, about } from '#operator/compile/tenancy/references.ts';
import { isMissingGateway } from '../routes/attach.ts';
import { gatewayOf } from '../claims.ts';
import { certificateUnits } from './gateway-units.ts';
import { type GatewayState, gatewayStateCell, type HolderState, setStateCell } from './gateways.ts';
import { listenerFacts } from './listener-facts.ts';
import { withListenerFilters } from './listener-filters.ts';

/** Key: the object key. */
export const listenerSetCell: CellKind<Output> = {
  name: 'listener-set',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'ListenerSet'> | null;
    if (parsed === null || parsed.object === null) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    const { origin } = parsed.source;
    const { parentRef, fault } = parsed.object.spec;
    const gateway = gatewayOf(parentRef, origin.namespace);
    const state = gateway === null ? null : read.get(gatewayStateCell, gateway);
    if (gateway === null || state === null) return { units: [], diagnostics: withoutParent(read, parsed, gateway) };
    const set = read.get(setStateCell, key);
    const refusal = parentRefusal(gateway, state, set, origin.namespace);
    const refused = fault === null ? refusal : { reason: 'Invalid' as const, message: fault };
    const { listeners, findings } = listenerFacts(read, parsed, set?.listeners ?? []);
    const facts: ListenerSetFacts = { kind: 'listenerSet', refused, unserved: set?.unserved, listeners };
    const diagnostics = [...parsed.diagnostics, ...(set?.diagnostics ?? []), ...findings];
    if (refusal !== undefined)
      diagnostics.push(
        diagnostic('ListenerSetNotAttached', origin, 'spec.parentRef', about(`Gateway/${gateway}`, refusal.message)),
      );
    const states = set?.listeners ?? [];
    return withListenerFilters(read, parsed, states, {
      units: certificateUnits(read, parsed, states),
      diagnostics,
      facts,
    });
  },
};

function withoutParent(read: Reader, { source }: Parsed, gateway: string | null): Diagnostic[] {
  if (gateway !== null && !isMissingGateway(read, gateway)) return [];
  const fault =
    gateway === null
      ? 'the parent is no Gateway; remove `kind` and `group`'
      : notFound(`Gateway/${gateway}`, { remedy: 'create it, or correct `name` and `namespace`' });
  return [diagnostic('ParentNotServed', source.origin, 'spec.parentRef', fault)];
}

function parentRefusal(
  gateway: string,
  { refused }: GatewayState,
  set: HolderState | null,
  namespace: string,
): Fault<ListenerSetRefusal> | undefined {
  if (refused !== undefined)
    return { reason: 'ParentNotAccepted', message: `Gateway ${gateway} is invalid; correct it` };
  if (set !== null) return undefined;
  const message = `Gateway ${gateway} does not allow ListenerSets from namespace ${namespace}; change \`allowedListeners\` there`;
  return { reason: 'NotAllowed', message };
}
