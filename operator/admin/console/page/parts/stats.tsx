// The stats of one node of the traffic graph, or of all traffic.

import type { HistoryPoint, NodeStats, Percentile, WindowName } from '#operator/admin/console/api.ts';
import { bytes, clock, count, duration, failureShare, rate, refusalRate, toneOf } from '../format.ts';
import { linkTo } from '../state/address.ts';
import { Card, Facts } from './basics.tsx';
import { Chart, type Line, type Mark } from './chart.tsx';

const rateLines: readonly Line<HistoryPoint>[] = [
  { label: 'All', color: 'accent', of: (point) => point.rate },
  { label: '4xx', color: 'refused', of: refusalRate },
  { label: 'Failed', color: 'error', of: (point) => point.failureRate },
];
const meanLines: readonly Line<HistoryPoint>[] = [{ label: 'Mean', color: 'accent', of: (point) => point.meanMs }];
const percentileLines: readonly Line<NodeStats['percentiles'][number]>[] = [
  { label: 'P50', color: 'accent', of: ({ latency }) => latency?.p50 ?? null },
  { label: 'P95', color: 'ok', of: ({ latency }) => latency?.p95 ?? null },
  { label: 'P99', color: 'muted', of: ({ latency }) => latency?.p99 ?? null },
];

const leastPoints = 9;

export function StatsSummary({
  stats,
  window,
  marks,
}: {
  readonly stats: NodeStats;
  readonly window: WindowName;
  readonly marks: readonly Mark[];
}) {
  const { windows, latency, requests } = stats;
  // The charts begin with the first request, so that new traffic does not end up in a corner.
  const first = stats.history.findIndex((point) => point.rate > 0);
  const history = stats.history.slice(Math.max(0, Math.min(first, stats.history.length - leastPoints)));
  const minutes = stats.percentiles.filter(
    ({ time, latency: known }) => known !== null || time >= (history[0]?.time ?? 0),
  );
  // The current minute may have only just begun.
  if (minutes.at(-1)?.latency === null) minutes.pop();
  const note = first < 0 && 'Waiting for requests';
  const rates = windows[window];
  return (
    <div class="summary">
      <dl class="card tiles">
        <Tile name="Requests" value={rate(rates.rate)} note={`${count(requests)} in total`} />
        <Tile name="Failed" value={failureShare(rates)} note={failureNote(stats)} tone={toneOf(rates)} />
        <Tile name="Median" value={duration(latency?.p50 ?? null)} note={`P75 ${duration(latency?.p75 ?? null)}`} />
        <Tile name="P99" value={duration(latency?.p99 ?? null)} note={`P99.9 ${duration(latency?.p999 ?? null)}`} />
      </dl>
      <Chart title="Rate" lines={rateLines} format={rate} history={history} marks={marks} note={note} />
      {minutes.length > 0 ? (
        <Chart title="Latency" lines={percentileLines} format={duration} history={minutes} marks={marks} note={note} />
      ) : (
        <Chart title="Latency" lines={meanLines} format={duration} history={history} marks={marks} note={note} />
      )}
    </div>
  );
}

export function Tile(props: {
  readonly name: string;
  readonly value: string;
  readonly note: string;
  readonly tone?: string;
}) {
  return (
    <div class={props.tone}>
      <dt>{props.name}</dt>
      <dd class="value">{props.value}</dd>
      <dd class="muted">{props.note}</dd>
    </div>
  );
}

function failureNote({ failingForSeconds, history }: NodeStats): string {
  if (failingForSeconds === null) {
    const last = history.findLast(({ failureRate }) => failureRate > 0);
    return last === undefined ? 'none recently' : `last at about ${clock(last.time).slice(0, 5)}`;
  }
  const minutes = Math.round(failingForSeconds / 60);
  // The history only goes back 15 minutes.
  if (minutes >= 15) return 'for 15 min or more';
  return failingForSeconds < 60 ? 'for less than 1 min' : `for ${minutes} min`;
}

const percentiles: readonly (readonly [Percentile, string])[] = [
  ['p25', 'P25'],
  ['p50', 'P50'],
  ['p75', 'P75'],
  ['p95', 'P95'],
  ['p98', 'P98'],
  ['p99', 'P99'],
  ['p999', 'P99.9'],
];

export function StatsDetails({ stats }: { readonly stats: NodeStats }) {
  const { latency, codes, windows } = stats;
  const rates = (name: WindowName): string => `${rate(windows[name].rate)}, ${rate(windows[name].errorRate)} errors`;
  // Proxies do not count bytes for attached pipelines.
  const hasBytes = stats.bytesIn + stats.bytesOut > 0;
  const none = <p class="padded muted">No recent requests.</p>;
  const times = percentiles.map(([key, name]) => ({ name, value: latency?.[key] ?? 0, tone: '' }));
  const statuses = Object.entries(codes).map(([name, value]) => ({
    name,
    value,
    tone: Number(name) >= 500 ? 'error' : Number(name) >= 400 ? 'refused' : 'ok',
    ...(name !== 'passed' && { link: linkTo('live', { filter: `status == ${name}` }) }),
  }));
  return (
    <div class="columns">
      <Card title="Percentiles">{latency === null ? none : <Bars bars={times} format={duration} />}</Card>
      <Card title="Status codes" aside="last one to two minutes">
        {statuses.length === 0 ? none : <Bars bars={statuses} format={count} />}
      </Card>
      <Card title="Rates and totals">
        <Facts
          facts={[
            ['1 minute', rates('1m')],
            ['5 minutes', rates('5m')],
            ['15 minutes', rates('15m')],
            ['Requests', count(stats.requests)],
            ['Errors (4xx and 5xx)', count(stats.errors)],
            ['Received', hasBytes ? bytes(stats.bytesIn) : ''],
            ['Sent', hasBytes ? bytes(stats.bytesOut) : ''],
          ]}
        />
      </Card>
    </div>
  );
}

interface Bar {
  readonly name: string;
  readonly value: number;
  readonly tone: string;
  readonly link?: string;
}

function Bars({ bars, format }: { readonly bars: readonly Bar[]; readonly format: (value: number) => string }) {
  const highest = Math.max(Number.MIN_VALUE, ...bars.map(({ value }) => value));
  return (
    <ul class="bars">
      {bars.map(({ name, value, tone, link }) => (
        <li key={name} class={tone}>
          {link === undefined ? <span>{name}</span> : <a href={link}>{name}</a>}
          <span class="length" style={{ width: `${(100 * value) / highest}%` }} />
          <span class="number">{format(value)}</span>
        </li>
      ))}
    </ul>
  );
}
