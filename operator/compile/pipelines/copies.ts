// Decides for a filter that hands requests to a queue, such as Kafka, whether the request waits for the delivery. It
// waits if the pipeline itself confirms the request. Where a server responds, the message is only a copy, and the site
// must not depend on the queue's health.

import { type Filters, type KnownFilter, namesIn, type Node, type Stage, successPath } from './flow-walk.ts';
import { type FlowContent, nameOf } from './flow.ts';

/** The names of the filters with `asCopy` that only copy requests in this flow. */
export function copyingFilters(flow: FlowContent, filters: Filters, stage: Stage | undefined): string[] {
  const isConfirmed = (name: string) =>
    stage !== 'after' && flow.some((node) => namesIn([node]).includes(name) && confirms(flow, node, filters));
  return [...filters.keys()].filter((name) => filters.get(name)?.schema.asCopy !== undefined && !isConfirmed(name));
}

/** Whether a request that passes `node` gets a response from the pipeline, and from no server. */
function confirms(flow: FlowContent, node: Node, filters: Filters): boolean {
  const any = (nodes: readonly Node[], test: (filter: KnownFilter, node: Node) => boolean) =>
    nodes.flatMap(nodesIn).some((one) => {
      const filter = filters.get(one.filter);
      return filter !== undefined && test(filter, one);
    });
  const path = [...successPath(flow)];
  // A node that only a jump reaches usually stands in for a server that has failed.
  const earlier = path.slice(0, Math.max(0, path.indexOf(node)));
  const later = reachedFrom(flow, node);
  if (any([...earlier, ...later], (filter, { namespace }) => isServer(filter) && namespace === 'DEFAULT')) return false;
  if (any(later, isServer) && any(later, combinesResponses)) return false;
  if (any(earlier, isServer) && any(earlier, combinesResponses)) return false;
  const leadsHere = flow.filter(({ jumpIf }) => Object.values(jumpIf).includes(nameOf(node)));
  // A filter with `answers` ends the flow when it responds, unless it jumps on.
  const responded = [...earlier.filter((one) => filters.get(one.filter)?.schema.answers === undefined), ...leadsHere];
  return (
    any(later, (filter, one) => responds(filter, one) || filter.schema.runsModule === true) || any(responded, responds)
  );
}

/** The node itself, and the nodes that a request can reach after that node has succeeded. */
function reachedFrom(flow: FlowContent, start: Node): Node[] {
  const reached: Node[] = [];
  const targets = new Set<string>();
  let isNext = true;
  for (const node of flow.slice(flow.indexOf(start))) {
    if (!isNext && !targets.has(nameOf(node))) continue;
    reached.push(node);
    isNext = node.filter !== 'END' && !Object.hasOwn(node.jumpIf, '');
    for (const [result, target] of Object.entries(node.jumpIf)) {
      if (target !== 'END' && (node !== start || result === '')) targets.add(target);
    }
  }
  return reached;
}

function nodesIn(node: Node): readonly Node[] {
  return node.parallel?.branches.flat() ?? [node];
}

function isServer({ schema }: KnownFilter): boolean {
  return (schema.role === 'forwarder' && schema.asCopy === undefined) || schema.folderField !== undefined;
}

function combinesResponses({ schema, spec }: KnownFilter): boolean {
  return schema.role === 'responder' && (schema.namespacesRead?.(spec) ?? []).some(([, name]) => name !== 'DEFAULT');
}

function responds({ schema }: KnownFilter, { namespace }: Node): boolean {
  const makesResponse = schema.role === 'responder' || schema.answers !== undefined;
  return makesResponse && schema.decorates === undefined && namespace === 'DEFAULT';
}
