// Lets a filter run without a missing value that neither protects nor serves, such as the text of an error page or the
// password of a health check. Any other missing value refuses the pipeline (values.ts).

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { FilterSchema, ReducedSpec } from '#proxy/common/contract/filter-schema.ts';
import { type Mapping, memberOf } from '#proxy/common/primitives/mapping.ts';
import { sourcesIn, type SourceUse } from '#proxy/common/primitives/schema/sourced-text.ts';
import { formatPath, prefixed } from '#operator/resources/validation/finding.ts';
import type { Reader } from '../engine/graph.ts';
import { optionalText, takeValues } from './values.ts';

/** Like takeValues(), but missing values that the filter can do without become warnings. */
export const takeNeededValues: typeof takeValues = (read, filter) => {
  const taken = takeValues(read, filter);
  if (taken.missing.length === 0) return taken;
  const { spec, warnings } = withoutMissing(read, filter);
  if (warnings.length === 0) return taken;
  const rest = takeValues(read, { ...filter, spec });
  return { spec, ...rest, findings: [...warnings, ...(rest.findings ?? [])] };
};

function withoutMissing(read: Reader, { schema, spec: written, source, place }: Parameters<typeof takeValues>[1]) {
  let spec = written;
  const warnings: Diagnostic[] = [];
  for (const use of sourcesIn(schema.spec, written)) {
    // An earlier reduction may have removed the field.
    if (use.path.reduce<unknown>(memberOf, spec) === undefined) continue;
    const found = optionalText(read, { valueFrom: use.source }, source.origin, () => '');
    // An unread value may exist, so proxies keep the build that has it.
    if (typeof found === 'string' || found.placeholder !== undefined) continue;
    const reduced = schema.withoutValue?.(spec, use.path) ?? withoutHealthCheck(schema, spec, use);
    if (reduced === null) continue;
    spec = reduced.spec;
    const fault = prefixed(`${reduced.effect}, because `, found.missing);
    warnings.push(diagnostic('ValueOmitted', place.object, `${place.path}.${formatPath(use.path)}`, fault));
  }
  return { spec, warnings };
}

/** A check without its credentials would fail, and take every server out of use. */
function withoutHealthCheck(schema: FilterSchema, spec: Mapping, { path }: SourceUse): ReducedSpec<Mapping> | null {
  const poolPath = path.slice(0, Math.max(0, path.indexOf('healthCheck')));
  if (schema.pools?.(spec).some((pool) => pool.path === formatPath(poolPath)) !== true) return null;
  const copy = structuredClone(spec);
  Reflect.deleteProperty(poolPath.reduce<unknown>(memberOf, copy) ?? {}, 'healthCheck');
  return { spec: copy, effect: 'the servers of the pool are not checked' };
}
