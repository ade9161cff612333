// The functions that a pipeline calls, for `explain`. Unlike other pools, a function's empty pool makes requests wait.

import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { expandedFunctionSchema } from '#proxy/filters/schemas.ts';

export interface FunctionCall {
  /** `namespace/name`. */
  readonly function: string;
  readonly stopped: boolean;
  /** Empty for a folder, whose revisions only a running operator knows. */
  readonly revisions: readonly {
    readonly name: string;
    readonly percent: number;
    readonly tags: readonly string[];
    readonly lost?: true;
  }[];
  /** Names of the upstream units. */
  readonly upstreams: readonly string[];
}

export function callsOf(pipeline: AnyUnit | undefined): FunctionCall[] {
  if (pipeline?.kind !== 'pipeline') return [];
  const { namespace = '' } = pipeline.origins[0] ?? {};
  return pipeline.content.filters.flatMap(({ kind, spec, upstreams }) => {
    if (kind !== expandedFunctionSchema.kind) return [];
    const call = expandedFunctionSchema.spec.parse(spec);
    // Only a running operator knows the revisions. In a folder, all revisions in `traffic` are marked as lost, so none is listed.
    const known = call.revisions.every(({ lost }) => lost === true) ? [] : call.revisions;
    const revisions = known.map(({ name, percent, tags, lost }) => ({
      name,
      percent,
      tags,
      ...(lost === true && { lost }),
    }));
    return {
      function: `${namespace}/${call.function}`,
      stopped: call.stopped,
      revisions,
      upstreams: Object.values(upstreams),
    };
  });
}

export function callText({ function: name, stopped, revisions }: FunctionCall): string {
  if (stopped) return `${name} is stopped, so it answers 503`;
  const shares = revisions.map(({ name: revision, percent, tags, lost }) =>
    [revision, `${percent}%`, ...tags.map((tag) => `tag ${tag}`), ...(lost === true ? ['(lost: 503)'] : [])].join(' '),
  );
  return shares.length === 0 ? name : `${name}: ${shares.join(', ')}`;
}
