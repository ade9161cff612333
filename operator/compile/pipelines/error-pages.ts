// Applies the error pages of a GlobalFilter to requests that match no route, and therefore run through no pipeline.
// Each listener of the GlobalFilter's targets gets an owner unit without rules, which names the pipelines that render
// errors.

import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { PolicyTarget } from '#operator/resources/policy-target.ts';
import { keyOfUnit, objectUnit } from '#proxy/common/contract/units/names.ts';
import { emit, type Source } from '../engine/emit.ts';
import type { Reader } from '../engine/graph.ts';
import type { CompiledUnit } from '../result.ts';
import { ownerContent } from '../routes/owner-content.ts';
import { mayTarget, targetKey, targetLookups } from '../targets.ts';

/** Returns one owner unit for each listener of each target. `units` are the compiled pipelines of the GlobalFilter. */
export function errorPageOwners(
  read: Reader,
  source: Source,
  targets: readonly PolicyTarget[],
  units: readonly CompiledUnit[],
): CompiledUnit[] {
  const pipelines = units.filter(rendersErrors).map(({ unit }) => unit.name);
  if (pipelines.length === 0) return [];
  const { namespace, name } = source.origin;
  return targets.flatMap((target) => {
    const lookup = read.provided(targetLookups).find(({ kind }) => kind === target.kind);
    const found = lookup?.find(read, target, namespace) ?? null;
    if (found === null || found.missing !== undefined || !mayTarget(read, targetKey(target, namespace), namespace))
      return [];
    const precedence = { rank: rankOf(target), createdAt: '', key: `${name} ${namespace}` };
    const byUnit = Map.groupBy(lookup?.listeners?.(read, target, namespace) ?? [], ({ unit }) => unit);
    return Array.from(byUnit, ([listener, all]) => {
      const errorPages = { hostnames: [...new Set(all.map(({ hostname }) => hostname))], pipelines };
      const owner = objectUnit('owner', source.origin, target.index, keyOfUnit(listener));
      return emit('owner', owner, { ...ownerContent(listener, precedence, []), errorPages }, [source]);
    });
  });
}

function rendersErrors({ unit }: CompiledUnit): boolean {
  return unit.kind === 'pipeline' && unit.content.filters.some(({ kind }) => filterSchemas.get(kind)?.rendersErrors);
}

/** For the same hostname, a listener comes before its Gateway, and a Gateway before a class. */
function rankOf({ kind, sectionName }: PolicyTarget): number {
  if (kind === 'IngressClass') return 2;
  return sectionName === undefined ? 1 : 0;
}
