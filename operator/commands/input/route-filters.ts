// The routes of compiled units and their filters, for warnings that need a view of whole routes.

import { type FlowFilter, flowFiltersOf } from '#operator/compile/pipelines/flow-filters.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { hostText } from '#proxy/common/contract/units/host-text.ts';
import { listenerPipelinesOf, seesRequest, stagesOf } from '#proxy/common/contract/units/route-plan.ts';
import type { PathContent, Unit } from '#proxy/common/contract/units/units.ts';

export type Units = ReadonlyMap<string, CompiledUnit>;

export interface RouteFilter extends FlowFilter {
  /** Makes a finding for the object that has the filter. */
  readonly warn: (field: string, message: string) => void;
}

/** The pipelines that a request passes, in order, and the hosts for which it does. */
export interface Route {
  readonly pipelines: readonly string[];
  readonly hosts: readonly string[];
  readonly path: PathContent;
}

/** The filters in the order of the flow. Their findings go to `found`, once for each field. */
export function filtersOf(unit: Unit<'pipeline'>, found: Map<string, Diagnostic>): RouteFilter[] {
  return flowFiltersOf(unit).map((filter) => ({
    ...filter,
    warn(field, message) {
      const path = field === '' ? filter.path : `${filter.path}.${field}`;
      found.set(`${unit.name} ${path}`, diagnostic('SuspiciousValue', filter.object, path, message));
    },
  }));
}

export function routesOf(units: Units): Route[] {
  return [...units.values()].flatMap(({ unit: owner }) => {
    if (owner.kind !== 'owner') return [];
    return owner.content.rules.flatMap((name) => {
      const rule = units.get(name)?.unit;
      if (rule?.kind !== 'rule') return [];
      const listenerPipelines = listenerPipelinesOf(rule.content, (unit) => units.get(unit)?.unit);
      const hosts = rule.content.hosts.filter(({ value }) => value !== '').map(hostText);
      return rule.content.paths.map((path) => ({
        pipelines: stagesOf({ listenerPipelines, owner: owner.content, path })
          .filter(seesRequest)
          .flatMap((stage) => stage.name || []),
        hosts,
        path,
      }));
    });
  });
}
