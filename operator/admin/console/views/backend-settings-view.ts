// The effective settings of pools to which BackendPolicies apply, each with the object that it comes from.

import type { Unit } from '#proxy/common/contract/units/units.ts';
import { effectiveSettings } from '#operator/admin/explain/backend-settings.ts';
import { pipelineLabel, poolLabel } from '#operator/admin/traffic/labels.ts';
import { readStats } from '#operator/admin/traffic/read-stats.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { BackendSettings, Listing, ObjectRef } from '../api.ts';
import { maySee, objectOf } from './catalogue.ts';
import { trafficOf } from './nodes.ts';
import type { ViewContext } from './view-context.ts';

/** A policy for a whole class can apply to thousands of pools. */
const maxExamined = 500;
const maxGroups = 10;
const maxPoolsOfGroup = 5;

/** The pools that have a BackendPolicy, and that `object` either defines or, as a policy, applies to. */
export function poolsWithPolicies({ control, rights }: ViewContext, object: ObjectRef): Unit<'upstream'>[] {
  const key = keyOf(object);
  const pools: Unit<'upstream'>[] = [];
  for (const { unit, settings } of control.compiler.units().values()) {
    if (settings === undefined || unit.kind !== 'upstream' || !maySee(rights, unit)) continue;
    if ([...unit.origins, ...settings.policies].some((origin) => keyOf(origin) === key)) pools.push(unit);
  }
  return pools;
}

/** Groups the first `maxExamined` pools by their effective settings. In the result, `total` counts all pools, not groups. */
export async function backendSettings(
  { catalogue, control, rights }: ViewContext,
  pools: readonly Unit<'upstream'>[],
): Promise<Listing<BackendSettings>> {
  if (pools.length === 0) return { total: 0, rows: [] };
  const examined = pools.slice(0, maxExamined).map((pool) => {
    const all = effectiveSettings(control.compiler.units(), pool.name);
    const settings = all
      .filter(({ from }) => rights.object(from))
      .map(({ field, value, from }) => ({ field, value, from }));
    return { pool, settings, hiddenSettings: all.length - settings.length };
  });
  const bySettings = Map.groupBy(examined, ({ settings, hiddenSettings }) =>
    JSON.stringify([settings, hiddenSettings]),
  );
  const groups = [...bySettings.values()].slice(0, maxGroups);
  const names = groups.flatMap((group) => group.slice(0, maxPoolsOfGroup).map(({ pool }) => pool.name));
  const stats = new Map((await readStats(control.askFleet, { names })).rows.map((row) => [row.id, row]));
  const labelOf = (pool: Unit<'upstream'>): string => {
    const user = catalogue.usersOf(pool.name).find((unit) => unit.kind === 'pipeline');
    const label = poolLabel(catalogue, pool);
    return user === undefined || !maySee(rights, user) ? label : `${label} of ${pipelineLabel(user)}`;
  };
  const rows = groups.map((group): BackendSettings => ({
    pools: group.slice(0, maxPoolsOfGroup).map(({ pool }) => ({
      id: pool.name,
      kind: 'pool',
      label: labelOf(pool),
      object: objectOf(pool),
      traffic: trafficOf(stats.get(pool.name), '1m'),
    })),
    morePools: Math.max(0, group.length - maxPoolsOfGroup),
    settings: group[0]?.settings ?? [],
    hiddenSettings: group[0]?.hiddenSettings ?? 0,
  }));
  return { total: pools.length, rows };
}
