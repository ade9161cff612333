// Says which nodes of a flow only copy the request. A copy never decides what its client gets. The operator, proxies and
// `validate` all ask copiesIn(). Two things are copies:
//
// - A message for a queue, such as Kafka, if a server responds to the client. If the pipeline confirms the request itself,
//   the message is the pipeline's real work.
// - What the end of a flow sends without using the outcome, with the nodes that prepare or guard it.

import type { FilterLookup } from '../logins/later-rules.ts';
import { allNodes, type NodeContent, nodeName, successPath } from './flow.ts';
import type { Phase } from './route-plan.ts';

type Flow = readonly NodeContent[];
type Filter = NonNullable<ReturnType<FilterLookup>>;

export interface Copies {
  /** The nodes whose message for a queue is a copy, with the phases of a route in which it is one. */
  readonly messages: ReadonlyMap<NodeContent, readonly Phase[]>;
  /** The nodes at the end of the flow that serve a copy. If one fails, the client keeps the response that it has. */
  readonly trailing: ReadonlySet<NodeContent>;
}

export function copiesIn(flow: Flow, filterOf: FilterLookup): Copies {
  const messages = new Map<NodeContent, Phase[]>();
  for (const outer of flow) {
    for (const node of allNodes([outer]).filter(({ filter }) => mayCopyToQueue(filterOf(filter)))) {
      if (!confirms(flow, outer, filterOf)) messages.set(node, ['request', 'main', 'response']);
      else messages.set(node, goesOn(flow, outer, filterOf) ? ['request', 'response'] : ['response']);
    }
  }
  return { messages, trailing: trailingNodes(flow, filterOf) };
}

/** Whether the node gives the client a server's response, or one that is made from servers' responses. */
export function servesClient(node: NodeContent, filterOf: FilterLookup): boolean {
  const filter = filterOf(node.filter);
  return filter !== undefined && isClients(node) && (isServer(filter) || combinesResponses(filter));
}

/** False if the user has told the filter to wait. */
function mayCopyToQueue(filter: Filter | undefined): boolean {
  return (
    filter?.schema.asCopy !== undefined &&
    filter.schema.placement?.(filter.schema.asCopy(filter.spec)).sendsCopy === true
  );
}

/** Whether a request that passes `node` can reach the end of the flow without a response, and so a route's backend. */
function goesOn(flow: Flow, node: NodeContent, filterOf: FilterLookup): boolean {
  const path = [...successPath(flow)];
  const passed = path.includes(node) ? path : [...successPath(flow.slice(flow.indexOf(node)))];
  const alwaysResponds = (one: NodeContent): boolean => {
    const filter = filterOf(one.filter);
    if (filter === undefined || !responds(filter, one)) return false;
    return filter.schema.answers === undefined || filter.schema.neverPasses?.(filter.spec) === true;
  };
  return passed.some((one) => one === flow.at(-1) && !Object.hasOwn(one.jumpIf, '')) && !passed.some(alwaysResponds);
}

/** Whether a request that passes `node` may get a response from the pipeline, and gets none from a server in the flow. */
function confirms(flow: Flow, node: NodeContent, filterOf: FilterLookup): boolean {
  const any = (nodes: Flow, test: (filter: Filter, node: NodeContent) => boolean) =>
    allNodes(nodes).some((one) => {
      const filter = filterOf(one.filter);
      return filter !== undefined && test(filter, one);
    });
  const path = [...successPath(flow)];
  // A node that only a jump reaches usually stands in for a server that has failed.
  const earlier = path.slice(0, Math.max(0, path.indexOf(node)));
  const later = reachedFrom(flow, node);
  if (any([...earlier, ...later], (filter, one) => isServer(filter) && isClients(one))) return false;
  if (any(later, isServer) && any(later, combinesResponses)) return false;
  if (any(earlier, isServer) && any(earlier, combinesResponses)) return false;
  const leadsHere = flow.filter(({ jumpIf }) => Object.values(jumpIf).includes(nodeName(node)));
  // A filter with `answers` ends the flow when it responds, unless it jumps on.
  const responded = [...earlier.filter((one) => filterOf(one.filter)?.schema.answers === undefined), ...leadsHere];
  return (
    any(later, (filter, one) => responds(filter, one) || filter.schema.runsModule === true) || any(responded, responds)
  );
}

