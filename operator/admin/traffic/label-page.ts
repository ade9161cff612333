// Gives pipelines and pools the console's names in the text that `easegress top` and `easegress status` print.

import type { StatesPage } from '#proxy/common/contract/reports/live-state.ts';
import { indexPools, pipelineLabel, poolLabel, withLabels } from './labels.ts';
import { pipelinesOfRoute, unitOf, type Units } from './names.ts';
import type { Problem, TopPage, TopRow } from './page.ts';

function indexOf(units: Units): ReturnType<typeof indexPools> {
  return indexPools(Array.from(units.values(), ({ unit }) => unit));
}

export function withPoolLabels(page: StatesPage, units: Units, index = indexOf(units)): StatesPage {
  const states = page.states.map((state) => {
    const pool = index.unit(state.unit, 'upstream');
    return pool === undefined || state.pool === '' ? state : { ...state, pool: poolLabel(index, pool) };
  });
  return { ...page, states };
}

export function withConsoleLabels(page: TopPage, units: Units): TopPage {
  const index = indexOf(units);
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
  return {
    ...page,
    problems: page.problems.map(labelled),
    live: withPoolLabels(page.live, units, index),
    rows: page.rows.map((row) => ({ ...row, name: nameOf(row) })),
  };
}

/** Splits an ID of the form `UNIT#PART` at the last `#`, because the unit name of a pool can contain `#` too. */
function splitId(id: string): { readonly unit: string; readonly part: string } {
  const at = id.lastIndexOf('#');
  return at < 0 ? { unit: id, part: '' } : { unit: id.slice(0, at), part: id.slice(at + 1) };
}
