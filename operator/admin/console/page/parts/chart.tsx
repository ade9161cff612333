// A time series. Its legend shows the values under the pointer, and otherwise the newest ones.

import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { HistoryPoint } from '#operator/admin/console/api.ts';
import { clock } from '../format.ts';
import { useCell } from '../state/cell.ts';
import { isDark } from '../state/theme.ts';
import { useWidth } from './use-width.ts';

export interface Line {
  readonly label: string;
  /** The name of a custom property of the style sheet. */
  readonly color: 'accent' | 'warning' | 'error';
  readonly of: (point: HistoryPoint) => number | null;
}

interface ChartProps {
  readonly title: string;
  readonly lines: readonly Line[];
  readonly format: (value: number) => string;
  readonly history: readonly HistoryPoint[];
}

const height = 132;

export function Chart({ title, lines, format, history }: ChartProps) {
  const holder = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const width = useWidth(holder);
  const dark = useCell(isDark);
  useLayoutEffect(() => {
    if (holder.current === null || width === 0) return;
    const hooks = { setCursor: [({ cursor }: uPlot) => setPointed(cursor.idx ?? null)] };
    const created = new uPlot({ ...optionsOf(lines, format), width, height, hooks }, [[]], holder.current);
    plot.current = created;
    return () => created.destroy();
  }, [width, dark]);
  useLayoutEffect(() => {
    // A red line along the axis would look like a problem.
    const series = lines
      .map(({ of }) => history.map(of))
      .map((values) => (values.some(Boolean) ? values : values.map(() => null)));
    plot.current?.setData([history.map(({ time }) => time), ...series]);
  }, [history, width, dark]);
  const point = history.at(pointed ?? -1);
  return (
    <section class="card">
      <header>
        <h2>{title}</h2>
        <div class="row muted">
          {pointed !== null && point !== undefined && clock(point.time)}
          {lines.map(({ label, color, of }) => {
            const value = point === undefined ? null : of(point);
            return <span class={`legend ${color}`}>{`${label} ${value === null ? '–' : format(value)}`}</span>;
          })}
        </div>
      </header>
      <div class="chart-area">
        <div class="chart" ref={holder} role="img" aria-label={`${title} over time`} />
        {!history.some(({ rate }) => rate > 0) && <p class="chart-note">Waiting for requests</p>}
      </div>
    </section>
  );
}

function optionsOf(lines: readonly Line[], format: ChartProps['format']): Omit<uPlot.Options, 'width' | 'height'> {
  // A canvas cannot use custom properties by itself.
  const style = getComputedStyle(document.documentElement);
  const colorOf = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  const axis = { stroke: colorOf('muted'), font: `11px ${style.fontFamily}`, ticks: { show: false } };
  return {
    ms: 1,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: { y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.1 : 1] } },
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        grid: { show: false },
        values: (_plot, times) => times.map((time) => clock(time).replace(/:00$/, '')),
      },
      {
        ...axis,
        size: 64,
        space: 28,
        grid: { stroke: colorOf('line'), width: 1 },
        values: (_plot, values) => values.map(format),
      },
    ],
    series: [
      {},
      ...lines.map(({ color }) => ({
        stroke: colorOf(color),
        fill: `${colorOf(color)}1c`,
        width: 1.5,
        points: { size: 4 },
      })),
    ],
  };
}
