// Draws a pipeline: its filters in order, and the jumps that their results cause.

import { graphlib, layout } from '@dagrejs/dagre';
import { useMemo } from 'preact/hooks';
import type { Flow, FlowStep } from '#operator/admin/console/api.ts';
import { duration, rate, toneOf } from '../format.ts';
import { Scroller } from '../parts/basics.tsx';

interface Point {
  readonly x: number;
  readonly y: number;
}

interface Box extends Point {
  readonly width: number;
  readonly height: number;
}

export function FlowGraph({ flow }: { readonly flow: Flow }) {
  const shape = JSON.stringify([flow.steps.map(({ id, type }) => [id, type]), flow.links]);
  const { boxes, lines, width, height } = useMemo(() => layOutFlow(flow), [shape]);
  return (
    <Scroller title={`Flow of ${flow.title}`}>
      <div class="flow" style={{ width: `${width}px`, height: `${height}px` }}>
        <svg width={width} height={height} aria-hidden="true">
          {lines.map(({ points, label, x, y }) => (
            <g class={`link ${label === '' ? '' : 'jump'}`}>
              <path d={curveThrough(points)} />
              <path class="arrow" d="M0 0l-8 -4v8z" transform={arrowAtEnd(points)} />
              <text x={x} y={y + 4}>
                {label}
              </text>
            </g>
          ))}
        </svg>
        {flow.steps.map((step, index) => {
          const box = boxes[index];
          return box !== undefined && <Step step={step} box={box} flow={flow} />;
        })}
      </div>
    </Scroller>
  );
}

function Step({ step, box, flow }: { readonly step: FlowStep; readonly box: Box; readonly flow: Flow }) {
  const { id, type, label, kind, traffic } = step;
  const jumps = flow.links.filter((link) => link.from === id && link.label !== '');
  const labelOf = (target: string): string => flow.steps.find((other) => other.id === target)?.label ?? target;
  return (
    <div
      class={`node ${type} ${traffic === null ? '' : toneOf(traffic)}`}
      title={label}
      style={{
        left: `${box.x - box.width / 2}px`,
        top: `${box.y - box.height / 2}px`,
        width: `${box.width}px`,
        height: `${box.height}px`,
      }}
    >
      <strong>{label}</strong>
      {kind !== '' && <small>{kind}</small>}
      {traffic !== null && type === 'filter' && (
        <small>{`${rate(traffic.rate)}${traffic.p99 === null ? '' : ` · P99 ${duration(traffic.p99)}`}`}</small>
      )}
      <span class="unseen">{jumps.map((jump) => `On ${jump.label}, jumps to ${labelOf(jump.to)}. `)}</span>
    </div>
  );
}

function layOutFlow({ steps, links }: Flow) {
  const graph = new graphlib.Graph({ multigraph: true });
  graph.setGraph({ rankdir: 'LR', ranksep: 36, nodesep: 24, edgesep: 20, marginx: 2, marginy: 8 });
  // The library keeps nodes in plain objects, so they get numbers instead of the names that users chose.
  const keys = new Map(steps.map(({ id }, index) => [id, `n${index}`]));
  // The layout adds the positions to these objects.
  const boxes = steps.map(({ type }) => ({ x: 0, y: 0, ...sizes[type] }));
  for (const [index, box] of boxes.entries()) graph.setNode(`n${index}`, box);
  const lines = links.flatMap(({ from, to, label }, index) => {
    const [source, target] = [keys.get(from), keys.get(to)];
    if (source === undefined || target === undefined) return [];
    const room = { width: label.length * 6.5, height: label === '' ? 0 : 16, labelpos: 'c' };
    const line = { label, x: 0, y: 0, points: [] as Point[], weight: label === '' ? 8 : 1, ...room };
    graph.setEdge(source, target, line, `e${index}`);
    return [line];
  });
  layout(graph);
  const { width = 0, height = 0 } = graph.graph() as Partial<Box>;
  return { boxes, lines, width, height };
}

const sizes: Readonly<Record<FlowStep['type'], Pick<Box, 'width' | 'height'>>> = {
  start: { width: 84, height: 32 },
  end: { width: 84, height: 32 },
  parallel: { width: 110, height: 42 },
  filter: { width: 164, height: 66 },
};

/** The inner points are control points, so the curve has no corners. */
function curveThrough(points: readonly Point[]): string {
  const parts = points.map(({ x, y }, index) => {
    const next = points[index + 1];
    if (index === 0) return `M${x} ${y}`;
    return next === undefined ? `L${x} ${y}` : `Q${x} ${y} ${(x + next.x) / 2} ${(y + next.y) / 2}`;
  });
  return parts.join('');
}

function arrowAtEnd(points: readonly Point[]): string {
  const [before, last] = points.slice(-2);
  if (before === undefined || last === undefined) return '';
  const degrees = (Math.atan2(last.y - before.y, last.x - before.x) * 180) / Math.PI;
  return `translate(${last.x} ${last.y}) rotate(${degrees})`;
}
