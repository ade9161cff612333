// `bearer` of a login names a Validator of the same pipeline, which the login runs itself.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Place } from '../engine/inputs.ts';
import { bearerOf, type KnownFilter, namesIn } from './flow-walk.ts';
import type { FlowContent } from './flow.ts';

interface Pipeline {
  readonly flow: FlowContent;
  /** The names of all filters, in order. `filters` lacks those with errors. */
  readonly names: readonly string[];
  readonly filters: ReadonlyMap<string, KnownFilter>;
}

/** For a pipeline without `flow`, whose other filters all run in order. */
export function withoutBearers(flow: FlowContent, filters: Pipeline['filters']): FlowContent {
  const bearers = [...filters.values()].flatMap((filter) => bearerOf(filter) ?? []);
  return bearers.length === 0 ? flow : flow.filter(({ filter }) => !bearers.includes(filter));
}

export function bearerErrors(pipeline: Pipeline, { object, path }: Place): Diagnostic[] {
  return pipeline.names.flatMap((name, index) => {
    const bearer = bearerOf(pipeline.filters.get(name));
    const problem = bearer === undefined ? null : problemOf(bearer, pipeline);
    return problem === null ? [] : diagnostic('InvalidField', object, `${path}.filters[${index}].bearer`, problem);
  });
}

function problemOf(bearer: string, { flow, names, filters }: Pipeline): string | null {
  const remedy = 'name a Validator with `jwt` or `oauth2` that is in the same Pipeline as the login';
  if (!names.includes(bearer)) return `this pipeline has no filter ${bearer}; ${remedy}`;
  const filter = filters.get(bearer);
  if (filter !== undefined && filter.schema.authentication?.(filter.spec).tokens === undefined)
    return `the filter ${bearer} verifies no bearer tokens; ${remedy}`;
  if (!namesIn(flow).includes(bearer)) return null;
  return `the login runs the filter ${bearer} itself, so it cannot also be a node of the flow; keep it in \`filters\`, and take it out of \`flow\``;
}
