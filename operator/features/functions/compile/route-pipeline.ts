// The pipeline behind the route of a function: the filters of `pipelineRef`, then `requestAdaptor`, then the call.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { functionSchema, requestAdaptorSchema } from '#proxy/filters/schemas.ts';
import type { FunctionRoute } from '../resources/spec.ts';
import type { FilterEntry } from '#operator/resources/pipeline/pipeline.ts';
import { emit, type Output, type Source } from '#operator/compile/engine/emit.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { compilePipeline, pipelineCell } from '#operator/compile/pipelines/pipelines.ts';
import { isTooLarge, sizeFinding } from '#operator/compile/engine/unit-size.ts';
import { hasErrors, notFound } from '#operator/compile/tenancy/references.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { orderWarnings } from '#operator/compile/routes/order-warnings.ts';
import { keyOf } from '#operator/resources/object.ts';

export interface RoutePipeline extends Output {
  /** Null if the route answers 503. */
  readonly name: string | null;
}

interface Before {
  readonly content: PipelineContent;
  readonly source: Source;
}

const referencePath = 'spec.route.pipelineRef.name';

export function routePipeline(read: Reader, route: FunctionRoute, source: Source): RoutePipeline {
  const { origin } = source;
  const before = route.pipelineRef === undefined ? null : pipelineBefore(read, route.pipelineRef.name, source);
  if (before !== null && 'code' in before) return closed([before]);
  const key = `FunctionSpec/${origin.namespace}/${origin.name}`;
  const name = unitName('pipeline', key);
  const filters = filtersOf(route, origin.name, before?.content);
  const spec = { flow: [], filters, resilience: [], data: {}, refused: false };
  const made = compilePipeline(read, { spec, key, title: key, source, imported: false, path: 'spec' });
  // The filter's fields have the same names as the function's.
  const diagnostics = made.diagnostics.map((one) => ({
    ...one,
    path: one.path.replace(/\.filters\[\d+\](\.revisions.*)?/, ''),
  }));
  if (before !== null)
    diagnostics.push(
      ...orderWarnings(read, { before: [keyOf(before.source.origin)] }, { object: origin, path: referencePath }),
    );
  const [own, ...pools] = made.units;
  if (own?.unit.kind !== 'pipeline') return closed(diagnostics);
  const content = joined(before?.content, withMethods(own.unit.content, route));
  const whole = emit('pipeline', name, content, before === null ? [source] : [source, before.source]);
  if (!isTooLarge(whole)) return { name, units: [whole, ...pools], diagnostics };
  const wording = { what: 'the pipeline, with the call of the function,', remedy: 'shorten it' };
  return closed([...diagnostics, sizeFinding(whole, { object: origin, path: referencePath }, wording)]);
}

function closed(diagnostics: readonly Diagnostic[]): RoutePipeline {
  return { name: null, units: [], diagnostics };
}

function pipelineBefore(read: Reader, name: string, { origin }: Source): Before | Diagnostic {
  const title = `Pipeline ${origin.namespace}/${name}`;
  const effect = ', so the route answers 503';
  if (find(read, 'Pipeline', origin.namespace, name) === null) {
    const fault = notFound(`Pipeline/${origin.namespace}/${name}`, { effect });
    return diagnostic('PipelineNotFound', origin, referencePath, fault);
  }
  const { units, diagnostics } = read.get(pipelineCell, `Pipeline/${origin.namespace}/${name}`);
  const [made] = units;
  if (made?.unit.kind !== 'pipeline') {
    return diagnostic('PipelineInvalid', origin, referencePath, hasErrors(title, diagnostics, effect));
  }
  const end = earlyEnd(made.unit.content.flow);
  if (end !== null) {
    const message = `in ${title}, requests that every filter accepts end at \`flow[${end}]\`, but the function is called after the last node; the route answers 503 until accepted requests lead there and refused ones to END`;
    return diagnostic('PipelineInvalid', origin, referencePath, message);
  }
  return { content: made.unit.content, source: { origin: { ...origin, kind: 'Pipeline', name }, inputs: made.inputs } };
}

/**
 * The node at which a request ends if all results are empty; null if it gets past the last one. In the common form
 * `check (invalid: deny), END, deny`, only refused requests would reach the function.
 */
function earlyEnd(flow: PipelineContent['flow']): number | null {
  let wanted = '';
  for (const [index, { filter, alias, jumpIf }] of flow.entries()) {
    if (wanted !== '' && wanted !== (alias || filter)) continue;
    wanted = jumpIf[''] ?? '';
    if (filter === 'END' || wanted === 'END') return index;
  }
  return null;
}

function filtersOf(
  { requestAdaptor }: FunctionRoute,
  name: string,
  before: PipelineContent | undefined,
): FilterEntry[] {
  const taken = new Set([
    ...(before?.filters.map((filter) => filter.name) ?? []),
    ...(before?.flow.map(({ alias }) => alias) ?? []),
  ]);
  const entry = (wanted: string, kind: string, spec: FilterEntry['spec']): FilterEntry => {
    let unused = wanted;
    for (let count = 2; taken.has(unused); count++) unused = `${wanted}-${count}`;
    return { name: unused, kind, filterRef: null, spec };
  };
  const call = entry('function', functionSchema.kind, { function: name });
  if (requestAdaptor === undefined) return [call];
  return [entry('adaptor', requestAdaptorSchema.kind, requestAdaptorSchema.spec.parse(requestAdaptor)), call];
}

/** The route also lets DELETE through if that can cancel a call, so the filter has to refuse other DELETE requests. */
function withMethods(content: PipelineContent, { methods, requestAdaptor }: FunctionRoute): PipelineContent {
  const call = content.filters.at(-1);
  if (call === undefined || methods.length === 0 || (requestAdaptor?.method ?? '') !== '') return content;
  return { ...content, filters: content.filters.with(-1, { ...call, spec: { ...call.spec, methods } }) };
}

function joined(before: PipelineContent | undefined, own: PipelineContent): PipelineContent {
  if (before === undefined) return own;
  return {
    ...own,
    flow: [...before.flow, ...own.flow],
    filters: [...before.filters, ...own.filters],
    data: before.data,
  };
}
