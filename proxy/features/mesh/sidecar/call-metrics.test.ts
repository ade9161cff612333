import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { meshUnit } from '#proxy/common/contract/units/names.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { CallMetrics, forgetPeerAfterMs, maxPeers } from './call-metrics.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function sidecar() {
  const metrics = new CallMetrics({ namespace: 'shop', name: 'orders' }, 'outgoing');
  const done = (fields: object) =>
    metrics.done({ method: 'GET', status: 200, durationMs: 1, upstreams: [], ...fields } as unknown as RequestRecord);
  /** The values of one metric, by one of its labels. */
  const scrape = (metric: string, label: string) => {
    const samples = [...metrics.render('prometheus')]
      .join('')
      .matchAll(new RegExp(`^${metric}\\{.*?${label}="(.*?)".* (.*)$`, 'gm'));
    return Object.fromEntries(Array.from(samples, ([, name, value]) => [name, Number(value)]));
  };
  return {
    calledBy: (caller: string) => done({ listener: 'incoming', peer: { tls: { meshId: workloadId('shop', caller) } } }),
    callCanary: (canary: string) =>
      done({
        listener: 'outgoing',
        pipeline: meshUnit('pipeline', 'shop', 'stock', 'outgoing'),
        upstreams: [{ upstream: 'pools[1]', title: `shop/stock#canary#${canary}` }],
      }),
    requestsBy: (label: string) => scrape('easegress_mesh_requests_total', label),
    fill: () => scrape('easegress_mesh_metrics_table_fill_ratio', 'direction'),
  };
}

it('counts calls under the current name of a canary that has taken the place of another', () => {
  const { callCanary, requestsBy } = sidecar();
  for (const canary of ['march', 'april', 'april']) callCanary(canary);
  expect(requestsBy('canary')).toEqual({ march: 1, april: 2 });
});

it('forgets a caller after a day without calls, and no sooner', () => {
  const { calledBy, requestsBy } = sidecar();
  for (const caller of ['rare', 'steady']) calledBy(caller);
  requestsBy('source_service');
  vi.advanceTimersByTime(forgetPeerAfterMs.usually - 1);
  calledBy('steady');
  expect(requestsBy('source_service')).toEqual({ rare: 1, steady: 2 });
  vi.advanceTimersByTime(1);
  expect(requestsBy('source_service')).toEqual({ steady: 2 });
  calledBy('rare');
  expect(requestsBy('source_service')).toEqual({ rare: 1, steady: 2 });
});

it('counts new callers as `other` only while its table is full of recent ones', () => {
  const { calledBy, requestsBy, fill } = sidecar();
  for (let number = 0; number < maxPeers; number++) calledBy(`preview-${number}`);
  for (const caller of ['late', 'preview-0']) calledBy(caller);
  expect(requestsBy('source_service')).toMatchObject({ other: 1, 'preview-0': 2 });
  expect(fill()).toEqual({ incoming: 1, outgoing: 0 });
  vi.advanceTimersByTime(forgetPeerAfterMs.whenFull);
  for (const caller of ['preview-0', 'late']) calledBy(caller);
  expect(requestsBy('source_service')).toEqual({ late: 1, 'preview-0': 3 });
  expect(fill()).toEqual({ incoming: 2 / maxPeers, outgoing: 0 });
});
