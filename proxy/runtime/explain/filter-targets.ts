// Predicts the target with which a request leaves one filter. Literal rewrites run with the code that serves traffic.
// A filter that runs a template or a module, or that asks another server, makes the target unknown.

import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { unambiguousPath } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { applyChanges, compileChanges } from '#proxy/filters/request-adaptor/changes.ts';
import { requestAdaptorSchema, type RequestAdaptorSpec } from '#proxy/filters/request-adaptor/schema.ts';
import { predictTargets } from '#proxy/filters/rewriter/predict-target.ts';
import { rewriterSchema, type Step } from '#proxy/filters/rewriter/schema.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { Variables } from '#proxy/toolkit/variables/variables.ts';

/** A path with its query, or the reason why it cannot be predicted. */
export type Prediction = string | { readonly unknown: string };

/** The prediction for each result that the filter may return. `results` are those that lead on in the flow. Throws PathError. */
export function targetsAfter(
  { name, kind, spec }: PipelineContent['filters'][number],
  target: Prediction,
  { results, ...route }: Pick<RequestContext, 'matchesAsSent' | 'ruleUnit'> & { readonly results: readonly string[] },
): (readonly [result: string, target: Prediction])[] {
  const always = (prediction: Prediction) => results.map((result) => [result, prediction] as const);
  if (typeof target !== 'string') return always(target);
  const unknown = (verb: string) => always({ unknown: `filter ${name} (${kind}) may ${verb} ${target}` });
  // Rewrites use nothing else of the request and its context. Compile has validated the specs.
  const request = { target } as PipelineRequest;
  const ctx = { ...route, fail() {}, noteRewrite() {} } as Partial<RequestContext> as RequestContext;
  if (kind === rewriterSchema.kind)
    return predictTargets(spec['steps'] as Step[], new Variables(ctx, request)) ?? unknown('change');
  if (kind === requestAdaptorSchema.kind) {
    const { path, template } = spec as RequestAdaptorSpec;
    applyChanges(ctx, request, compileChanges({ path }));
    return template ? unknown('change') : always(request.target);
  }
  const schema = filterSchemas.get(kind);
  if (schema?.role === undefined || schema.changesPath?.(spec) === true) return unknown('change');
  // Filters that match paths normalise a path whose spelling would change their decision.
  const path = rawPathOf(target);
  return route.matchesAsSent || unambiguousPath(path, () => false) === path ? always(target) : unknown('normalise');
}
