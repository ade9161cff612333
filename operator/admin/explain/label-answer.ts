// Gives pipelines and pools the console's names in the text that `easegress explain` prints.

import type { StatesPage } from '#proxy/common/contract/reports/live-state.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { indexPools, pipelineLabel, poolLabel } from '#operator/admin/traffic/labels.ts';
import type { ListenerAnswer } from './request.ts';

type Labelled = ListenerAnswer & { readonly live?: StatesPage };

/**
 * Replaces the titles of pools and the generated name of a `backendPool` with labels. Other unit names are kept, because
 * findings and metrics refer to them.
 */
export function withConsoleLabels<Answer extends Labelled>(
  answer: Answer,
  units: ReadonlyMap<string, AnyUnit>,
): Answer {
  const { pipeline, live } = answer;
  const unit = units.get(pipeline?.name ?? '');
  if (pipeline === null || unit?.kind !== 'pipeline') return answer;
  const index = indexPools(units.values());
  const labelOf = (name: string, title: string): string => {
    const pool = index.unit(name, 'upstream');
    return pool === undefined ? title : poolLabel(index, pool);
  };
  const generated = unit.origins[0]?.kind === 'HTTPServer' ? pipelineLabel(unit) : null;
  const upstreams = pipeline.upstreams.map((pool) => ({
    ...pool,
    name: generated ?? pool.name,
    title: labelOf(pool.name, pool.title),
  }));
  const states = live?.states.map((state) => ({ ...state, pool: labelOf(state.unit, state.pool) }));
  return {
    ...answer,
    answer: answer.answer.replace(pipeline.name, () => generated ?? pipeline.name),
    pipeline: { ...pipeline, name: generated ?? pipeline.name, upstreams },
    ...(live && { live: { ...live, states } }),
  };
}
