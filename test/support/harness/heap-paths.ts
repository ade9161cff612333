// Finds out what keeps a text alive in this thread's heap.

import { json } from 'node:stream/consumers';
import { getHeapSnapshot } from 'node:v8';

interface Snapshot {
  readonly snapshot: { readonly meta: { node_fields: string[]; node_types: [string[]]; edge_types: [string[]] } };
  /** A node begins with its type and its name. An edge has a type, a name and the position of its target. */
  readonly nodes: readonly number[];
  readonly edges: readonly number[];
  readonly strings: readonly string[];
}

/**
 * Returns the ends of the paths to all strings that match `pattern`. A step of a path is `Class.field`, or `.name` for a
 * variable of a closure. Paths through a step that matches `ignored` do not count.
 */
export async function pathsTo(pattern: RegExp, ignored: RegExp): Promise<string[]> {
  const { snapshot, nodes, edges, strings } = (await json(getHeapSnapshot())) as Snapshot;
  const { node_fields: fields, node_types: nodeTypes, edge_types: edgeTypes } = snapshot.meta;
  const firstEdges = [0];
  for (let at = fields.indexOf('edge_count'); at < nodes.length; at += fields.length)
    firstEdges.push((firstEdges.at(-1) ?? 0) + 3 * (nodes[at] ?? 0));
  const found = new Set<string>();
  const paths = new Map<number, readonly string[]>([[0, []]]);
  for (const [node, path] of paths) {
    const kind = nodeTypes[0][nodes[node] ?? 0];
    const name = strings[nodes[node + 1] ?? 0] ?? '';
    if (kind === 'string' && pattern.test(name)) found.add(path.join(' > '));
    // V8's own tables of strings, code and shapes are not ours to free.
    if (name === '(Internalized strings)' || kind === 'code' || kind === 'object shape') continue;
    const index = node / fields.length;
    for (let edge = firstEdges[index] ?? 0; edge < (firstEdges[index + 1] ?? 0); edge += 3) {
      const [type, target] = [edgeTypes[0][edges[edge] ?? 0], edges[edge + 2] ?? 0];
      if (type === 'weak' || paths.has(target)) continue;
      const field = type === 'element' || type === 'hidden' ? '' : (strings[edges[edge + 1] ?? 0] ?? '');
      // The value of a WeakMap is also reached from its key, which is what keeps the value alive.
      if (field.includes('pair in WeakMap') && kind === 'array') continue;
      const step = type === 'property' ? `${name}.${field}` : type === 'context' ? `.${field}` : null;
      if (step === null) paths.set(target, path);
      else if (!ignored.test(step)) paths.set(target, [...path.slice(-5), step]);
    }
  }
  return [...found];
}
