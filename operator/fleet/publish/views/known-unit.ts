// The tables of all units that the views share, and the forms of a unit that only some views have.

import type { CompiledUnit } from '#operator/compile/result.ts';
import { allFunctions, isRunner, runnerAudience } from '#proxy/common/contract/units/function-unit.ts';
import { measureUnit } from '#proxy/common/contract/units/hash.ts';
import { contentFor, withoutNewer } from '#proxy/common/contract/units/older-units.ts';
import { unitKinds, type AnyUnit, type UnitKind } from '#proxy/common/contract/units/units.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { serviceOfSidecar } from '#proxy/common/contract/sidecar.ts';
import { kindOfUnit } from '#proxy/common/contract/units/names.ts';

/** A change to one unit: its previous and its current state. */
export interface UnitStep {
  readonly name: string;
  readonly before: CompiledUnit | undefined;
  readonly after: CompiledUnit | undefined;
}

/** The tables that a view may read. */
export interface UnitTables {
  readonly units: ReadonlyMap<string, CompiledUnit>;
  readonly ownersOf: ReadonlyMap<string, ReadonlySet<string>>;
  /** Listeners, brokers, functions, challenges and stamps: the units that an audience selects. */
  roots(): Iterable<CompiledUnit>;
}

/** A runner gets functions and never a listener, whatever the listener's audience is called. */
export function isRootFor(unit: AnyUnit, audiences: readonly string[]): boolean {
  if (unit.kind === 'listener' || unit.kind === 'broker' || unit.kind === 'challenge') {
    return audiences.includes(unit.content.audience) && !isRunner(audiences);
  }
  if (unit.kind === 'mesh') return unit.content.type === 'pod' && audiences.includes(unit.content.audience);
  if (unit.kind === 'stamps' && !isRunner(audiences))
    return (serviceOfSidecar(audiences)?.namespace ?? unit.content.namespace) === unit.content.namespace;
  if (unit.kind !== 'function' && unit.kind !== 'stamps') return false;
  return audiences.includes(runnerAudience(unit.content.namespace)) || audiences.includes(allFunctions);
}

/** The unit as sent to a proxy with an older protocol. Returns the same object if the unit uses no newer fields. */
export function reducedUnit(known: CompiledUnit, minor: number): CompiledUnit {
  const { kind, name, origins, content } = known.unit;
  const kept = contentFor(kind, withOlderFilters(content, minor), minor);
  if (kept === content) return known;
  const { hash, bytes } = measureUnit(kind, name, kept, origins);
  // Only the content differs, and it is still valid for the kind.
  return { unit: { ...known.unit, hash, content: kept } as AnyUnit, inputs: known.inputs, bytes };
}

/** The schema of a pipeline unit does not describe the specs of its filters. */
function withOlderFilters(content: AnyUnit['content'], minor: number): AnyUnit['content'] {
  if (!('flow' in content)) return content;
  const filters = content.filters.map((filter) => {
    const schema = filterSchemas.get(filter.kind);
    if (schema === undefined) return filter;
    // Only optional fields are removed, so the spec is still valid.
    const spec = withoutNewer((schema.expandsTo ?? schema).spec, filter.spec, minor) as typeof filter.spec;
    return spec === filter.spec ? filter : { ...filter, spec };
  });
  return filters.every((filter, index) => filter === content.filters[index]) ? content : { ...content, filters };
}

/** Decides by the kind in the name, because a proxy's table may list units that no longer exist. */
export function namesLiveUnit(name: string): boolean {
  const kind = kindOfUnit(name);
  return Object.hasOwn(unitKinds, kind) && unitKinds[kind as UnitKind].live;
}

/** Tells a sidecar that an address for which it has asked is not in the mesh. */
export function outsideUnit(name: string): CompiledUnit {
  const content = { type: 'outside' } as const;
  const { hash, bytes } = measureUnit('mesh', name, content, []);
  return { unit: { kind: 'mesh', name, hash, origins: [], content }, inputs: '', bytes };
}
