// Adapts the units that all sidecars share to one Pod, between the push stream and the runtime. Hashes are unchanged, so
// the operator sees the view that it sent.

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { anyOutgoingListener } from '#proxy/common/contract/units/mesh-unit.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { isMapping } from '#proxy/common/primitives/mapping.ts';
import type { UnitSink } from '#proxy/runtime/sources/source.ts';
import type { Destinations } from './destinations.ts';

/** `outgoing` is the name of the Pod's outgoing listener. */
export function adaptToPod(sink: UnitSink, destinations: Destinations, outgoing: string): UnitSink {
  const [apply, live] = [sink.apply.bind(sink), sink.live.bind(sink)];
  sink.destinations = () => destinations.addresses;
  sink.apply = ({ upserts, removes, ...change }) => {
    const own = upserts.map((unit) => withListener(unit, outgoing));
    // The operator forgets a Pod once its namespace is being deleted, but the application may still have calls to make.
    return apply({ ...change, upserts: own, removes: removes.includes(outgoing) ? [] : removes });
  };
  sink.live = ({ upserts, removes }) => {
    const own = destinations.pod?.addresses ?? [];
    live({ upserts: upserts.map((unit) => withDirectCalls(unit, own)), removes });
  };
  return sink;
}

function withListener(unit: WireUnit, listener: string): WireUnit {
  const { kind, content } = unit;
  const isShared = kind === 'owner' && isMapping(content) && content['listener'] === anyOutgoingListener;
  return isShared ? { ...unit, content: { ...content, listener } } : unit;
}

/** A connection to the Pod's own address never leaves it and is not redirected, so it must be made without mutual TLS. */
function withDirectCalls(unit: WireUnit, own: readonly string[]): WireUnit {
  const content = unit.kind === 'endpoints' ? unitKinds.endpoints.content.safeParse(unit.content).data : undefined;
  if (content === undefined) return unit;
  for (const address of content.addresses) if (own.includes(address.ip)) delete address.meshId;
  return { ...unit, content };
}
