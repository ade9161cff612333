// Predicts what one filter does with a request. Filters whose configuration alone decides run with the code that serves
// traffic. No other filter runs, so no server is called and no user's module or template is executed.

import type { PredictedResponse } from '#proxy/common/contract/reports/explanation.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { mappingOf, mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';
import { plainPathOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { corsAdaptor } from '#proxy/filters/cors-adaptor/filter.ts';
import { envoyEdgeSchema } from '#proxy/filters/envoy-edge/schema.ts';
import { mock } from '#proxy/filters/mock/filter.ts';
import { redirector } from '#proxy/filters/redirector/filter.ts';
import { redirectorV2 } from '#proxy/filters/redirector-v2/filter.ts';
import { applyChanges, compileChanges } from '#proxy/filters/request-adaptor/changes.ts';
import { requestAdaptorSchema, type RequestAdaptorSpec } from '#proxy/filters/request-adaptor/schema.ts';
import { responseBuilder } from '#proxy/filters/response-builder/filter.ts';
import { type Knowledge, predictResult, type StepResult } from '#proxy/filters/rewriter/predict-result.ts';
import { rewriterSchema, type Step } from '#proxy/filters/rewriter/schema.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { FilterDefinition, FilterScope, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { variablesOf } from '#proxy/toolkit/variables/variables.ts';

type Filter = PipelineContent['filters'][number];

export interface DryRequest {
  readonly ctx: RequestContext;
  readonly request: PipelineRequest;
  readonly knowledge: Knowledge;
}

export interface FilterOutcome extends StepResult {
  /** The other ways in which the filter may end. */
  readonly alternatives: readonly StepResult[];
  /** The filter makes the response, but its status cannot be predicted. */
  readonly isOpaque?: boolean;
  readonly knowsLocation?: boolean;
  /** All that the filter does to the request's path has been done. */
  readonly hasRewritten?: boolean;
  /** Set if an address list makes the response. */
  readonly cause?: PredictedResponse['cause'] | undefined;
}

const passes: FilterOutcome = { result: '', alternatives: [] };
const mayRespond: FilterOutcome = { result: '', alternatives: [{ result: 'responded' }] };

/**
 * `jumps` are the results that lead elsewhere in the flow. A predicted response is left in the context. Throws what the
 * filter would throw.
 */
export function outcomeOf(filter: Filter, dry: DryRequest, jumps: readonly string[]): FilterOutcome {
  const { kind, spec } = filter;
  const { request, knowledge } = dry;
  // Compile has validated the specs.
  if (kind === rewriterSchema.kind) return rewriterOutcome(spec['steps'] as Step[], dry);
  if (kind === requestAdaptorSchema.kind && !spec['template']) return adapted(spec as RequestAdaptorSpec, dry);
  if (kind === corsAdaptor.schema.kind) return handled(corsAdaptor, filter, dry);
  if (kind === responseBuilder.schema.kind && isConstant(spec)) return handled(responseBuilder, filter, dry);
  if (kind === envoyEdgeSchema.kind) {
    const isPlain = plainPathOf(request.target) !== null && !request.headers.names.some((name) => name.includes('_'));
    knowledge.knowsUrl &&= isPlain;
    knowledge.knowsHeaders &&= spec['header'] === undefined;
    return isPlain ? passes : mayRespond;
  }
  const redirecting = [redirector, redirectorV2].find(({ schema }) => schema.kind === kind);
  if (redirecting !== undefined) {
    if (!knowledge.knowsUrl && spec['always'] !== true) return mayRespond;
    return { ...handled(redirecting, filter, dry), knowsLocation: knowledge.knowsUrl };
  }
  return kind === mock.schema.kind ? mocked(filter, dry) : unpredictable(filter, knowledge, jumps);
}

function rewriterOutcome(steps: readonly Step[], { ctx, request, knowledge }: DryRequest): FilterOutcome {
  const outcome = { ...predictResult(steps, variablesOf(ctx, request), knowledge), hasRewritten: true };
  const { when = [] } = steps[outcome.step ?? -1] ?? {};
  const isList = when.length > 0 && when.every(({ value, within }) => value === '$remote_addr' && within !== undefined);
  if (outcome.result === 'rerouted') return { ...outcome, isOpaque: true };
  if (!isList || outcome.result !== 'responded' || (ctx.response?.status ?? 0) < 400) return outcome;
  return { ...outcome, cause: when.every(({ not }) => not === true) ? 'unlisted' : 'listed' };
}

function adapted({ method, host, path, header }: RequestAdaptorSpec, dry: DryRequest): FilterOutcome {
  const values = Object.values({ ...header?.set, ...header?.add });
  const isLiteral = values.every((value) => typeof value === 'string');
  dry.knowledge.knowsHeaders &&= isLiteral;
  // Type-safe because no value refers to a Secret.
  const literal = isLiteral ? (header as Parameters<typeof compileChanges>[0]['header']) : undefined;
  applyChanges(dry.ctx, dry.request, compileChanges({ method, host, path, header: literal }));
  return { ...passes, hasRewritten: true };
}

/** Whether a template has no actions, so that it always prints the same response. */
function isConstant({ template, leftDelim }: Filter['spec']): boolean {
  return typeof template === 'string' && template !== '' && !template.includes(textOf(leftDelim) || '{{');
}

function mocked(filter: Filter, dry: DryRequest): FilterOutcome {
  const { knowledge } = dry;
  const rules = mappingsIn(filter.spec['rules']);
  const isKnown = rules.every(({ match }) => {
    const { path, pathPrefix, headers } = mappingOf(match);
    const variables = Object.keys(mappingOf(headers)).map((name) => `\${http_${name.replaceAll('-', '_')}}`);
    return (knowledge.knowsUrl || !(path ?? pathPrefix)) && knowledge.knows(variables.join(' '));
  });
  if (!isKnown) return mayRespond;
  return handled(mock, { ...filter, spec: { rules: rules.map((rule) => ({ ...rule, delay: undefined })) } }, dry);
}

/** Runs a filter that neither waits nor keeps state. Bodies stay empty, because they are no part of a prediction. */
function handled(definition: FilterDefinition, { name, spec }: Filter, { ctx }: DryRequest): FilterOutcome {
  const scope = { id: name, name, bytes: () => Buffer.alloc(0) } as Partial<FilterScope> as FilterScope;
  // As when a pipeline is built, the schema adds the defaults that a stored unit may lack.
  const { data } = definition.schema.spec.safeParse(spec);
  const instance = data && definition.create(data, scope);
  const result = instance && 'handle' in instance ? instance.handle(ctx) : null;
  return typeof result === 'string' ? { result, alternatives: [] } : mayRespond;
}

/** Assumes that the filter lets the request pass, and forgets what the filter may change. */
function unpredictable({ kind, spec }: Filter, knowledge: Knowledge, jumps: readonly string[]): FilterOutcome {
  const { role, identifies, decorates, changesPath, refusals, neverPasses, replaysResponses } =
    filterSchemas.get(kind) ?? {};
  if (replaysResponses === true) return mayRespond;
  if (role === undefined || changesPath?.(spec) === true) knowledge.knowsUrl = false;
  if (identifies === true || (role !== 'guard' && decorates === undefined)) knowledge.knowsHeaders = false;
  if (role === 'responder' || neverPasses?.(spec) === true) return { ...passes, isOpaque: true };
  const refuses = refusals === undefined ? role === 'guard' : refusals(spec).length > 0;
  if (role === undefined || refuses) return mayRespond;
  // The jumps of a forwarder handle failures of servers, which are not predicted.
  return role === 'forwarder'
    ? passes
    : { ...passes, alternatives: jumps.filter(Boolean).map((result) => ({ result })) };
}
