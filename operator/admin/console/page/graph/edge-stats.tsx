import type { Rate } from '#operator/admin/console/api.ts';
import { duration, failureShare, rate, refusalRate, share } from '../format.ts';
import type { Point } from './layered-layout.ts';

export function EdgeStats({ traffic, ms, x, y }: Point & { readonly traffic: Rate; readonly ms: number | null }) {
  return (
    <>
      <text x={x} y={y - 7}>
        {rate(traffic.rate)}
        {traffic.failureRate > 0 && <tspan class="failed">{` ✕ ${failureShare(traffic)}`}</tspan>}
        {traffic.failureRate === 0 && refusalRate(traffic) > 0 && (
          <tspan class="refused">{` ⊘ ${share(refusalRate(traffic), traffic.rate)}`}</tspan>
        )}
      </text>
      {ms !== null && (
        <text class="latency" x={x} y={y + 15}>
          {duration(ms)}
        </text>
      )}
    </>
  );
}

export function StatsLegend({ latency }: { readonly latency: string }) {
  return (
    <>
      Rate and {latency} · <span class="toned error">✕ failed (5xx)</span> ·{' '}
      <span class="toned refused">⊘ refused (4xx) or unanswered</span>
    </>
  );
}
