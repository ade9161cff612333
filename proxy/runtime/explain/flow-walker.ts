// Takes one request through flows without serving it, for `explain`. It notes the response that the request has so far,
// and the calls to servers. A filter that cannot be predicted is assumed to let the request pass, and is listed in `unless`.

import type { FilterPlace, PredictedResponse, SentTarget } from '#proxy/common/contract/reports/explanation.ts';
import { type NodeContent, nodeName } from '#proxy/common/contract/units/flow.ts';
import { isSidecarEndpoints } from '#proxy/common/contract/units/names.ts';
import type { Stage } from '#proxy/common/contract/units/route-plan.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { unambiguousPath } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';
import { Knowledge } from '#proxy/filters/rewriter/predict-result.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import { flowOf } from '#proxy/pipeline/assembly/build-flow.ts';
import { compileBranchPath } from '#proxy/pipeline/branch-path.ts';
import { Context, defaultNamespace } from '#proxy/pipeline/context.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { errorCodeOf } from '#proxy/pipeline/instance.ts';
import { anyPath, fixedConfiguration, SharedState } from '#proxy/pipeline/shared-state.ts';
import type { Ending } from '#proxy/pipeline/stage-cursor.ts';
import { type ProxyErrorCode, proxyErrors } from '#proxy/protocols/exchange/error.ts';
import type { Exchange, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { RouteMatch } from '#proxy/router/route-match.ts';
import { forwardedRequest } from '#proxy/runtime/request/request-head.ts';
import { contentOf, type Units } from './dry-run.ts';
import { type FilterOutcome, outcomeOf } from './filter-outcomes.ts';
import { chosenPools, sentTargets, type Target } from './sent-targets.ts';

export interface WalkedRequest {
  readonly units: Units;
  /** As the client sends it. */
  readonly head: RequestHead;
  readonly ip: string;
  readonly match: RouteMatch<PipelineContent>;
  /** A CORS preflight on a route that does not match OPTIONS. Only the filters that answer preflights run. */
  readonly isPreflight?: boolean;
  /** See poolShares(). */
  readonly shares?: ReadonlyMap<string, number>;
  /** The logins for which the request's path is public. */
  readonly passingLogins?: readonly FilterPlace[];
  readonly hasServer?: (pool: string) => boolean;
}

export type Verdict = Omit<PredictedResponse, 'unless' | 'reachesPool'>;
type Filter = PipelineContent['filters'][number];

/** A node of a flow with its filter. END and parallel nodes have no filter. */
interface Node extends NodeContent {
  readonly content: Filter | undefined;
}

/** A jump that a filter may take instead of the predicted one. */
interface Detour {
  readonly from: string;
  /** The index of the node to which it leads. */
  readonly to: number;
  readonly target: Target;
}

export function ownResponse(code: ProxyErrorCode, cause: Verdict['cause']): Verdict {
  return { status: proxyErrors[code].status, cause, by: null };
}

export class FlowWalker {
  readonly request: PipelineRequest;
  readonly ctx: Context;
  readonly knowledge: Knowledge;
  readonly unless: FilterPlace[] = [];
  /** The calls of the main stage, except those of steps. */
  readonly sent: SentTarget[] = [];
  reachesPool = false;
  private readonly route: WalkedRequest;
  /** The namespace whose request is followed. */
  private readonly namespace: string;
  private readonly usedNamespaces = new Set<string>();
  /** Why the path and query cannot be predicted, once that is so. */
  private unknownTarget: Target | null = null;
  private latest: Verdict | null = null;

  constructor(route: WalkedRequest, namespace: string = defaultNamespace) {
    const { head, ip, match } = route;
    const length = Number(head.headers.get('content-length') ?? 0);
    // A partial exchange is enough, because the predicted filters only read these fields, and only the length of the body.
    const exchange = {
      head: { ...head, target: match.target ?? head.target, headers: head.headers.clone() },
      peer: { address: ip, localAddress: '' },
      version: '1.1',
      tunnel: null,
      body: length > 0 ? { length } : null,
    } as Exchange;
    this.route = route;
    this.namespace = namespace;
    this.request = forwardedRequest(
      exchange,
      { realIp: ip, requestId: '', route: { rerouting: null, edge: null } },
      { trustedPeers: new CidrSet([]) },
    );
    this.knowledge = new Knowledge(head.scheme === 'https');
    const shared = new SharedState(fixedConfiguration, exchange, ip, head);
    shared.settledTarget = match.target;
    shared.matchesAsSent = match.owner?.content.matchesAsSent === true;
    shared.ruleUnit = match.rule?.name ?? '';
    shared.routePath = match.path ?? anyPath;
    shared.routedPath = match.text;
    this.ctx = new Context(this.request, shared);
  }

  verdict(): Verdict {
    if (this.latest !== null) return this.latest;
    // No predictable filter has responded. If a filter with unknown effects has run, such as a Custom one, it must respond.
    const by = this.knowledge.knowsUrl ? undefined : this.unless.pop();
    if (by !== undefined) return { status: null, cause: 'filter', by };
    return { ...ownResponse('NoResponse', 'gateway'), reason: 'no filter makes a response' };
  }

  forgetTarget(reason: string): void {
    this.unknownTarget ??= { unknown: reason };
  }

  private get target(): Target {
    return this.unknownTarget ?? this.request.target;
  }

  run(stage: Stage<PipelineContent>): Ending {
    const content = contentOf(this.route.units.get(stage.name), 'pipeline');
    if (content !== null) return this.walk(stage, flowOf(content));
    // A broker serves its WebSocket routes without a pipeline.
    this.latest = { status: null, cause: 'server', by: null };
    return 'stopped';
  }

  private walk(stage: Stage<PipelineContent>, flow: readonly NodeContent[]): Ending {
    const nodes = flow.map((node) => ({
      ...node,
      namespace: node.namespace || defaultNamespace,
      content: stage.pipeline?.filters.find(({ name }) => name === node.filter),
    }));
    let detours: Detour[] = [];
    let ending: Ending | null = null;
    for (let index = 0, node = nodes[0]; node !== undefined; node = nodes[index]) {
      if (node.filter === 'END') {
        ending = 'jumped';
        break;
      }
      detours = this.joinDetours(detours, nodes, index);
      for (const branch of node.parallel?.branches ?? []) this.walkBranch(stage, branch);
      this.setPath(node);
      this.noteCall(stage, node, this.target);
      const place = { pipeline: stage.name, filter: node.filter || nodeName(node) };
      const { result, alternatives } = this.runNode(node, place);
      const next = nextIndex(nodes, index, result);
      for (const { step, result: other, target = this.request.target } of alternatives) {
        const to = nextIndex(nodes, index, other);
        // A filter that only chooses among backends, as for a canary, leaves the response to a server.
        const choosesServer = other !== 'responded' && isForwarder(nodes[next]) && isForwarder(nodes[to]);
        if (!choosesServer) this.unless.push({ ...place, step });
        if (to !== -1) detours.push({ from: place.filter, to, target: this.unknownTarget ?? target });
      }
      if (next === -1) ending = node.jumpIf[result] === undefined ? 'stopped' : 'jumped';
      index = next;
    }
    for (const { to, target } of detours) this.noteCall(stage, nodes[to], target);
    return ending ?? (this.latest === null ? 'unanswered' : 'answered');
  }

  /** A detour may bring the request to the node at `index` with another path. Returns the detours that lead elsewhere. */
  private joinDetours(detours: readonly Detour[], nodes: readonly Node[], index: number): Detour[] {
    const { target: own } = this.request;
    for (const { from, to, target } of detours) {
      const role = filterSchemas.get(nodes[to]?.content?.kind ?? '')?.role;
      const isDeadEnd = role === 'forwarder' || role === 'responder';
      if (to < index && !isDeadEnd) this.forgetTarget(`filter ${from} may lead ${own} to other filters`);
      else if (to === index && typeof target === 'string' && target !== own)
        this.forgetTarget(`filters choose among paths such as ${target} and ${own}`);
    }
    return detours.filter(({ to }) => to !== index);
  }

  /** Only the calls of a branch are predicted. It starts with a copy of the request, unless its namespace has one already. */
  private walkBranch(stage: Stage<PipelineContent>, flow: readonly NodeContent[]): void {
    const namespace = flow[0]?.namespace ?? '';
    const branch = new FlowWalker(this.route, namespace);
    branch.request.target = this.request.target;
    branch.unknownTarget = this.usedNamespaces.has(namespace) ? builtEarlier(namespace) : this.unknownTarget;
    branch.knowledge.knowsUrl = branch.unknownTarget === null;
    branch.knowledge.knowsHeaders = false;
    branch.walk(stage, flow);
    this.usedNamespaces.add(namespace);
    this.sent.push(...branch.sent);
  }

  private setPath({ namespace, path, request }: Node): void {
    this.usedNamespaces.add(namespace);
    if (namespace !== this.namespace) return;
    if (request !== undefined) this.unknownTarget ??= builtEarlier(namespace);
    try {
      if (path !== undefined) compileBranchPath(path)(this.ctx);
    } catch (error) {
      this.forgetTarget(`a filter may refuse the request: ${messageOf(error)}`);
    }
  }

  /** A step sends a request of its own, which the list of filters shows. */
  private noteCall({ phase }: Stage<PipelineContent>, node: Node | undefined, target: Target): void {
    if (phase !== 'main' || node?.content === undefined || !isForwarder(node) || node.request !== undefined) return;
    const { namespace, content } = node;
    const name = namespace === defaultNamespace ? nodeName(node) : `${nodeName(node)} in ${namespace}`;
    const calls = sentTargets(this.route, content, namespace === this.namespace ? target : builtEarlier(namespace));
    this.sent.push(...calls.map((call) => ({ node: name, ...call })));
  }

  private runNode(node: Node, place: FilterPlace): FilterOutcome {
    const { ctx, route } = this;
    const { content: filter } = node;
    const passes = { result: '', alternatives: [] };
    if (route.isPreflight === true && filterSchemas.get(filter?.kind ?? '')?.decorates !== 'always') return passes;
    this.reachesPool ||= filter === undefined || isForwarder(node);
    // Branches, steps and the filters of other namespaces work on requests that servers or templates have shaped.
    if (filter === undefined || node.request !== undefined || node.namespace !== this.namespace)
      return { result: '', alternatives: [{ result: 'responded' }] };
    const { target } = this.request;
    const former = ctx.response;
    let outcome: FilterOutcome;
    try {
      beginEffort();
      outcome = outcomeOf(filter, this, Object.keys(node.jumpIf));
    } catch (error) {
      this.latest = { ...ownResponse(errorCodeOf(error), 'filter'), by: place, reason: messageOf(error) };
      return { ...passes, result: 'failed' };
    }
    if (isForwarder(node)) return { ...outcome, result: this.forward(filter, place) };
    const title = `filter ${filter.name} (${filter.kind})`;
    if (!this.knowledge.knowsUrl) this.forgetTarget(`${title} may change ${target}`);
    else if (outcome.hasRewritten !== true && this.hasAmbiguousPath)
      this.forgetTarget(`${title} may normalise ${target}`);
    const by = { ...place, step: outcome.step };
    const { response } = ctx;
    if (outcome.isOpaque === true) this.respondUnknown({ status: null, cause: 'filter', by });
    // An error page with the same status leaves the reason of the error as it is.
    else if (response !== null && response !== former && response.status !== this.latest?.status) {
      const { status, headers } = response;
      const location = outcome.knowsLocation === false ? undefined : headers.get('location');
      const reason = status < 400 || outcome.cause !== undefined ? undefined : ctx.failure?.message;
      this.latest = { status, cause: outcome.cause ?? 'filter', by, location, reason };
      this.knowledge.knowsResponse = true;
    }
    if (route.passingLogins?.some((one) => one.pipeline === place.pipeline && one.filter === place.filter) === true)
      return passes;
    return outcome;
  }

  /** Filters that match paths normalise a path whose spelling would change their decision. */
  private get hasAmbiguousPath(): boolean {
    const path = rawPathOf(this.request.target);
    return !this.ctx.matchesAsSent && unambiguousPath(path, () => false) !== path;
  }

  /** Returns the filter's result. */
  private forward(filter: Filter, place: FilterPlace): string {
    const { units, hasServer } = this.route;
    const pools = chosenPools(this.route, filter);
    const contents = pools.map((pool) => contentOf(units.get(pool), 'upstream'));
    // Sidecars announce themselves to a running operator only.
    const mayGetServers =
      filterSchemas.get(filter.kind)?.waitsForServers === true ||
      contents.some((pool) => isSidecarEndpoints(pool?.endpoints ?? ''));
    if (pools.length > 0 && !mayGetServers && pools.every((pool) => hasServer?.(pool) === false)) {
      answerWith(this.ctx, 503);
      this.latest = { status: 503, cause: 'noServer', by: place };
      return 'internalError';
    }
    const isErrorPage = (this.latest?.status ?? null) !== null && this.latest?.cause !== 'noServer';
    if (isErrorPage || contents.some((pool) => pool?.rate !== undefined)) this.unless.push(place);
    this.respondUnknown(isErrorPage ? this.latest : { status: null, cause: 'server', by: place });
    return '';
  }

  private respondUnknown(verdict: Verdict | null): void {
    this.latest = verdict;
    this.knowledge.knowsResponse = false;
  }
}

/** The index of the node that follows a result. It is -1 if the result ends the flow. */
function nextIndex(nodes: readonly Node[], from: number, result: string): number {
  const jump = nodes[from]?.jumpIf[result];
  if (jump === undefined) return result === '' ? from + 1 : -1;
  return nodes.findIndex((node, index) => index > from && nodeName(node) === jump);
}

function isForwarder(node: Node | undefined): boolean {
  return filterSchemas.get(node?.content?.kind ?? '')?.role === 'forwarder';
}

function builtEarlier(namespace: string): Target {
  return { unknown: `earlier nodes build the request in ${namespace}` };
}
