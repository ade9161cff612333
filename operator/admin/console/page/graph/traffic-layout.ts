// Lays out the traffic graph like an outline: a column for each kind of node, and each node in the row of the first
// node that leads to it. Most edges are then straight. Rates do not affect the order, so nodes stay in place while
// their stats change. A general-purpose layout would move them with every new route.

import type { GraphEdge, GraphNode, NodeKind, TrafficGraph } from '#operator/admin/console/api.ts';
import { toneOf } from '../format.ts';

export const columns: readonly NodeKind[] = ['listener', 'route', 'pipeline', 'pool', 'endpoint'];

export interface PlacedNode {
  readonly node: GraphNode;
  readonly column: number;
  readonly row: number;
}

export interface PlacedEdge {
  readonly edge: GraphEdge;
  readonly from: PlacedNode;
  readonly to: PlacedNode;
  /** The row that has room for the edge's label, or null if there is none. */
  readonly labelRow: number | null;
}

export interface TrafficLayout {
  /** In reading order, which is also the order of the Tab key. */
  readonly nodes: readonly PlacedNode[];
  readonly edges: readonly PlacedEdge[];
  readonly rows: number;
}

const urgency = { error: 0, warning: 1, ok: 2, idle: 3 };
const collator = new Intl.Collator('en', { numeric: true });

export function layOutTraffic(graph: Pick<TrafficGraph, 'nodes' | 'edges'>, slowFirst = false): TrafficLayout {
  const sorted = graph.nodes.toSorted(
    (a, b) =>
      columns.indexOf(a.kind) - columns.indexOf(b.kind) ||
      (slowFirst ? slowness(b) - slowness(a) : 0) ||
      byUrgency(a, b),
  );
  const leaving = Map.groupBy(graph.edges, ({ from }) => from);
  const placed = new Map<string, PlacedNode>();
  const parents = new Map<string, string>();
  let rows = 0;
  const place = (node: GraphNode, row: number): void => {
    const column = columns.indexOf(node.kind);
    placed.set(node.id, { node, column, row });
    rows = Math.max(rows, row + 1);
    const targets = new Set(leaving.get(node.id)?.map(({ to }) => to));
    let isFirst = true;
    for (const child of sorted) {
      if (!targets.has(child.id) || placed.has(child.id) || columns.indexOf(child.kind) <= column) continue;
      parents.set(child.id, node.id);
      place(child, isFirst ? row : rows);
      isFirst = false;
    }
  };
  // A second listener for the same routes, as for HTTP and HTTPS, stays next to the first one.
  const startRow = (node: GraphNode): number => {
    const targets = leaving.get(node.id)?.map(({ to }) => placed.get(to)?.row ?? -1) ?? [-1];
    if (node.kind !== 'listener' || targets.includes(-1)) return rows;
    const taken = new Set([...placed.values()].filter(({ column }) => column === 0).map(({ row }) => row));
    let row = Math.min(...targets);
    while (taken.has(row)) row++;
    return row;
  };
  for (const node of sorted) if (!placed.has(node.id)) place(node, startRow(node));

  const edges = graph.edges.flatMap((edge) => {
    const [from, to] = [placed.get(edge.from), placed.get(edge.to)];
    if (from === undefined || to === undefined) return [];
    const isOnlyExit = from.column > 0 && leaving.get(edge.from)?.length === 1;
    return [{ edge, from, to, labelRow: parents.get(edge.to) === edge.from ? to.row : isOnlyExit ? from.row : null }];
  });
  return { nodes: [...placed.values()], edges, rows };
}

function slowness({ traffic }: GraphNode): number {
  return traffic?.p99 ?? -1;
}

function byUrgency(a: GraphNode, b: GraphNode): number {
  return (
    urgency[toneOf(a.traffic)] - urgency[toneOf(b.traffic)] ||
    collator.compare(a.label, b.label) ||
    collator.compare(a.id, b.id)
  );
}
