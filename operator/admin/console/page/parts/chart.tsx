// A time series. Its legend shows the values under the pointer, and otherwise the newest ones.

import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { clock, count } from '../format.ts';
import { useCell } from '../state/cell.ts';
import { isDark } from '../state/theme.ts';
import { useWidth } from './use-width.ts';

export interface Line<Point> {
  readonly label: string;
  /** The name of a custom property of the style sheet. */
  readonly color: 'accent' | 'muted' | 'ok' | 'refused' | 'error';
  readonly of: (point: Point) => number | null;
}

/** An event, drawn as a vertical line with a link at its top. */
export interface Mark {
  readonly time: number;
  readonly tone: string;
  readonly text: string;
  readonly link: string;
}

interface ChartProps<Point> {
  readonly title: string;
  readonly lines: readonly Line<Point>[];
  readonly format: (value: number) => string;
  readonly history: readonly Point[];
  readonly marks?: readonly Mark[];
  /** Covers the chart while it has nothing to show. */
  readonly note: string | false;
}

/** Sizes are in pixels. */
const height = 112;
const axisWidth = 64;
const rightPadding = 24;
const wholeSteps = Array.from({ length: 10 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat();

export function Chart<Point extends { readonly time: number }>({
  title,
  lines,
  format,
  history,
  marks = [],
  note,
}: ChartProps<Point>) {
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
  }, [lines, width, dark]);
  useLayoutEffect(() => {
    // A red line along the axis would look like a problem.
    const series = lines
      .map(({ of }) => history.map(of))
      .map((values, index) => (index === 0 || values.some(Boolean) ? values : values.map(() => null)));
    plot.current?.setData([history.map(({ time }) => time), ...series]);
  }, [history, width, dark]);
  const point = history.at(pointed ?? -1);
  const [start, end] = timeRange(history[0]?.time ?? 0, history.at(-1)?.time ?? 0);
  const leftOf = (time: number): number =>
    axisWidth + Math.min(1, (time - start) / (end - start)) * (width - axisWidth - rightPadding);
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
        {note !== false && <p class="chart-note">{note}</p>}
        {note === false &&
          marks
            .filter(({ time }) => time >= start)
            .toReversed()
            .map(({ time, tone, text, link }) => (
              <a
                key={link}
                class={`mark ${tone}`}
                href={link}
                title={text}
                aria-label={text}
                style={{ left: `${leftOf(time)}px` }}
              />
            ))}
      </div>
    </section>
  );
}

/** The range of the time axis. If the chart has only one point, the axis covers the minute before that point. */
function timeRange(first: number, last: number): [number, number] {
  return [first === last ? last - 60_000 : first, last];
}

function optionsOf(
  lines: readonly Line<never>[],
  format: (value: number) => string,
): Omit<uPlot.Options, 'width' | 'height'> {
  // A canvas cannot use custom properties by itself.
  const style = getComputedStyle(document.documentElement);
  const colorOf = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  const axis = { stroke: colorOf('muted'), font: `11px ${style.fontFamily}`, ticks: { show: false } };
  return {
    ms: 1,
    padding: [10, rightPadding, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: (_plot, first, last) => timeRange(first, last) },
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.1 : 1] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        incrs: [5, 15, 30, 60, 120, 300, 600].map((seconds) => seconds * 1000),
        grid: { show: false },
        values: (_plot, times) => times.map((time) => clock(time).replace(/:00$/, '')),
      },
      {
        ...axis,
        size: axisWidth,
        space: 28,
        ...(format === count && { incrs: wholeSteps }),
        grid: { stroke: colorOf('line'), width: 1 },
        values: (_plot, values) => values.map(format),
      },
    ],
    series: [
      {},
      ...lines.map(({ color }, index) => ({
        stroke: colorOf(color),
        ...(index === 0 && { fill: `${colorOf(color)}1c` }),
        dash: color === 'refused' ? [5, 3] : [],
        width: 1.5,
        points: { size: 4 },
      })),
    ],
  };
}
