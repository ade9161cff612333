// Warns if a request can reach a backend past a filter that names the user, and still has the client's own copies of that
// filter's headers. The backend trusts those headers, so the client could then choose its user.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import type { Place } from '../engine/inputs.ts';
import { bearerOf, type KnownFilter } from './flow-walk.ts';
import { type FlowContent, nameOf } from './flow.ts';

type Filters = ReadonlyMap<string, KnownFilter>;
type Node = FlowContent[number];

/** The backend verifies these credentials itself, so a client gains nothing by sending its own. */
const credentials = /^(?:authorization|cookie)$/i;

/** `names` are the names in `filters`, in order. `flow` must be valid, so that all jumps go forward. */
export function forgeableHeaders(
  {
    flow,
    names,
    filters,
  }: { readonly flow: FlowContent; readonly names: readonly string[]; readonly filters: Filters },
  { object, path }: Place,
): Diagnostic[] {
  return names.flatMap((name, index) => {
    const isOwnNode = (node: Node): boolean =>
      [node.filter, bearerOf(filters.get(node.filter))].includes(name) && node.namespace === 'DEFAULT';
    if (!flow.some(isOwnNode)) return [];
    const exposed = forgeableHeadersOf(filters.get(name)).filter((header) =>
      reachesBackend(header, { flow, filters, isOwnNode }),
    );
    if (exposed.length === 0) return [];
    const message = `a request can reach the backend without passing the filter ${name}, so its client can choose ${exposed.join(', ')}; on that way through the flow, remove the headers with a RequestAdaptor that has \`header: { del: [${exposed.join(', ')}] }\``;
    return [diagnostic('UserHeadersForgeable', object, `${path}.filters[${index}]`, message)];
  });
}

/** The headers in which a filter names the user, and that a backend cannot verify. */
export function forgeableHeadersOf(filter: KnownFilter | undefined): string[] {
  return userHeadersOf(filter).filter((header) => !credentials.test(header));
}

interface Search {
  readonly flow: FlowContent;
  readonly filters: Filters;
  /** Whether the node runs the filter that the header belongs to. */
  readonly isOwnNode: (node: Node) => boolean;
}

function reachesBackend(header: string, { flow, filters, isOwnNode }: Search): boolean {
  const edges = flow.map((_, index) => edgesOf(flow, index, filters));
  const leadsToOwn = flow.map(() => false);
  for (let index = flow.length - 1; index >= 0; index--)
    leadsToOwn[index] = edges[index]?.some(({ to }) => leadsToOwn[to] || (flow[to] && isOwnNode(flow[to]))) === true;
  // The nodes at which a request may still have the client's header.
  const forged = new Set([0]);
  for (const [index, node] of flow.entries()) {
    if (!forged.has(index)) continue;
    const filter = filters.get(node.filter);
    const isMain = node.namespace === 'DEFAULT' && node.request === undefined;
    // A call before the filter is a lookup, and not the backend that the filter protects.
    if (!leadsToOwn[index] && sendsClientRequest(node, filters)) return true;
    // A login removes the headers of its Validator, whatever its result.
    if (isMain && removes(filters.get(bearerOf(filter) ?? ''), '', header)) continue;
    for (const { result, to } of edges[index] ?? []) {
      const isAnswered = to === flow.length && isMain && filter?.schema.role === 'responder';
      if (!isAnswered && !(isMain && removes(filter, result, header))) forged.add(to);
    }
  }
  // After the end of the flow, the request continues to the backend of the route, unless this pipeline is the backend.
  return forged.has(flow.length) && !flow.some((node) => node.request !== undefined);
}

/** Steps start with an empty request. A branch starts with a copy of the client's. */
function sendsClientRequest(node: Node, filters: Filters): boolean {
  const forwards = (one: Pick<Node, 'filter' | 'request'>): boolean =>
    one.request === undefined && filters.get(one.filter)?.schema.role === 'forwarder';
  if (node.parallel === undefined) return node.namespace === 'DEFAULT' && forwards(node);
  return node.parallel.branches.some(([first]) => first !== undefined && forwards(first));
}

/** Where each result of a node leads. The length of the flow stands for its end, and END has no edge. */
function edgesOf(flow: FlowContent, index: number, filters: Filters): { result: string; to: number }[] {
  const node = flow[index];
  if (node === undefined || node.filter === 'END') return [];
  const filter = filters.get(node.filter);
  const passes = filter?.schema.neverPasses?.(filter.spec) !== true;
  const jumps = Object.entries(node.jumpIf)
    .filter(([result, target]) => target !== 'END' && (passes || result !== ''))
    .map(([result, target]) => ({ result, to: flow.findIndex((later, at) => at > index && nameOf(later) === target) }));
  return passes && !Object.hasOwn(node.jumpIf, '') ? [{ result: '', to: index + 1 }, ...jumps] : jumps;
}

function removes(filter: KnownFilter | undefined, result: string, header: string): boolean {
  const removed = [
    ...(filter?.schema.removedHeaders?.(filter.spec, result) ?? []),
    ...(result === '' ? userHeadersOf(filter) : []),
  ];
  return removed.some((name) => new RegExp(`^${name.split('*').map(quoteRegexp).join('.*')}$`, 'i').test(header));
}

function userHeadersOf(filter: KnownFilter | undefined): readonly string[] {
  return filter?.schema.authentication?.(filter.spec).userHeaders ?? [];
}
