// Finds the filter that renders the page for an error response. Filters nearer to the backend are asked first. A request
// without a route, or whose route is closed, gets the pages that GlobalFilters offer for its host.

import { seesRequest } from '#proxy/common/contract/units/route-plan.ts';
import type { FailedRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { type RoutedConfiguration, routedVersionOf } from '#proxy/pipeline/shared-state.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import type { ListenerRuntime } from './listener-runtime.ts';
import type { RequestRoute } from './request-route.ts';
import { builtPipelines, currentPlan, type RequestStages } from './request-stages.ts';

/** The route and the pipelines of a request, as far as the search needs them. */
export interface RoutedRequest extends RoutedConfiguration {
  readonly listener: ListenerRuntime;
  readonly exchange: Exchange;
  readonly method: string;
  readonly target: string;
  readonly authority: string;
  readonly requestId: string;
  readonly route: RequestRoute;
  readonly stages: RequestStages;
}

/** Returns false if no filter has a page. Otherwise `done` is called once, possibly before this returns. */
export function renderErrorPage(run: RoutedRequest, response: PipelineResponse, done: () => void): boolean {
  let request: FailedRequest | undefined;
  for (const pipeline of pipelinesOf(run)) {
    for (const { instance } of pipeline.filters) {
      if (instance.renderError === undefined) continue;
      const { method, authority, requestId, target, exchange } = run;
      request ??= {
        method,
        authority,
        requestId,
        path: rawPathOf(target),
        headers: exchange.head.headers,
        upstreamOf: (pool) => routedVersionOf(pool, run),
      };
      if (instance.renderError(request, response, done)) return true;
    }
  }
  return false;
}

/** The pipelines that the request holds, or the current ones if it was refused before it acquired any. */
function pipelinesOf({ listener, authority, stages, route }: RoutedRequest): PipelineInstance[] {
  const { ownerPolicy: owner, path } = route;
  // Until the filters of a Gateway's listener have begun, their owner is the request's owner.
  const listenerPipelines = stages.listenerFilters === null ? owner?.listenerFilters?.pipelines : null;
  const unheld = stages.plan === null ? currentPlan(listener, { listenerPipelines, owner, path }).stages : [];
  const all = [...stages.all, ...unheld];
  const outwards = all.filter(seesRequest).toReversed();
  const ofRoute = builtPipelines([
    ...outwards.filter(({ scope }) => scope === 'path'),
    ...all.filter((stage) => !seesRequest(stage)),
    ...outwards.filter(({ scope }) => scope !== 'path'),
  ]);
  const isRouted = path !== null && path.slot !== null;
  // The pages of GlobalFilters do not apply to the hosts of an HTTPServer, which does not share its hosts with other
  // routes.
  const isShared = owner === null || owner.semantics === 'longest';
  if (isRouted || !isShared) return ofRoute;
  return ofRoute.concat(listener.hosts.errorPagesOf(authority).flatMap((name) => listener.slot(name)?.current ?? []));
}
