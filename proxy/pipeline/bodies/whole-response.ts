// A client may request part of a response, only its head, or nothing if it is unchanged. A filter that reads the
// response can use none of these, so the request is changed to fetch the full response.

import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import type { FilterInstance, PipelineRequest } from '../filter.ts';

/** A node of a pipeline's flow. The node's filter may read a whole response body, or stream the body onward. */
export interface Reader {
  readonly filter: FilterInstance | null;
  readonly namespace: string;
}

export const noReaders: readonly Reader[] = [];

/** Whether any of the nodes reads the response in `namespace`. */
export function isResponseRead(readers: readonly Reader[], namespace: string): boolean {
  return readers.some((reader) => reader.filter?.readsResponse?.(namespace, reader.namespace) === true);
}

/** Changes only the client's request or a copy of it, and only once, so that later changes by filters are kept. */
export function askForWhole(request: PipelineRequest): void {
  const { method, version, headers } = request;
  if ((method !== 'GET' && method !== 'HEAD') || version === undefined || changed.has(request)) return;
  changed.add(request);
  request.method = 'GET';
  for (const name of narrowingFields) headers.delete(name);
}

const changed = new WeakSet<PipelineRequest>();
const narrowingFields = ['range', 'if-range', 'if-none-match', 'if-modified-since', 'if-match', 'if-unmodified-since'];

interface Step extends Reader {
  readonly jumps: ReadonlyMap<string, number> | null;
}

/**
 * Finds the nodes that must ask for the full response, each with the later nodes that read it. The request is changed after
 * guards, which must see what the client sent, and before the adaptors that lead to the server, which may sign the request.
 * A reader that only runs after a failure does not count. A node with branches passes its readers on to them.
 */
export function readersByNode(
  nodes: readonly Step[],
  roles: readonly (FilterSchema['role'] | 'branches')[],
): (readonly Reader[] | undefined)[] {
  const from = new Map<number, readonly Reader[]>();
  const readers = nodes.map((): readonly Reader[] | undefined => undefined);
  let guardFollows = false;
  for (const [index, { filter, namespace, jumps }] of [...nodes.entries()].reverse()) {
    if (filter === null) continue;
    const role = roles[index];
    const next = from.get(jumps?.get('') ?? index + 1) ?? noReaders;
    const later = [...next, ...[...(jumps?.values() ?? [])].flatMap((target) => from.get(target) ?? [])];
    const isReader = filter.readsResponse !== undefined || filter.streamedNamespace !== undefined;
    from.set(index, isReader ? [{ filter, namespace }, ...new Set(later)] : [...new Set(later)]);
    const leadsOn = jumps === null && roles[index + 1] !== 'branches' && nodes[index + 1]?.namespace === namespace;
    if (role === 'branches') readers[index] = later;
    else if (role === 'forwarder' || (role === 'responder' && !guardFollows))
      readers[index] = next.length === 0 ? noReaders : next;
    else if ((role === 'adaptor' || role === 'responder') && leadsOn) readers[index] = readers[index + 1];
    if (role === 'guard') guardFollows = true;
  }
  return readers;
}
