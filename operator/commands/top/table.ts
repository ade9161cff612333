// The table of `top`, and the details of one row.

import { amount, bytes, duration, percent } from '#operator/admin/traffic/amounts.ts';
import { titleOf } from '#operator/resources/object.ts';
import type { MeshCall, TopPage, TopQuery, TopRow } from '#operator/admin/traffic/page.ts';
import type { Line } from './report.ts';

export interface TableLayout {
  readonly isWide: boolean;
  /** Columns of the terminal. */
  readonly width: number;
}

interface Column<Row = TopRow> {
  readonly title: string;
  readonly cell: (row: Row) => string;
  /** Texts are aligned left, numbers right. */
  readonly isText?: boolean;
  /** Left out on a terminal with fewer columns. */
  readonly needs?: number;
}

const windows = ['m1', 'm5', 'm15'] as const;
const percentiles = ['p25', 'p50', 'p75', 'p90', 'p95', 'p98', 'p99', 'p999'] as const;
const gap = '  ';
const bars = '▁▂▃▄▅▆▇█';

const callColumns: readonly Column<MeshCall>[] = [
  { title: 'FROM', cell: ({ from }) => from, isText: true },
  { title: 'TO', cell: ({ to }) => to, isText: true },
  { title: 'REQ/S', cell: ({ requests }) => (requests === 0 ? 'TCP' : amount(requests)) },
  { title: 'SUCCESS', cell: successOf },
  { title: 'MEAN', cell: ({ meanMs }) => (meanMs === null ? '-' : duration(meanMs)) },
  { title: 'P99', cell: ({ p99Ms }) => (p99Ms === null ? '-' : duration(p99Ms)) },
  { title: 'ENCRYPTED', cell: ({ isCleartext }) => (isCleartext ? 'no' : 'yes'), isText: true, needs: 80 },
];

/** The first line has the column titles, followed by one line per row. The view `routes` also lists the mesh's calls. */
export function tableLines({ rows, mesh }: TopPage, query: TopQuery, { isWide, width }: TableLayout): Line[] {
  const calls = mesh?.calls ?? [];
  const callLines = linesOf(callColumns, calls, { width, fails: ({ failures }) => failures > 0 });
  if (query.view === 'calls')
    return calls.length > 0 ? callLines : [{ text: 'No sidecar has reported a call of the last minute.' }];
  const below = query.view === 'routes' && calls.length > 0 ? [{ text: '' }, ...callLines] : [];
  if (rows.length === 0) return [{ text: `No ${query.view} had requests in the last 15 minutes.` }, ...below];
  const columns: Column[] = [
    { title: query.view.slice(0, -1).toUpperCase(), cell: ({ name }) => name, isText: true },
    { title: 'OBJECT', cell: ({ object }) => (object === null ? '-' : titleOf(object)), isText: true },
    ...(isWide ? wideColumns() : usualColumns(query)),
  ];
  return [...linesOf(columns, rows, { width, fails: ({ rates }) => rates.m1.failures > 0 }), ...below];
}

function linesOf<Row>(
  all: readonly Column<Row>[],
  rows: readonly Row[],
  { width, fails }: { readonly width: number; readonly fails: (row: Row) => boolean },
): Line[] {
  const columns = all.filter(({ needs = 0 }) => needs <= width);
  const cells = [columns.map(({ title }) => title), ...rows.map((row) => columns.map(({ cell }) => cell(row)))];
  const widths = fitted(
    columns.map((_, at) => Math.max(...cells.map((line) => line[at]?.length ?? 0))),
    width,
  );
  return cells.map((line, index): Line => {
    const text = line
      .map((cell, at) => (columns[at]?.isText === true ? cut(cell, widths[at] ?? 0) : cell.padStart(widths[at] ?? 0)))
      .join(gap)
      .trimEnd();
    const row = rows[index - 1];
    if (row === undefined) return { text, style: 'bold' };
    return fails(row) ? { text, style: 'red' } : { text };
  });
}

