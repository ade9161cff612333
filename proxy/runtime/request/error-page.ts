// Finds the filter that renders the page for an error response. Filters nearer to the backend are asked first. A request
// without a route, or whose route is closed, gets the pages that GlobalFilters offer for its host.

import type { FailedRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { Exchange, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { OwnerPolicy } from '#proxy/router/owner.ts';
import type { CompiledPath } from '#proxy/router/rule.ts';
import type { ListenerRuntime } from './listener-runtime.ts';

/** The part of a RequestRun that the search needs. The fields are explained there. */
export interface RoutedRequest {
  readonly listener: ListenerRuntime;
  readonly exchange: Exchange;
  readonly head: RequestHead;
  readonly method: string;
  readonly target: string;
  readonly authority: string;
  readonly requestId: string;
  readonly ownerPolicy: OwnerPolicy | null;
  readonly path: CompiledPath<PipelineInstance> | null;
}

/** Returns false if no filter has a page. Otherwise `done` is called once, possibly before this returns. */
export function renderErrorPage(run: RoutedRequest, response: PipelineResponse, done: () => void): boolean {
  let request: FailedRequest | undefined;
  for (const pipeline of pipelinesOf(run)) {
    for (const { instance } of pipeline?.filters ?? []) {
      if (instance.renderError === undefined) continue;
      const { method, authority, requestId, target, exchange } = run;
      request ??= { method, authority, requestId, path: rawPathOf(target), headers: exchange.head.headers };
      if (instance.renderError(request, response, done)) return true;
    }
  }
  return false;
}

function pipelinesOf({ listener, authority, head, ownerPolicy: owner, path }: RoutedRequest) {
  const isRouted = path !== null && path.slot !== null;
  // The pages of GlobalFilters do not apply to the hosts of an HTTPServer, which does not share its hosts with other
  // routes.
  const isShared = owner === null || owner.semantics === 'longest';
  // Until the filters of a Gateway's listener have passed, their owner is the request's owner.
  const filtering = head.listenerFilters === undefined ? owner : listener.hosts.named(head.listenerFilters)?.content;
  const ofListener = filtering?.listenerFilters?.pipelines?.toReversed() ?? [];
  const named = [
    owner?.after,
    owner?.before,
    ...ofListener,
    ...(isShared && !isRouted ? listener.hosts.errorPagesOf(authority) : []),
  ];
  return [
    path?.slot,
    ...(path?.through?.toReversed() ?? []),
    ...(path?.after?.map(({ slot }) => slot) ?? []),
    ...named.map((name) => (name ? listener.slot(name) : null)),
  ].map((slot) => slot?.current);
}
