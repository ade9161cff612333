// Converts one object of Envoy Gateway by a table of its sections. A section that restricts access is converted completely
// or not at all. If such a section cannot be converted, the result starts with a filter that refuses every request. That
// filter keeps the routes closed even after the user has deleted the original policy.

import { noMetadata, type RawObject } from '#operator/resources/object.ts';
import { parseObject } from '#operator/resources/validation/parse-object.ts';
import { kinds } from '#operator/startup/extensions.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { withUndecided } from '../../input/repository/variables.ts';
import { Field } from './field.ts';

export interface Step {
  readonly filter: Mapping & { readonly name: string; readonly kind: string };
  /** If the filter ends with `result0`, the pipeline skips the next step, all later steps, or a number of steps. */
  readonly skips?: 'next' | 'all' | number;
  /** If the filter passes the request, the pipeline skips this many steps. */
  readonly passesOver?: number;
  /** The step's place in `phases`. Absent if the step may run at any time. */
  readonly phase?: number | undefined;
}

/** Envoy runs these sections in this order, whether their policies are attached to a Gateway or to a route. */
export const phases = ['cors', 'extAuth', 'apiKeyAuth', 'basicAuth', 'oidc', 'jwt', 'authorization', 'rateLimit'];

/** The result of converting one section. */
export interface Part {
  readonly steps?: readonly Step[];
  /** Fields of the Gateway's EnvoyEdge filter. */
  readonly edge?: Mapping;
  /** Settings of the Gateway's Service, with the names of `gatewayAPI.service` in the chart's values. */
  readonly service?: Mapping;
  /** The address of the Gateway. */
  readonly address?: string | undefined;
  /** Fields of a BackendPolicy. */
  readonly settings?: Mapping;
  /** Settings for the section `proxy` of the Helm chart's values. */
  readonly proxy?: Mapping;
  /** Settings like `proxy` that widen trust, and so must only apply to the fleet of the policy's Gateways. */
  readonly trust?: Mapping;
  /** Settings of the chart's ports. */
  readonly port?: Mapping;
  /** The `validation` of client certificates in a Gateway. */
  readonly clientValidation?: Mapping;
  /** A warning for the user about how the result behaves differently from Envoy. */
  readonly difference?: string | undefined;
}

export interface Scope {
  readonly object: RawObject;
  readonly spec: Field;
  /** All objects of the input. */
  readonly objects: readonly RawObject[];
  /** The conversion has lost a setting of a ClientTrafficPolicy that determines the client's address. */
  readonly losesAddresses: boolean;
}

export interface Section {
  /** The path of the section below `spec`. The empty path stands for the whole object. */
  readonly path: string;
  readonly protects?: true;
  readonly convert: (field: Field, scope: Scope) => Part;
}

export interface Converted {
  readonly object: RawObject;
  readonly spec: Field;
  readonly parts: readonly Part[];
  readonly steps: readonly Step[];
  readonly protects: boolean;
  readonly isClosed: boolean;
}

export const closedStep = refusal('closed', [[]]);

export function convertSections(
  object: RawObject,
  sections: readonly Section[],
  surroundings: Pick<Scope, 'objects' | 'losesAddresses'>,
): Converted {
  const { targetRef: _one, targetRefs: _several, targetSelectors: _selectors, ...fields } = object.spec;
  const spec = new Field(fields);
  spec.accept({});
  const parts: Part[] = [];
  // The paths of the fields that earlier sections have handled. A later section that fails does not change their outcomes.
  const done = new Set<string>();
  let [protects, isClosed] = [false, false];
  for (const section of sections) {
    const field = section.path === '' ? spec : spec.at(section.path);
    if (!field.isSet) continue;
    const part = section.convert(field, { ...surroundings, object, spec });
    const isWhole = field.leaves().every(({ outcome }) => outcome.state !== 'refused');
    const fault =
      section.protects && !isWhole ? 'it belongs to a protection that is incomplete' : faultOf(part, object);
    protects ||= section.protects === true && (section.path !== '' || fault !== null);
    const phase = phases.includes(section.path) ? phases.indexOf(section.path) : undefined;
    if (fault === null) parts.push({ ...part, steps: (part.steps ?? []).map((step) => ({ ...step, phase })) });
    else
      for (const leaf of field.leaves()) if (leaf.outcome.state === 'carried' && !done.has(leaf.path)) leaf.skip(fault);
    for (const leaf of field.leaves()) done.add(leaf.path);
    isClosed ||= section.protects === true && fault !== null;
  }
  const steps = [...(isClosed ? [closedStep] : []), ...inOrder(parts.flatMap((part) => part.steps ?? []))];
  return { object, spec, parts, steps, protects, isClosed };
}