/** The node itself, and the nodes that a request can reach after that node has succeeded. */
function reachedFrom(flow: Flow, start: NodeContent): NodeContent[] {
  const reached: NodeContent[] = [];
  const targets = new Set<string>();
  let isNext = true;
  for (const node of flow.slice(flow.indexOf(start))) {
    if (!isNext && !targets.has(nodeName(node))) continue;
    reached.push(node);
    isNext = node.filter !== 'END' && !Object.hasOwn(node.jumpIf, '');
    for (const [result, target] of Object.entries(node.jumpIf)) {
      if (target !== 'END' && (node !== start || result === '')) targets.add(target);
    }
  }
  return reached;
}

function isServer({ schema }: Filter): boolean {
  return (schema.role === 'forwarder' && schema.asCopy === undefined) || schema.folderField !== undefined;
}

function combinesResponses({ schema, spec }: Filter): boolean {
  return schema.role === 'responder' && (schema.namespacesRead?.(spec) ?? []).some(([, name]) => name !== 'DEFAULT');
}

function responds({ schema }: Filter, node: NodeContent): boolean {
  const makesResponse = schema.role === 'responder' || schema.answers !== undefined;
  return makesResponse && schema.decorates === undefined && isClients(node);
}

function isClients({ namespace }: NodeContent): boolean {
  return namespace === 'DEFAULT' || namespace === '';
}

/** `copy` sends a copy of the request. A `helper` prepares a request or adds headers. `other` may decide what the client gets. */
type Work = 'copy' | 'helper' | 'other';

/**
 * A failure ends the flow. So a node only counts if no `other` node can follow it, because that node may be a check
 * which the response has yet to pass.
 */
function trailingNodes(flow: Flow, filterOf: FilterLookup): Set<NodeContent> {
  const works = worksOf(flow, filterOf, new Set());
  const found = new Set<NodeContent>();
  // Jumps only go forward, so the work that follows a node is known if the flow is read backwards.
  const byName = new Map<string, Work>();
  let next: Work = 'helper';
  for (const [index, node] of [...flow.entries()].toReversed()) {
    const jumps = Object.values(node.jumpIf).map((target) => byName.get(target) ?? 'helper');
    const later: Work[] = Object.hasOwn(node.jumpIf, '') ? jumps : [next, ...jumps];
    next = node.filter === 'END' ? 'helper' : combined([works[index] ?? 'other', ...later]);
    byName.set(nodeName(node), next);
    if (next === 'copy') found.add(node);
  }
  return found;
}

/** `copied`: the namespaces whose request is a copy of the client's. The nodes change this set. */
function worksOf(nodes: Flow, filterOf: FilterLookup, copied: Set<string>): Work[] {
  const works = nodes.map((node): Work => {
    const { filter: name, namespace, parallel, request } = node;
    if (parallel !== undefined) {
      const branches = parallel.branches.map((branch) => {
        const own = branch
          .map((one) => one.namespace)
          .filter((wanted) => !nodes.some((one) => one.namespace === wanted));
        return worksOf(branch, filterOf, new Set([...copied, ...own]));
      });
      return combined(branches.flat());
    }
    const filter = filterOf(name);
    if (filter === undefined) return name === 'END' ? 'helper' : 'other';
    const { schema, spec } = filter;
    const { sendsCopy, needsResponse, newRequest } = schema.placement?.(spec) ?? {};
    if (newRequest === 'copy') copied.add(namespace);
    else if (newRequest === 'own' || request !== undefined) copied.delete(namespace);
    if (sendsCopy ?? (schema.role === 'forwarder' && !isClients(node) && copied.has(namespace))) return 'copy';
    if (schema.role !== 'adaptor' || schema.results.includes('result0')) return 'other';
    const changesBody = Boolean(spec['template'] ?? spec['body']);
    return needsResponse && isClients(node) && changesBody ? 'other' : 'helper';
  });
  // A limit or check in the namespace of a later copy only decides whether that copy is sent.
  const guardsCopy = (node: NodeContent, index: number): boolean =>
    isCheck(filterOf(node.filter)) &&
    !isClients(node) &&
    nodes.some(({ namespace }, at) => at > index && namespace === node.namespace && works[at] === 'copy');
  return nodes.map((node, index) => (guardsCopy(node, index) ? 'helper' : (works[index] ?? 'other')));
}

/** Whether the filter is a limit, a login or an address check. */
export function isCheck(filter: Filter | undefined): boolean {
  return filter?.schema.role === 'guard' || filter?.schema.checksAddresses?.(filter.spec) === true;
}

function combined(works: readonly Work[]): Work {
  if (works.includes('other')) return 'other';
  return works.includes('copy') ? 'copy' : 'helper';
}
