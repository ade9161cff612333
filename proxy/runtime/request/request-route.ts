// What the router has found for a request, and what is needed to route that request again. A request may be routed
// several times: after the filters of a listener, after Envoy's rules (envoy-edge.ts), and after a rewrite (rerouting.ts).

import type { Edge } from '#proxy/pipeline/edge.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { anyPath, type SharedState } from '#proxy/pipeline/shared-state.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { OwnerPolicy } from '#proxy/router/owner.ts';
import type { RouteMatch } from '#proxy/router/route-match.ts';
import type { CompiledPath } from '#proxy/router/rule.ts';
import { Rerouting } from './rerouting.ts';

export class RequestRoute {
  /** The head by which the request is routed: that of the exchange, or its copy after the listener's filters. */
  head: RequestHead;
  /** The names of the matched owner unit and rule unit. Both are empty until the request has been routed. */
  owner = '';
  rule = '';
  ruleIdentity = '';
  ownerPolicy: OwnerPolicy | null = null;
  path: CompiledPath<PipelineInstance> | null = null;
  /** If no rule matches a gRPC call, the call gets NOT_FOUND instead of UNIMPLEMENTED. */
  grpcNotFound = false;
  /** The rules of Envoy that were applied to the request most recently. */
  edge: Edge | null = null;
  rerouting: Rerouting | null = null;
  private reroutes = 0;
  /** share() copies these four fields to the SharedState, where filters read them. */
  private captures: RouteMatch['captures'] = null;
  private routedPath = '';
  private settledTarget: string | null = null;
  private isPreflightOnly = false;

  constructor(head: RequestHead) {
    this.head = head;
  }

  /** Copies the router's result, because the listener reuses `match` for its next request. */
  note(match: RouteMatch<PipelineInstance>, isPreflightOnly: boolean): void {
    const { owner, rule } = match;
    this.owner = owner?.name ?? '';
    this.rule = rule?.name ?? '';
    this.ruleIdentity = rule?.identity ?? '';
    this.ownerPolicy = owner?.content ?? null;
    this.path = match.path;
    this.captures = match.captures;
    this.routedPath = match.text;
    this.settledTarget = match.target ?? this.settledTarget;
    this.isPreflightOnly = isPreflightOnly;
  }

  noteRefusal({ grpcNotFound }: Pick<RequestRoute, 'grpcNotFound'>): void {
    this.grpcNotFound = grpcNotFound;
  }

  /** Copies the facts about the route into the state that filters can read. */
  share(shared: SharedState): void {
    shared.settledTarget = this.settledTarget;
    shared.matchesAsSent = this.ownerPolicy?.matchesAsSent === true;
    shared.ruleUnit = this.rule;
    shared.routePath = this.path ?? anyPath;
    shared.routeCaptures = this.captures;
    shared.routedPath = this.routedPath;
    shared.isPreflightOnly = this.isPreflightOnly;
  }

  enterEdge(edge: Edge | null): void {
    this.edge = edge;
  }

  /** Replaces the target by its normal form, which then decides the route and goes to the server. */
  settleTarget(target: string): void {
    this.head.target = this.settledTarget = target;
  }

  /** From now on, the request is routed as the filters of the listener unit `name` have left it. */
  passListenerFilters(name: string, { method, target, headers }: PipelineRequest): void {
    this.head = { ...this.head, method, target, headers, listenerFilters: name };
  }

  /** Only the first call for a request creates a Rerouting, because only that call has the headers as the client sent them. */
  allowRerouting(clientHeaders: HeaderList, routeAgain: () => void): Rerouting {
    return (this.rerouting ??= new Rerouting(clientHeaders, routeAgain));
  }

  /** Returns how often the request has been routed again, including this time. */
  countReroute(): number {
    return ++this.reroutes;
  }

  /** Called before the request is routed again. The next route applies its own rules of Envoy, and normalises the target anew. */
  leave(): void {
    this.edge = this.settledTarget = null;
  }
}
