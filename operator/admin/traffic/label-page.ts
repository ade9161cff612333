// Gives pipelines and pools the console's names in the text that `easegress top` and `easegress status` print.

import { titleOf } from '#operator/resources/object.ts';
import { maxStateText, type StatesPage } from '#proxy/common/contract/reports/live-state.ts';
import { filterLabel, withCauseLabels, withFilterLabels } from './filter-labels.ts';
import { indexPools, pipelineLabel, poolLabel, withLabels } from './labels.ts';
import { pipelinesOfRoute, unitOf, type Units } from './names.ts';
import { labelByName } from './unit-labels.ts';
import type { Problem, TopPage, TopRow } from './page.ts';

export function withStateLabels(page: StatesPage, units: Units, index = indexPools(units)): StatesPage {
  const states = page.states.map((state) => {
    const pool = index.unit(state.unit, 'upstream');
    const made = units.get(state.unit);
    if (pool === undefined) return { ...state, subject: withFilterLabels(made ? [made] : [], state.subject) };
    const setting = made?.settings?.fields.find(({ path }) => path[0] === settingOfState[state.kind]);
    const origin = setting && `see \`${setting.path[0]}\` of ${titleOf(setting.from)}`;
    const reason = [state.reason, origin].filter(Boolean).join('; ');
    // The commands that read this page refuse a reason that is longer than `maxStateText`.
    return { ...state, pool: state.pool && poolLabel(index, pool), ...(reason.length <= maxStateText && { reason }) };
  });
  return { ...page, states };
}

/** The setting of a BackendPolicy that causes a live state, by the kind of the state. */
const settingOfState: Readonly<Partial<Record<string, string>>> = {
  breaker: 'circuitBreaker',
  concurrency: 'maxConcurrentRequests',
  retry: 'retry',
  standby: 'standby',
};

export function withConsoleLabels(page: TopPage, units: Units): TopPage {
  const index = indexPools(units);
  const labelOf = (name: string): string | undefined => {
    const unit = units.get(name)?.unit;
    if (unit?.kind === 'pipeline') return pipelineLabel(unit);
    return unit?.kind === 'upstream' ? poolLabel(index, unit) : undefined;
  };
  const nameOf = ({ id, name }: TopRow): string => {
    const { unit, part } = splitId(id);
    if (!units.has(unit) && name === id) return labelByName(unit);
    const isServer = unitOf(units, unit, 'upstream') !== null;
    return labelOf(id) ?? (isServer ? `${part} in ${labelOf(unit)}` : (filterLabel(units.get(unit), part) ?? name));
  };
  const labelled = (problem: Problem): Problem => {
    const { id, kind, cause, lastFailure } = problem;
    const pipelines = pipelinesOfRoute(units, splitId(id));
    const compiled = pipelines.flatMap(({ name }) => units.get(name) ?? []);
    return {
      ...problem,
      cause: cause && { ...cause, text: withLabels(index, pipelines, withCauseLabels(compiled, kind, cause.text)) },
      lastFailure: withLabels(index, pipelines, lastFailure),
    };
  };
  return {
    ...page,
    problems: page.problems.map(labelled),
    live: withStateLabels(page.live, units, index),
    rows: page.rows.map((row) => ({ ...row, name: nameOf(row) })),
  };
}

/** Splits an ID of the form `UNIT#PART` at the last `#`, because the unit name of a pool can contain `#` too. */
function splitId(id: string): { readonly unit: string; readonly part: string } {
  const at = id.lastIndexOf('#');
  return at < 0 ? { unit: id, part: '' } : { unit: id.slice(0, at), part: id.slice(at + 1) };
}
