// The routes of compiled units and their filters, for warnings that need a view of whole routes.

import type { CompiledUnit } from '#operator/compile/result.ts';
import type { Authentication } from '#proxy/common/contract/authentication.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { hostText } from '#proxy/common/contract/units/host-text.ts';
import { allNodes } from '#proxy/common/contract/units/flow.ts';
import { listenerPipelinesOf, seesRequest, stagesOf } from '#proxy/common/contract/units/route-plan.ts';
import type { PathContent, Unit } from '#proxy/common/contract/units/units.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';

export type Units = ReadonlyMap<string, CompiledUnit>;

export interface RouteFilter extends Authentication {
  readonly schema: FilterSchema;
  /** The login runs this filter for bearer tokens. */
  readonly isBearer: boolean;
  /** An earlier node of the flow has jumps, so some requests may be exempt from this filter. */
  readonly mayBeSkipped: boolean;
  readonly usesConsumers: boolean;
  /** Makes a finding for the object that has the filter. */
  readonly warn: (code: 'AnyAccountAdmitted' | 'SuspiciousValue', field: string, message: string) => void;
}

/** The pipelines that a request passes, in order, and the hosts for which it does. */
export interface Route {
  readonly pipelines: readonly string[];
  readonly hosts: readonly string[];
  readonly path: PathContent;
}

/** The filters in the order of the flow. Their findings go to `found`, once for each field. */
export function filtersOf(
  { name: unit, origins: [object], content }: Unit<'pipeline'>,
  found: Map<string, Diagnostic>,
): RouteFilter[] {
  const filtersFor = (name: string, place: Pick<RouteFilter, 'isBearer' | 'mayBeSkipped'>): RouteFilter[] => {
    const index = content.filters.findIndex((filter) => filter.name === name);
    const { kind = '', spec = {}, consumers } = content.filters[index] ?? {};
    const schema = filterSchemas.get(kind);
    if (schema === undefined || object === undefined) return [];
    const side = unit.endsWith('/after') ? 'afterPipeline' : 'beforePipeline';
    const list = object.kind === 'GlobalFilter' ? `spec.${side}.filters` : 'spec.filters';
    const at = object.kind === 'Filter' ? 'spec' : `${list}[${index}]`;
    const warn: RouteFilter['warn'] = (code, field, message) =>
      void found.set(
        `${unit} ${name} ${field}`,
        diagnostic(code, object, field === '' ? at : `${at}.${field}`, message),
      );
    const own = { ...schema.authentication?.(spec), ...place, schema, usesConsumers: consumers !== undefined, warn };
    return own.bearer === undefined ? [own] : [own, ...filtersFor(own.bearer, { ...place, isBearer: true })];
  };
  const nodes = allNodes(content.flow);
  const firstJump = nodes.findIndex(({ jumpIf }) => Object.keys(jumpIf).length > 0);
  return nodes.flatMap(({ filter }, index) =>
    filtersFor(filter, { isBearer: false, mayBeSkipped: firstJump !== -1 && firstJump < index }),
  );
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