export function inOrder<T extends Step>(steps: readonly T[]): T[] {
  return steps.toSorted((a, b) => (a.phase ?? -1) - (b.phase ?? -1));
}

/** Returns why our schemas reject the converted part, or null if it is valid. Variables that Flux fills in later are accepted. */
function faultOf(part: Part, { namespace, name, location }: RawObject): string | null {
  const { edge, settings, steps = edge === undefined ? [] : [edgeStep(edge)] } = part;
  const targetRefs = [{ kind: 'Gateway', name: 'any' }];
  const objects = [
    ...(steps.length === 0 ? [] : [{ kind: 'Pipeline', spec: pipelineOf(steps) }]),
    ...(settings === undefined ? [] : [{ kind: 'BackendPolicy', spec: plain({ targetRefs, ...settings }) }]),
  ].map((object) => ({ ...noMetadata, namespace, name, location, ...object }));
  const findings = objects.flatMap((object) => parseObject(object, { kinds, portMode: 'files' }).diagnostics);
  const error = withUndecided(findings, objects).find(
    ({ severity, code }) => severity === 'error' || code.startsWith('Unknown'),
  );
  return error === undefined ? null : `the result would be invalid at ${error.path}: ${error.message}`;
}

/** A jump to END would stop the request, so steps are skipped by a jump to a last filter that does nothing. */
export function pipelineOf(steps: readonly Step[]): Mapping {
  const countOf = ({ skips = 0 }: Step): number => (skips === 'all' ? steps.length : skips === 'next' ? 1 : skips);
  const filters = steps.map(({ filter }) => filter);
  if (steps.every(({ skips, passesOver }) => (skips ?? passesOver) === undefined)) return plain({ filters });
  const done = rewriter('done', [{ do: [{ result: '' }] }]).filter;
  const flow = steps.map((step, index) => {
    const after = (count: number): string => (filters[index + 1 + count] ?? done).name;
    if (step.passesOver !== undefined) return { filter: step.filter.name, jumpIf: { '': after(step.passesOver) } };
    return { filter: step.filter.name, jumpIf: step.skips && { result0: after(countOf(step)) } };
  });
  return plain({ flow: [...flow, { filter: done.name }], filters: [...filters, done] });
}

/** Returns a step that sets a request header, or removes it if `value` is empty. Returns no step if `header` is undefined. */
export function setHeader(name: string, header: string | undefined, value: string): Step[] {
  return header === undefined ? [] : [rewriter(name, [{ do: [{ requestHeader: { name: header, value } }] }])];
}

export function rewriter(name: string, steps: readonly Mapping[]): Step {
  return { filter: { name, kind: 'Rewriter', steps } };
}

export function edgeStep(fields: Mapping): Step {
  return { filter: { name: 'edge', kind: 'EnvoyEdge', ...fields } };
}

/** Returns a step that skips later steps if any of the conditions holds. Returns no step without conditions. */
export function skipIf(name: string, skips: 'next' | 'all', conditions: readonly Mapping[]): Step[] {
  const steps = conditions.map((condition) => ({ when: [condition], do: [{ result: 'result0' }] }));
  return steps.length === 0 ? [] : [{ ...rewriter(name, steps), skips }];
}

/** Responds with 503 if all conditions of one alternative hold. */
export function refusal(name: string, alternatives: readonly (readonly Mapping[])[]): Step {
  const respond = { status: 503, reason: 'a policy of Envoy Gateway is not converted completely' };
  return rewriter(
    name,
    alternatives.map((when) => ({ when: when.length === 0 ? undefined : when, do: [{ respond }] })),
  );
}

/** Copies a mapping, and leaves out the fields whose value is undefined. */
export function plain(value: Mapping): Mapping {
  return JSON.parse(JSON.stringify(value)) as Mapping;
}

/** Reads a reference to a Secret, and returns the `valueFrom` for one of its keys. */
export function secretValue(reference: Field, key: string): Mapping {
  reference.at('group').accept('');
  reference.at('kind').accept('Secret');
  const [name, namespace] = [reference.at('name').text(), reference.at('namespace').text()];
  return { valueFrom: { secretKeyRef: { name, namespace, key } } };
}
