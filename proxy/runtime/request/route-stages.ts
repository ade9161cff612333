// Lists the pipelines between a request and its backend. Only logins ask for them, and only on public paths.

import { modeOf, type RouteStage } from '#proxy/common/contract/logins/later-rules.ts';
import { seesRequest } from '#proxy/common/contract/units/route-plan.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { RouteMatch } from '#proxy/router/route-match.ts';
import type { ListenerRuntime } from './listener-runtime.ts';
import type { RequestRoute } from './request-route.ts';
import { currentPlan, type ListenerFilters, type RequestStages, type Stages } from './request-stages.ts';

/** The part of a RequestRun that is read here. */
interface Run {
  readonly listener: ListenerRuntime;
  readonly route: RequestRoute;
  readonly stages: RequestStages;
  readonly filteredRequest: Pick<RequestHead, 'method' | 'target' | 'headers'> | null;
  readonly realIp: string;
}

export function routeStagesOf(run: Run): RouteStage[] {
  const { listenerFilters, plan, all } = run.stages;
  const expected = listenerFilters !== null && plan === null ? expectedStages(run, listenerFilters) : [];
  return [...all, ...expected].filter(seesRequest).flatMap((stage) => {
    const { name, pipeline } = stage;
    return pipeline === null ? [] : { name, outlook: pipeline.outlook, mode: modeOf(stage) };
  });
}

/** While the filters of a listener run, the request has no route yet. These are the stages of the route that it would take now. */
function expectedStages(
  { listener, route: { head }, filteredRequest, realIp }: Run,
  { name }: ListenerFilters,
): Stages {
  const { method, target, headers } = filteredRequest ?? head;
  const match = new RouteMatch<PipelineInstance>();
  const owner = listener.hosts.choose(head.destination ?? head.authority);
  listener.hosts.route(owner, { ...head, method, target, headers, listenerFilters: name }, realIp, match);
  return currentPlan(listener, { owner: match.owner?.content, path: match.path }).stages;
}
