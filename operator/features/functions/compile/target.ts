// What a filter that names a function is expanded to: the settings of the function, and a pool for each revision in use. The
// route of the function uses it, and so does any Pipeline of its namespace.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { runnerService, usualMaxWorkers } from '#proxy/common/contract/units/function-unit.ts';
import { expandedFunctionSchema } from '#proxy/filters/schemas.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { digest } from '#operator/compile/engine/emit.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import type { FunctionTarget } from '#operator/compile/hooks.ts';
import { find, objects, type Parsed, type Place } from '#operator/compile/engine/inputs.ts';
import { knativeRevisions } from './knative-revisions.ts';
import { functionOptions } from './options.ts';
import { type RevisionClaim, revisionsOf, sharesOf } from './revisions.ts';
import { canRun } from './runner-units.ts';

/** Null if the function cannot be called. Key: its object key. */
export const functionTargetCell: CellKind<FunctionTarget | null> = {
  name: 'function-target',
  level: levels.objects,
  same: sameValue,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'FunctionSpec'> | null;
    if (parsed === null || parsed.object === null || parsed.object.spec.refused) return null;
    const { object, source } = parsed;
    const { runtime, state, timeout, coldStart, retry, async } = object.spec;
    if (runtime === 'inline' && !canRun(read, object)) return null;
    const revisions = revisionsOf(read, object);
    const spec = expandedFunctionSchema.spec.parse({
      function: object.name,
      runner: runtime === 'inline',
      stopped: state === 'stopped',
      revisions:
        runtime === 'knative' ? knativeRevisions(read, object, unlimited) : ownRevisions(read, object, revisions),
      timeout,
      coldStart,
      retry,
      async,
    });
    return { spec, source: { origin: source.origin, inputs: digest([source.inputs, revisions]) } };
  },
};

/** Responses are streamed, whatever their size. */
const unlimited = { serverMaxBodySize: -1 };

function ownRevisions(
  read: Reader,
  { namespace, spec }: TypedObject<'FunctionSpec'>,
  revisions: readonly RevisionClaim[],
) {
  const isInline = spec.runtime === 'inline';
  return sharesOf(spec.traffic, revisions).map((share) => {
    const service = isInline
      ? runnerService(read.get(functionOptions, '').release)
      : { name: share.name, port: 'http' };
    // The Service may be created after its revision. Until then the pool is empty, and requests wait.
    const exists = (find(read, 'Service', namespace, service.name)?.object ?? null) !== null;
    // A runner limits each worker itself. Requests beyond their combined capacity wait in the proxies, where
    // `coldStart` applies.
    const concurrency = spec.concurrency * (isInline ? spec.scale.max || usualMaxWorkers : 1);
    return { ...share, concurrency, pool: exists ? { ...unlimited, service } : unlimited };
  });
}

/** The function that a filter names. */
export function functionTarget(
  read: Reader,
  name: string,
  { object, path }: Place,
): FunctionTarget | { readonly missing: Diagnostic } {
  const key = `FunctionSpec/${object.namespace}/${name}`;
  const target = read.get(functionTargetCell, key);
  if (target !== null) return target;
  const why =
    read.get(objects, key) === null
      ? 'does not exist; create it or correct the name'
      : 'cannot run on this gateway; its conditions say why';
  return { missing: diagnostic('FunctionNotFound', object, path, `FunctionSpec ${object.namespace}/${name} ${why}`) };
}