export function detailLines(row: TopRow): Line[] {
  const { name, object, rates, latency, totals } = row;
  const over = (key: 'requests' | 'errors' | 'failures'): string =>
    windows.map((one) => amount(rates[one][key])).join(' ');
  const times = latency === null ? ['-'] : percentiles.map((key) => `${labelOf(key)} ${amount(latency[key])}`);
  return [
    { text: `${name}${object === null ? '' : ` of ${titleOf(object)}`}`, style: 'bold' },
    { text: `1, 5, 15 min: ${over('requests')} req/s, ${over('errors')} errors/s, ${over('failures')} fail/s` },
    { text: `ms: ${times.join('  ')}` },
    {
      text: `${codesOf(row, 6)}; in all ${amount(totals.requests)} requests, ${bytes(totals.bytesIn)} in, ${bytes(totals.bytesOut)} out`,
    },
  ];
}

function usualColumns({ sort }: TopQuery): Column[] {
  return [
    { title: 'REQ/S', cell: ({ rates }) => amount(rates.m1.requests) },
    { title: '4XX', cell: ({ rates: { m1 } }) => percent(m1.errors - m1.failures, m1.requests) },
    { title: 'FAIL', cell: ({ rates: { m1 } }) => percent(m1.failures, m1.requests) },
    percentileColumn('p50'),
    percentileColumn('p99'),
    { title: `${sort.toUpperCase()} 15M`, cell: (row) => trendOf(row, sort), isText: true, needs: 100 },
    { title: 'CODES', cell: (row) => codesOf(row, 3), isText: true, needs: 130 },
  ];
}

function wideColumns(): Column[] {
  const rateColumns = (title: string, key: 'requests' | 'errors' | 'failures'): Column[] =>
    windows.map((one) => ({ title: `${title}:${one.slice(1)}M`, cell: ({ rates }) => amount(rates[one][key]) }));
  return [
    ...rateColumns('REQ/S', 'requests'),
    ...rateColumns('ERR/S', 'errors'),
    ...rateColumns('FAIL/S', 'failures'),
    ...percentiles.map(percentileColumn),
    { title: 'TOTAL', cell: ({ totals }) => amount(totals.requests) },
    { title: 'IN', cell: ({ totals }) => bytes(totals.bytesIn) },
    { title: 'OUT', cell: ({ totals }) => bytes(totals.bytesOut) },
    { title: 'CODES', cell: (row) => codesOf(row, Infinity), isText: true },
  ];
}

/** The share of successful calls. If any call has failed, the share is never rounded up to 100 %. */
function successOf({ requests, failures }: MeshCall): string {
  if (requests === 0) return '-';
  const share = percent(requests - failures, requests);
  return share === '100%' && failures > 0 ? '>99.9%' : share;
}

function percentileColumn(key: (typeof percentiles)[number]): Column {
  return {
    title: labelOf(key).toUpperCase(),
    cell: ({ latency }) => (latency === null ? '-' : duration(latency[key])),
  };
}

function labelOf(key: (typeof percentiles)[number]): string {
  return key === 'p999' ? 'p99.9' : key;
}

/** The most frequent first. Beyond `limit`, only 5xx statuses are listed, and `…` stands for the other codes. */
function codesOf({ codes }: TopRow, limit: number): string {
  const all = Object.entries(codes).toSorted((a, b) => b[1] - a[1]);
  const total = all.reduce((sum, [, count]) => sum + count, 0);
  const listed = all
    .filter(([code], rank) => rank < limit || Number(code) >= 500)
    .map(([code, count]) => `${code === '0' ? 'none' : code}:${percent(count, total)}`);
  return [...listed, ...(listed.length < all.length ? ['…'] : [])].join(' ') || '-';
}

/** One bar per minute, scaled to the row's maximum. */
function trendOf({ minutes }: TopRow, sort: TopQuery['sort']): string {
  const values = minutes.map((minute) => minute[sort === 'latency' ? 'meanMs' : sort] ?? 0);
  const highest = Math.max(...values);
  return values.map((value) => (value === 0 ? '·' : bars[Math.ceil((value / highest) * bars.length) - 1])).join('');
}

/** Narrows the first two columns, the wider one first, until the table fits. */
function fitted([first = 0, second = 0, ...rest]: readonly number[], width: number): number[] {
  const room = Math.max(16, width - rest.reduce((sum, one) => sum + one + gap.length, gap.length));
  const object = Math.min(second, Math.max(room - first, Math.floor(room / 2)));
  return [Math.min(first, room - object), object, ...rest];
}

/** Names differ most at their ends, so the middle is left out. */
function cut(text: string, width: number): string {
  if (text.length <= width) return text.padEnd(width);
  const head = Math.floor((width - 1) / 3);
  return `${text.slice(0, head)}…${text.slice(text.length - (width - 1 - head))}`;
}
