// Gives pipelines and pools the console's names in the text that `easegress top` prints.

import { indexPools, pipelineLabel, poolLabel, withLabels } from './labels.ts';
import { pipelinesOfRoute, unitOf, type Units } from './names.ts';
import type { Problem, TopPage, TopRow } from './page.ts';

export function withConsoleLabels(page: TopPage, units: Units): TopPage {
  const index = indexPools(Array.from(units.values(), ({ unit }) => unit));
  const labelOf = (name: string): string | undefined => {
    const unit = units.get(name)?.unit;
    if (unit?.kind === 'pipeline') return pipelineLabel(unit);
    return unit?.kind === 'upstream' ? poolLabel(index, unit) : undefined;
  };
  const nameOf = ({ id, name }: TopRow): string => {
    const { unit, part } = splitId(id);
    const isServer = unitOf(units, unit, 'upstream') !== null;
    return labelOf(id) ?? (isServer ? `${part} in ${labelOf(unit)}` : name);
  };
  const labelled = (problem: Problem): Problem => {
    const { id, cause, lastFailure } = problem;
    const pipelines = pipelinesOfRoute(units, splitId(id));
    return {
      ...problem,
      cause: cause && { ...cause, text: withLabels(index, pipelines, cause.text) },
      lastFailure: withLabels(index, pipelines, lastFailure),
    };
  };
  const states = page.live.states.map((state) => ({
    ...state,
    pool: state.pool && (labelOf(state.unit) ?? state.pool),
  }));
  return {
    ...page,
    problems: page.problems.map(labelled),
    live: { ...page.live, states },
    rows: page.rows.map((row) => ({ ...row, name: nameOf(row) })),
  };
}

/** The name of a pool can contain `#`, but a part cannot. */
function splitId(id: string): { readonly unit: string; readonly part: string } {
  const at = id.lastIndexOf('#');
  return at < 0 ? { unit: id, part: '' } : { unit: id.slice(0, at), part: id.slice(at + 1) };
}
