// The units that runners get for an inline function: one for each revision that may be called, with its code and environment.

import { diagnostic, type Diagnostic, type Facts } from '#proxy/common/contract/diagnostics.ts';
import { type FunctionContent, functionUnitName } from '#proxy/common/contract/units/function-unit.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { prefixed } from '#operator/resources/validation/finding.ts';
import { codeFault } from '../resources/code.ts';
import { templateOf } from '../resources/read-function.ts';
import { revisionName, revisionNumber } from '../resources/revision.ts';
import { fileSource, type ReadSource, storedSource } from '../resources/source.ts';
import { namedFileKey } from '#operator/resources/named-file.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { FunctionTemplate } from '../resources/template.ts';
import { parseQuantity } from '#operator/resources/builtin/quantity.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { digest, emit, type Output, type Source } from '#operator/compile/engine/emit.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find, namedFiles } from '#operator/compile/engine/inputs.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { isStrict } from '#operator/compile/tenancy/hosts.ts';
import { isTooLarge, sizeFinding } from '#operator/compile/engine/unit-size.ts';
import { entryOf, environmentOf } from './environment.ts';
import { revisionsOf, type Share, sharesOf } from './revisions.ts';

type InlineFunction = TypedObject<'FunctionSpec'>;

/** A revision whose environment is incomplete has no unit, because it could rely on a missing value to check its callers. */
export function runnerUnits(read: Reader, object: InlineFunction, { origin, inputs }: Source): Output {
  const { namespace, spec } = object;
  const { missing, skipped } = environmentOf(read, object, spec);
  const diagnostics = [
    ...sourceFindings(read, object),
    ...missing.map((one) => diagnostic('ValueNotFound', origin, one.path, one)),
    ...skipped.map((one) => diagnostic('SuspiciousValue', origin, one.path, prefixed('a variable is not set: ', one))),
  ];
  if (spec.state === 'stopped') return { units: [], diagnostics };
  const revisions = revisionsOf(read, object);
  const called = new Set(servedRevisions(read, object));
  // The newest revision has to load before it gets requests. Proxies that have not switched yet still call the previous
  // ready revision.
  const spare = [...revisions.filter(({ ready }) => ready).slice(-2), ...revisions.slice(-1)];
  const units: CompiledUnit[] = [];
  for (const revision of new Set([...called, ...spare.map(({ name }) => name)])) {
    const template = templateNamed(read, namespace, revision);
    if (template === undefined) continue;
    const {
      env,
      secretEnv,
      inputs: values,
      missing: [lacking],
    } = environmentOf(read, object, template);
    if (lacking !== undefined) {
      const isNews = called.has(revision) && !diagnostics.some(({ message }) => message === lacking.message);
      if (isNews)
        diagnostics.push(
          diagnostic('ValueNotFound', origin, 'spec.env', prefixed(`revision ${revision} cannot run: `, lacking)),
        );
      continue;
    }
    const content = {
      ...settingsOf(object, template, called.has(revision)),
      revision,
      env,
      ...(secretEnv.length > 0 ? { secretEnv } : {}),
      confined: isStrict(read),
    };
    const source = { origin, inputs: digest([inputs, template, values, called.has(revision)]) };
    const made = emit('function', functionUnitName(namespace, revision), content, [source]);
    const wording = { what: 'the code with its environment', remedy: 'use fewer or shorter variables' };
    // A bundle has a limit of its own, and is sent in pieces.
    const counted = { ...made, bytes: made.bytes - (template.source?.gzip?.length ?? 0) };
    if (isTooLarge(counted)) diagnostics.push(sizeFinding(counted, { object: origin, path: 'spec.env' }, wording));
    else units.push(made);
  }
  return { units, diagnostics };
}

/** False if no revision that would be called can run until something is corrected. Requests must not wait for that. */
export function canRun(read: Reader, object: InlineFunction): boolean {
  const { namespace, spec } = object;
  const served = servedRevisions(read, object);
  const isComplete = (template: FunctionTemplate | undefined): boolean =>
    template !== undefined && environmentOf(read, object, template).missing.length === 0;
  if (served.length > 0) return served.some((name) => isComplete(templateNamed(read, namespace, name)));
  const code = spec.source?.inline;
  return (
    (code === undefined || codeFault(code) === '') && sourceFindings(read, object).length === 0 && isComplete(spec)
  );
}

/**
 * Returns how `traffic` divides a function's requests among its revisions. This applies to all runtimes except Knative.
 */
