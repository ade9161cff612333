// Decides which endpoints must not overtake the edits that are still waiting. `helm upgrade` points a route at a new Service,
// and then deletes the former Service. If the empty endpoints went first, the route would fail until its edit is compiled.
//
// Only a compile can tell what an edit changes, so any edit in the namespace of the Service or of one of its users counts.

import { parseKey } from '#operator/resources/object.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import { changedKey, type CompileChange } from './bugs.ts';
import type { CompiledUnit } from './result.ts';

/** Lists the edits that are not compiled yet, without changes of endpoints. A function, because the list may be long. */
export type WaitingEdits = () => readonly CompileChange[];

/** Returns those of the `offered` units that would take the last endpoint from a route which may be about to change. */
export function endpointsToHoldBack(
  offered: Iterable<CompiledUnit>,
  published: ReadonlyMap<string, CompiledUnit>,
  waitingEdits: WaitingEdits,
): CompiledUnit[] {
  const emptied = [...offered].filter(
    (each) => each.unit.kind === 'endpoints' && !canServe(each) && canServe(published.get(each.unit.name)),
  );
  if (emptied.length === 0) return [];
  const edited = new Set(waitingEdits().map((change) => parseKey(changedKey(change)).namespace));
  if (edited.size === 0) return [];
  const affected = new Set<string>();
  for (const { unit } of published.values()) {
    if (!unit.origins.some(({ namespace }) => edited.has(namespace))) continue;
    if (unit.kind === 'endpoints') affected.add(unit.name);
    if (unit.kind === 'upstream' || unit.kind === 'owner') for (const name of unitReferences(unit)) affected.add(name);
  }
  return emptied.filter(({ unit }) => affected.has(unit.name));
}

function canServe(compiled: CompiledUnit | undefined): boolean {
  const unit = compiled?.unit;
  return unit?.kind === 'endpoints' && unit.content.addresses.some(({ ready, terminating }) => ready || terminating);
}
