import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { keyOf } from '#operator/resources/object.ts';

/** The objects that the named units come from, without duplicates. */
export function originsOf(units: ReadonlyMap<string, CompiledUnit>, names: readonly (string | null)[]): Origin[] {
  const origins = names.flatMap((name) => units.get(name ?? '')?.unit.origins ?? []);
  return [...new Map(origins.map((origin) => [keyOf(origin), origin])).values()];
}
