// Follows the target of a request through the pipelines of its route, in the order of request-run.ts, to each filter
// that sends the request to a server. Jumps only lead forward, so one pass over a flow covers all of its ways.

import type { SentTarget } from '#proxy/common/contract/reports/explanation.ts';
import { type NodeContent, nodeName } from '#proxy/common/contract/units/flow.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { PathError } from '#proxy/common/primitives/paths/path-readings.ts';
import { prefixEscapeMessage } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { aiGatewayProxySchema } from '#proxy/filters/ai-gateway-proxy/schema.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { compileBranchPath } from '#proxy/pipeline/branch-path.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import { anyPath } from '#proxy/pipeline/shared-state.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { laterRewrite } from '#proxy/router/apply.ts';
import type { RouteMatch } from '#proxy/router/route-match.ts';
import { configuredServers } from '#proxy/upstream/connections/endpoint-servers.ts';
import { contentOf, type Units } from './dry-run.ts';
import { type Prediction, targetsAfter } from './filter-targets.ts';

interface Route {
  readonly units: Units;
  readonly match: RouteMatch<PipelineContent>;
  /** As the client sends it. */
  readonly head: RequestHead;
  /** The pipelines of the Gateway's listener. */
  readonly listenerPipelines: readonly string[];
  /** See poolShares(). */
  readonly shares: ReadonlyMap<string, number>;
}

interface Walk extends Route {
  readonly filters: PipelineContent['filters'];
  /** The namespace whose request is followed. */
  readonly namespace: string;
  /** A branch only starts with a copy of the client's request if no earlier node has used its namespace. */
  readonly usedNamespaces: Set<string>;
  /** Collects the calls. */
  readonly sent: SentTarget[];
}

/** `routed` is the target after the route's own changes. */
export function sentTargets(route: Route, routed: string): SentTarget[] {
  const sent: SentTarget[] = [];
  try {
    afterPipeline(route, route.match.slot?.name ?? '', { target: beforeMain(route, routed), sent });
    return sent;
  } catch (error) {
    if (!(error instanceof PathError || error instanceof ProxyError)) throw error;
    return [{ node: '', target: null, reason: `a filter may refuse the request: ${error.message}` }];
  }
}

function beforeMain(route: Route, routed: string): Prediction | undefined {
  const { match, head, listenerPipelines } = route;
  const { owner, path } = match;
  const after = (names: readonly string[], start: string) =>
    names.reduce<Prediction | undefined>((target, name) => afterPipeline(route, name, { target, sent: [] }), start);
  const asked = match.target ?? head.target;
  if (after(listenerPipelines, asked) !== asked)
    return { unknown: "the listener's filters may change the path and the route" };
  const earlier = [owner?.content.before ?? '', ...(path?.through ?? []).map(({ name }) => name)];
  if (path?.rewritesLast !== true || (path.through ?? path.after) === null) return after(earlier, routed);
  const target = after(earlier, asked);
  if (typeof target !== 'string') return target;
  const request = { ...head, target };
  if (!laterRewrite(path, match, asked)(request)) throw new PathError(prefixEscapeMessage);
  return request.target;
}

function afterPipeline(
  route: Route,
  unit: string,
  { target, sent }: { readonly target: Prediction | undefined; readonly sent: SentTarget[] },
): Prediction | undefined {
  const { filters = [], flow = [] } = contentOf(route.units.get(unit), 'pipeline') ?? {};
  const namespace = defaultNamespace;
  const nodes =
    flow.length > 0 ? flow : filters.map(({ name }) => ({ filter: name, alias: '', namespace, jumpIf: {} }));
  return afterFlow({ ...route, filters, namespace, usedNamespaces: new Set(), sent }, nodes, target);
}

