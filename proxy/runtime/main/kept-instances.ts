// An operator that has not yet reached a registry sends a pool without its instances. The proxy keeps its current
// instances until the operator has them, so that a restart during a registry outage does not empty any pool.

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';

const schema = unitKinds.endpoints.content;

export function lacksInstances({ kind, content }: WireUnit): boolean {
  if (kind !== 'endpoints' || typeof content !== 'object' || content === null || !('discovery' in content))
    return false;
  const { discovery } = content;
  return Array.isArray(discovery) && discovery.some((each?: { readonly known?: unknown }) => each?.known === false);
}

/** Keeps the hash of `offered`, so that the operator resends the unit when it changes. */
export function withKeptInstances(offered: WireUnit, running: WireUnit | undefined): WireUnit {
  if (running === undefined) return offered;
  const now = schema.safeParse(offered.content).data;
  const before = schema.safeParse(running.content).data;
  if (now === undefined || before === undefined) return offered;
  const kept = before.addresses.filter(({ from }) => from !== undefined && now.discovery?.[from]?.known === false);
  if (kept.length === 0) return offered;
  // Weights are computed together, so they are not comparable with those of another version.
  const all = [...now.addresses, ...kept];
  const addresses = now.addresses.length === 0 ? all : all.map(({ weight: _weight, ...address }) => address);
  return { ...offered, content: { ...now, addresses } };
}
