// Finds the nodes of a flow that only send a copy of the request somewhere, or prepare such a copy. If one of them fails,
// the client keeps the response that it already has. Any other failure replaces that response.

import type { FilterLookup } from '../logins/later-rules.ts';
import { type NodeContent, nodeName } from './flow.ts';

/** `copy` sends a copy of the request. A `helper` prepares a request or adds headers. `other` may decide what the client gets. */
type Work = 'copy' | 'helper' | 'other';

/**
 * A failure ends the flow. So a node only counts if no `other` node can follow it, because that node may be a check
 * which the response has yet to pass.
 */
export function copyingNodes(flow: readonly NodeContent[], filterOf: FilterLookup): Set<NodeContent> {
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
function worksOf(nodes: readonly NodeContent[], filterOf: FilterLookup, copied: Set<string>): Work[] {
  return nodes.map(({ filter: name, namespace, parallel, request }): Work => {
    if (parallel !== undefined) {
      const branches = parallel.branches.map((branch) => {
        const own = branch.map((node) => node.namespace).filter((one) => !nodes.some((node) => node.namespace === one));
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
    const isClients = namespace === 'DEFAULT' || namespace === '';
    if (sendsCopy ?? (schema.role === 'forwarder' && !isClients && copied.has(namespace))) return 'copy';
    if (schema.role !== 'adaptor' || schema.results.includes('result0')) return 'other';
    const changesBody = Boolean(spec['template'] ?? spec['body']);
    return needsResponse && isClients && changesBody ? 'other' : 'helper';
  });
}

function combined(works: readonly Work[]): Work {
  if (works.includes('other')) return 'other';
  return works.includes('copy') ? 'copy' : 'helper';
}