/** Undefined if no request reaches the end of the flow. */
function afterFlow(walk: Walk, nodes: readonly NodeContent[], start: Prediction | undefined): Prediction | undefined {
  const arriving = new Map([[0, start]]);
  for (const [index, node] of nodes.entries()) {
    const target = arriving.get(index);
    if (target === undefined || node.filter === 'END') continue;
    for (const [result, leaving] of afterNode(walk, node, target)) {
      const jump = node.jumpIf[result];
      const next =
        jump === undefined && result === ''
          ? index + 1
          : nodes.findIndex((one, at) => at > index && nodeName(one) === jump);
      arriving.set(next, merged(arriving.get(next) ?? leaving, leaving));
    }
  }
  return arriving.get(nodes.length);
}

function merged(one: Prediction, other: Prediction): Prediction {
  if (one === other || typeof one !== 'string') return one;
  return typeof other === 'string' ? { unknown: `filters choose among paths such as ${one} and ${other}` } : other;
}

function afterNode(walk: Walk, node: NodeContent, arriving: Prediction): ReturnType<typeof targetsAfter> {
  const { match, filters, sent } = walk;
  const results = ['', ...Object.keys(node.jumpIf)];
  const isFollowed = (node.namespace || defaultNamespace) === walk.namespace;
  const own = isFollowed ? arriving : builtEarlier(node.namespace);
  const target = node.path === undefined ? own : branchTarget(walk, node.path, own);
  for (const branch of node.parallel?.branches ?? []) {
    const namespace = branch[0]?.namespace ?? '';
    afterFlow({ ...walk, namespace }, branch, walk.usedNamespaces.has(namespace) ? builtEarlier(namespace) : arriving);
  }
  walk.usedNamespaces.add(node.namespace);
  const filter = filters.find(({ name }) => name === node.filter);
  // A step sends a request of its own, which the list of filters shows.
  if (node.request !== undefined)
    return results.map((result) => [result, isFollowed ? builtEarlier(node.namespace) : arriving]);
  if (filter !== undefined && filterSchemas.get(filter.kind)?.role === 'forwarder') {
    const name =
      walk.namespace === defaultNamespace && isFollowed ? nodeName(node) : `${nodeName(node)} in ${node.namespace}`;
    sent.push(...callsOf(walk, filter, target).map((call) => ({ node: name, ...call })));
  } else if (filter !== undefined && isFollowed) {
    const matchesAsSent = match.owner?.content.matchesAsSent === true;
    return targetsAfter(filter, target, { results, matchesAsSent, ruleUnit: match.rule?.name ?? '' });
  }
  return results.map((result) => [result, isFollowed ? target : arriving]);
}

function builtEarlier(namespace: string): Prediction {
  return { unknown: `earlier nodes build the request in ${namespace}` };
}

function branchTarget({ match }: Walk, template: string, target: Prediction): Prediction {
  if (typeof target !== 'string') return target;
  const request = { target };
  compileBranchPath(template)({ request, shared: { routePath: match.path ?? anyPath, routedPath: match.text } });
  return request.target;
}

/** The path in the URL of a server precedes the request's path. */
function callsOf(
  { units, shares }: Walk,
  { kind, upstreams }: PipelineContent['filters'][number],
  target: Prediction,
): Omit<SentTarget, 'node'>[] {
  const pools = Object.entries(upstreams).flatMap(([field, unit]) => (field === 'mirrorPool' ? [] : unit));
  const chosen = pools.filter((unit) => shares.get(unit) !== 0);
  if (pools.length > 0 && chosen.length === 0) return [];
  if (kind === aiGatewayProxySchema.kind) return [{ target: null, reason: 'each provider has its own paths' }];
  if (typeof target !== 'string') return [{ target: null, reason: target.unknown }];
  const prefixes = chosen.flatMap((unit) => {
    const pool = contentOf(units.get(unit), 'upstream');
    const servers =
      pool === null ? [] : configuredServers(pool, contentOf(units.get(pool.endpoints ?? ''), 'endpoints'));
    return servers.length === 0 ? '' : servers.map(({ path }) => path);
  });
  return [...new Set(prefixes.length === 0 ? [''] : prefixes)].map((prefix) => ({ target: prefix + target }));
}
