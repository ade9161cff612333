// Replaces the names of units and of generated filters in the text that `easegress explain` prints.

import type { StatesPage } from '#proxy/common/contract/reports/live-state.ts';
import { withFilterLabels } from '#operator/admin/traffic/filter-labels.ts';
import { withStateLabels } from '#operator/admin/traffic/label-page.ts';
import { indexPools, poolLabel } from '#operator/admin/traffic/labels.ts';
import type { Units } from '#operator/admin/traffic/names.ts';
import { serverLabel, unitLabel } from '#operator/admin/traffic/unit-labels.ts';
import type { ExplainedPipeline } from '#proxy/common/contract/reports/explanation.ts';
import type { ListenerAnswer } from './request.ts';

type Labelled = ListenerAnswer & { readonly live?: StatesPage };

/** The result still has the names of units inside its sentences. The caller replaces those with withUnitLabels(). */
export function withConsoleLabels<Answer extends Labelled>(answer: Answer, units: Units): Answer {
  const { pipeline, live, rivals } = answer;
  const index = indexPools(units);
  // Only the paths of an HTTPServer have the positions that they have in the object.
  const isNumbered = (rule: string | null): boolean => units.get(rule ?? '')?.unit.origins[0]?.kind === 'HTTPServer';
  const considered = answer.considered.map((line) =>
    line
      .replace(/(?<=, with )\S+$/, (other) => serverLabel(units, other))
      .replace(/^(\S+) path (\d+)/, (_, rule: string, path: string) =>
        isNumbered(rule) ? `${rule}, path ${path}` : rule,
      ),
  );
  const others = rivals.map((rival) => `${rival} also claims the host, but ${answer.owner} takes precedence`);
  const named = { ...answer, considered, others, path: isNumbered(answer.rule) ? answer.path : null };
  if (pipeline === null) return named;
  const upstreams = pipeline.upstreams.map((pool) => {
    const unit = index.unit(pool.name, 'upstream');
    return { ...pool, title: unit === undefined ? pool.title : poolLabel(index, unit) };
  });
  const run = [...(pipeline.through ?? []), pipeline.name].flatMap((name) => units.get(name) ?? []);
  return {
    ...named,
    pipeline: { ...pipeline, flow: labelledFlow(pipeline, units), upstreams },
    sent: answer.sent?.map((one) => ({ ...one, reason: one.reason && withFilterLabels(run, one.reason) })),
    ...(live && { live: withStateLabels(live, units, index) }),
  };
}

/** Returns one label for each entry of `flow`, in the same order. */
export function labelledFlow({ name, flow, through = [], after = [] }: ExplainedPipeline, units: Units): string[] {
  const own = flow.length - after.length;
  return flow.map((entry, index) => {
    const attached = through[index] ?? after[index - own];
    const text = withFilterLabels([units.get(attached ?? name) ?? []].flat(), entry);
    if (attached === undefined) return text;
    const filters = text.slice(text.indexOf(' [') + 2, -1);
    // Attached objects split a route's generated filters into several pipelines, which users have not named.
    return units.get(attached)?.filterOrigins === undefined ? `${unitLabel(units, attached)} [${filters}]` : filters;
  });
}