export function currentShares(read: Reader, object: InlineFunction): Share[] {
  const revisions = revisionsOf(read, object);
  return sharesOf(object.spec.traffic, revisions, upcomingRevision(read, object, revisions.at(-1)?.name));
}

function servedRevisions(read: Reader, object: InlineFunction): string[] {
  return currentShares(read, object).flatMap(({ name, lost }) => (lost === true ? [] : name));
}

/**
 * Returns the name of the revision that a changed spec is about to get, if `traffic` already names it. One edit may
 * both change the code and give the new revision a share.
 */
function upcomingRevision(read: Reader, object: InlineFunction, newest: string | undefined): string | undefined {
  if (newest === undefined) return undefined;
  const next = revisionName(object.name, revisionNumber(object.name, newest) + 1);
  if (!object.spec.traffic.some(({ revision }) => revision === next)) return undefined;
  const wanted = templateOf(object.spec, referencedSource(read, object).source);
  return sameValue(wanted, templateNamed(read, object.namespace, newest)) ? undefined : next;
}

function templateNamed(read: Reader, namespace: string, revision: string): FunctionTemplate | undefined {
  return find(read, 'ControllerRevision', namespace, revision)?.object?.spec.data;
}

function settingsOf(
  { namespace, name, spec }: InlineFunction,
  { source, invoke, resources }: FunctionTemplate,
  isCalled: boolean,
): Omit<FunctionContent, 'revision' | 'env' | 'confined'> {
  const { min, max, metric, target, utilization, idleTimeout } = spec.scale;
  return {
    namespace,
    name,
    code: source?.gzip ?? source?.inline ?? '',
    ...(source?.gzip === undefined ? {} : { bundled: true }),
    invoke,
    triggers: spec.triggers.flatMap(({ cloudEvents }) =>
      cloudEvents === undefined ? [] : [{ path: cloudEvents.path ?? '', filters: cloudEvents.filters }],
    ),
    timeout: durationMs(spec.timeout),
    ...(spec.streamIdleTimeout === undefined ? {} : { streamIdleTimeout: durationMs(spec.streamIdleTimeout) }),
    memory: Math.min(Math.ceil(parseQuantity(resources.limits?.['memory'] ?? 0) ?? 0), Number.MAX_SAFE_INTEGER),
    concurrency: spec.concurrency,
    ...(spec.destinations.length > 0 ? { destinations: spec.destinations } : {}),
    scale: {
      min: isCalled ? min : 0,
      max,
      metric: metric === 'rps' ? 'rps' : 'concurrency',
      target: (target * utilization) / 100,
      idleTimeout: durationMs(idleTimeout),
    },
  };
}

/** Code in the object itself is checked when the object is read. */
function sourceFindings(read: Reader, object: InlineFunction): Diagnostic[] {
  const { kind, namespace, name, spec } = object;
  const { source, isMissing, facts } = referencedSource(read, object);
  if (typeof source !== 'string') return [];
  const path = spec.source?.file === undefined ? 'spec.source.configMapRef' : 'spec.source.file';
  const code = isMissing === true ? 'ValueNotFound' : 'InvalidSource';
  return [diagnostic(code, { kind, namespace, name }, path, { message: source, facts })];
}

/**
 * Reads the code from the file or ConfigMap that the function names, if any. A string in `source` is an error message.
 */
function referencedSource(
  read: Reader,
  { kind, namespace, name, spec }: InlineFunction,
): { readonly source?: ReadSource; readonly isMissing?: true; readonly facts?: Facts | undefined } {
  const { file, configMapRef: reference } = spec.source ?? {};
  if (file !== undefined) {
    // Do not look the file up in a cluster: the webhook would take it for an object that may appear later, and admit
    // the function.
    const isFolder = read.get(fleetInput, '') === null;
    const key = keyOf(namedFileKey(keyOf({ kind, namespace, name }), file));
    return { source: fileSource(file, isFolder ? read.get(namedFiles, key) : null) };
  }
  if (reference === undefined) return {};
  const found = entryOf(read, 'ConfigMap', { ...reference, namespace });
  if ('fault' in found) return { source: found.fault.message, isMissing: true, facts: found.fault.facts };
  const source = storedSource(found.base64);
  const title = `key ${JSON.stringify(reference.key)} of ConfigMap ${namespace}/${reference.name}`;
  const facts = { related: `ConfigMap/${namespace}/${reference.name}` };
  return { source: typeof source === 'string' ? `${title}: ${source}` : source, facts };
}
