// Lays out any directed graph in layers, for the flows of pipelines and the calls of the mesh.

import { graphlib, layout } from '@dagrejs/dagre';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Box extends Point {
  readonly width: number;
  readonly height: number;
}

type Size = Pick<Box, 'width' | 'height'>;

interface LayoutOptions {
  /** Pixels between two layers. */
  readonly ranksep: number;
  /** From left to right, or from top to bottom. */
  readonly rankdir?: 'LR' | 'TB';
  /** Lists of nodes that keep their order within a layer. */
  readonly order?: readonly (readonly string[])[];
}

/** The size of a link is that of its label. */
export function layOut<Link extends Size & { readonly from: string; readonly to: string }>(
  nodes: readonly (Size & { readonly id: string })[],
  links: readonly Link[],
  { ranksep, rankdir = 'LR', order = [] }: LayoutOptions,
) {
  const graph = new graphlib.Graph({ multigraph: true });
  graph.setGraph({ rankdir, ranksep, nodesep: 24, edgesep: 20, marginx: 2, marginy: 8 });
  // The library keeps nodes in plain objects, so they get numbers instead of the names that users chose.
  const keys = new Map(nodes.map(({ id }, index) => [id, `n${index}`]));
  // The layout adds the positions to these objects.
  const boxes = nodes.map((node) => ({ ...node, x: 0, y: 0 }));
  for (const [index, box] of boxes.entries()) graph.setNode(`n${index}`, box);
  const lines = links.flatMap((link, index) => {
    const [source, target] = [keys.get(link.from), keys.get(link.to)];
    if (source === undefined || target === undefined) return [];
    const line = { ...link, x: 0, y: 0, points: [] as Point[], labelpos: 'c' };
    graph.setEdge(source, target, line, `e${index}`);
    return [line];
  });
  const keyOf = (id = ''): string => keys.get(id) ?? '';
  const constraints = order.flatMap((ids) =>
    ids.slice(1).map((id, at) => ({ left: keyOf(ids[at]), right: keyOf(id) })),
  );
  layout(graph, { constraints });
  const { width = 0, height = 0 } = graph.graph() as Partial<Box>;
  return { boxes, lines, width, height };
}

export function placeAt({ x, y, width, height }: Box) {
  return { left: `${x - width / 2}px`, top: `${y - height / 2}px`, width: `${width}px`, height: `${height}px` };
}

/** The inner points are control points, so the curve has no corners. */
export function curveThrough(points: readonly Point[]): string {
  const parts = points.map(({ x, y }, index) => {
    const next = points[index + 1];
    if (index === 0) return `M${x} ${y}`;
    return next === undefined ? `L${x} ${y}` : `Q${x} ${y} ${(x + next.x) / 2} ${(y + next.y) / 2}`;
  });
  return parts.join('');
}

export function arrowAtEnd(points: readonly Point[]): string {
  const [before, last] = points.slice(-2);
  if (before === undefined || last === undefined) return '';
  const degrees = (Math.atan2(last.y - before.y, last.x - before.x) * 180) / Math.PI;
  return `translate(${last.x} ${last.y}) rotate(${degrees})`;
}
