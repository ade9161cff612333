// Finds the groups of a route's path that a pipeline uses: as `.params.NAME` in a template, or as `$1` or `${NAME}` in the
// `path` of a branch.

import { allNodes } from '#proxy/common/contract/units/flow.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { filterSchemas, requiredParams } from '#proxy/filters/schemas.ts';
import { stepTemplates } from './steps.ts';

export interface GroupUse {
  /** A name or a number. */
  readonly group: string;
  /** As the pipeline writes it. */
  readonly written: string;
}

export function groupsUsedBy({ flow, filters }: PipelineContent): GroupUse[] {
  const nodes = allNodes(flow);
  const params = [
    ...nodes.flatMap((node) => [...stepTemplates(node).values()].flatMap(requiredParams)),
    ...filters.flatMap(({ kind, spec }) => filterSchemas.get(kind)?.paramsRead?.(spec) ?? []),
  ];
  const inPaths = nodes.flatMap(({ path = '' }) => [...path.matchAll(/\$(?:(\d)|\{(\w+)\})/g)]);
  return [
    ...Array.from(new Set(params), (group) => ({ group, written: `.params.${group}` })),
    ...inPaths.map(([written, number, name = '']) => ({ group: number ?? name, written })),
  ];
}
