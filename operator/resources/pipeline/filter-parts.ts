// The parts and protections of a Pipeline, Filter or GlobalFilter, as ../parts.ts describes them.

import { type Mapping, mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { RawObject } from '../object.ts';
import { partsAt } from '../parts.ts';
import { regexpFault } from '../validation/regexp-bounds.ts';

export function filterParts({ kind, spec }: RawObject): string[] {
  return kind === 'Filter' ? [JSON.stringify(spec)] : partsAt(pipelinesOf(spec), 'filters', 'flow.filter', 'flow.*');
}

/** The kinds of the filters that may refuse requests. A GlobalFilter protects its targets, so each target counts too. */
export function filterProtections({ kind, spec }: RawObject): string[] {
  const filters = kind === 'Filter' ? [spec] : pipelinesOf(spec).flatMap(filtersThatRun);
  // An object with too many regular expressions is invalid, and compiling them would delay all other changes.
  const refusing = regexpFault(spec) === null ? filters.filter(mayRefuse) : filters;
  return [...partsAt(refusing, 'kind'), ...partsAt(spec, 'targetRefs')];
}

function pipelinesOf(spec: Mapping): readonly Mapping[] {
  return mappingsIn([spec, spec['beforePipeline'], spec['afterPipeline']]);
}

/** If a pipeline has a flow, only the filters that its nodes name are run. */
function filtersThatRun({ filters, flow }: Mapping): Mapping[] {
  const nodes = JSON.stringify(flow ?? []);
  return mappingsIn(filters).filter(({ name }) => nodes === '[]' || nodes.includes(`"filter":${JSON.stringify(name)}`));
}

/** Errs towards yes: for an invalid filter, and for a kind without a role, such as a filter that runs users' code. */
function mayRefuse({ kind, name: _name, ...fields }: Mapping): boolean {
  const schema = filterSchemas.get(textOf(kind));
  if (schema?.refusals === undefined) return (schema?.role ?? 'guard') === 'guard';
  const { success, data } = schema.spec.safeParse(fields);
  return !success || schema.refusals(data).length > 0;
}
