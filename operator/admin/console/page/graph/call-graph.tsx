// Draws which services of the mesh call each other. A service has the color of the calls that it gets.

import { useMemo } from 'preact/hooks';
import type { CallRow } from '#operator/admin/console/api.ts';
import { failureShare, rate, toneOf } from '../format.ts';
import { Scroller } from '../parts/basics.tsx';
import { linkTo } from '../state/address.ts';
import { EdgeStats } from './edge-stats.tsx';
import { arrowAtEnd, curveThrough, layOut, placeAt, type Box, type Point } from './layered-layout.ts';

export function CallGraphView({ rows }: { readonly rows: readonly CallRow[] }) {
  // Sorted by name, so that services stay in place while their rates change.
  const calls = rows.toSorted((a, b) => a.from.localeCompare(b.from) || a.to.localeCompare(b.to));
  const ends = calls.flatMap(({ from, to }) => [from, to]);
  const nodes = [...new Set(ends)].map((id) => ({ id, width: 150, height: 46 }));
  const links = calls.map(({ from, to }) => ({ from, to, width: 100, height: 40 }));
  const { boxes, lines, width, height } = useMemo(() => layOut(nodes, links, { ranksep: 64 }), [ends.join()]);
  return (
    <Scroller title="Graph of calls">
      <div class="flow" style={{ width: `${width}px`, height: `${height}px` }}>
        <svg width={width} height={height} aria-hidden="true">
          {calls.map((call, index) => {
            const { points: laidOut = [], x = 0, y = 0 } = lines[index] ?? {};
            const own = boxes.find(({ id }) => id === call.from && id === call.to);
            const points = own === undefined ? levelAt(laidOut, { x, y }) : loopBelow(own, y);
            return (
              <g class={`edge ${toneOf(call)}`}>
                <path
                  d={curveThrough(points)}
                  stroke-width={1.75}
                  stroke-dasharray={call.isCleartext ? '6 4' : undefined}
                />
                <path class="arrow" d="M0 0l-8 -4v8z" transform={arrowAtEnd(points)} />
                {call.rate > 0 && <EdgeStats traffic={call} ms={call.meanMs} x={x} y={y} />}
              </g>
            );
          })}
        </svg>
        {boxes.map(({ id, ...box }) => {
          const incoming = calls.filter(({ to }) => to === id);
          const sum = (field: 'rate' | 'failureRate'): number => incoming.reduce((all, call) => all + call[field], 0);
          const tone = toneOf({ rate: sum('rate') || 1, errorRate: 0, failureRate: sum('failureRate') });
          const [name, namespace] = id.split('/').toReversed();
          return (
            <a
              key={id}
              class={`node ${tone}`}
              title={id}
              style={placeAt(box)}
              href={id === 'gateway' ? linkTo('traffic') : linkTo('mesh', { q: id })}
            >
              <strong>{name}</strong>
              <small>{namespace}</small>
              <span class="unseen">
                {incoming.map(
                  (call) =>
                    `Called by ${call.from}${call.isCleartext ? ' in cleartext' : ''}: ${rate(call.rate)}, ${failureShare(call)} failed. `,
                )}
              </span>
            </a>
          );
        })}
      </div>
    </Scroller>
  );
}

/** Makes an edge pass between the two lines of its label. */
function levelAt(points: readonly Point[], { x, y }: Point): Point[] {
  const reach = (points[0]?.x ?? 0) < x ? 56 : -56;
  return points.flatMap((point) =>
    point.x === x ? [-1, -0.6, 0.6, 1].map((at) => ({ x: x + at * reach, y })) : point,
  );
}

/** The layout leaves room for an edge from a service to itself, but its points do not touch the box. */
function loopBelow({ x, y, height }: Box, bottom: number): Point[] {
  return [60, 60, 40, -40, -60, -60].map((dx, index) => ({ x: x + dx, y: index % 5 === 0 ? y + height / 2 : bottom }));
}
