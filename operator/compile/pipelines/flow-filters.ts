// The filters of a compiled pipeline with their parts in authentication, for findings that need a view of whole routes.

import type { Authentication } from '#proxy/common/contract/authentication.ts';
import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { allNodes } from '#proxy/common/contract/units/flow.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { Place } from '../engine/inputs.ts';

/** Its place is the entry of the filter in its object. */
export interface FlowFilter extends Authentication, Place {
  readonly schema: FilterSchema;
  /** The login runs this filter for bearer tokens. */
  readonly isBearer: boolean;
  /** An earlier node of the flow has jumps, so some requests may be exempt from this filter. */
  readonly mayBeSkipped: boolean;
  readonly usesConsumers: boolean;
}

/** In the order of the flow. */
export function flowFiltersOf({ name: unit, origins: [object], content }: Unit<'pipeline'>): FlowFilter[] {
  const filtersFor = (name: string, use: Pick<FlowFilter, 'isBearer' | 'mayBeSkipped'>): FlowFilter[] => {
    const index = content.filters.findIndex((filter) => filter.name === name);
    const { kind = '', spec = {}, consumers } = content.filters[index] ?? {};
    const schema = filterSchemas.get(kind);
    if (schema === undefined || object === undefined) return [];
    const side = unit.endsWith('/after') ? 'afterPipeline' : 'beforePipeline';
    const list = object.kind === 'GlobalFilter' ? `spec.${side}.filters` : 'spec.filters';
    const path = object.kind === 'Filter' ? 'spec' : `${list}[${index}]`;
    const own = {
      ...schema.authentication?.(spec),
      ...use,
      schema,
      usesConsumers: consumers !== undefined,
      object,
      path,
    };
    return own.bearer === undefined ? [own] : [own, ...filtersFor(own.bearer, { ...use, isBearer: true })];
  };
  const nodes = allNodes(content.flow);
  const firstJump = nodes.findIndex(({ jumpIf }) => Object.keys(jumpIf).length > 0);
  return nodes.flatMap(({ filter }, index) =>
    filtersFor(filter, { isBearer: false, mayBeSkipped: firstJump !== -1 && firstJump < index }),
  );
}
