import { describe, expect, it, vi } from 'vitest';
import { bucketOf, middleOf } from '#proxy/common/contract/reports/histogram.ts';
import { latencyOf } from '#proxy/common/contract/reports/latency.ts';
import { maxAnswerBytes } from '#proxy/common/contract/messages.ts';
import type { FullQuery, TrafficQuery } from '#proxy/common/contract/reports/traffic.ts';
import { answerTraffic } from '#proxy/telemetry/traffic/answer-traffic.ts';
import { TrafficCounter } from '#proxy/telemetry/traffic/count-traffic.ts';
import { MeterTable } from '#proxy/telemetry/traffic/meter-table.ts';
import { maxStatusCodes } from '#proxy/telemetry/traffic/period.ts';
import { pageBytes, SeriesPages } from '#proxy/common/process/metrics/series.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { trafficOf } from '#proxy/runtime/main/fleet/traffic.ts';
import type { AskFleet } from '#operator/fleet/publish/ask-fleet.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { sumStats, type TrafficStats } from './stats.ts';
import { edgesOf } from './graph.ts';
import { readStats } from './read-stats.ts';

const listener = 'listener/default/*:80';
const routeOf = (name: string): string => `rule/HTTPServer/default/${name}/0#0`;

/** Proxies with two data threads each, which have been running for 20 minutes. */
function fleetOf(proxies = 1, budgetBytes = 64 * 1024 * 1024) {
  const clock = new FakeClock();
  const usage = { bytes: 0, dropped: 0 };
  const counted = (bytes: number, dropped: number): void => void Object.assign(usage, { bytes, dropped });
  const series = new SeriesPages(new SharedArrayBuffer(pageBytes));
  const tables = Array.from(
    { length: 2 * proxies },
    () => new MeterTable({ now: clock.now, timer: () => undefined, budgetBytes, counted }),
  );
  const counters = tables.map((table) => new TrafficCounter(table));
  clock.advance(1_200_000);
  const threadsOf = (proxy: number) => ({
    serving: 2,
    ask: <T>(_: string, query: unknown) =>
      Promise.all(
        tables
          .slice(2 * proxy, 2 * proxy + 2)
          .map((table) => answerTraffic({ table, series }, query as FullQuery) as T),
      ),
  });
  const askFleet: AskFleet = async (question, input) => {
    if (question !== 'traffic') return { answers: [], missing: [] };
    const values = await Promise.all(Array.from({ length: proxies }, (_one, at) => trafficOf(threadsOf(at), input)));
    const proxy = { proxy: 'p', session: '', replica: '', build: '', protocol: '' };
    return { answers: values.map((value) => ({ ...proxy, value })), missing: [] };
  };
  const read = (query: TrafficQuery) => readStats(askFleet, query);
  return {
    clock,
    usage,
    askFleet,
    threadsOf,
    read,
    sweep: () => tables[0]?.sweep(),
    deleteRoute: (name: string) => tables[0]?.noteDeleted(requestTo(name).rule),
    send(record: RequestRecord, times = 1, thread = 0): void {
      for (let n = 0; n < times; n++) counters[thread % counters.length]?.done(record);
    },
    async one(id: string): Promise<TrafficStats> {
      const [row] = (await read({ names: [id], history: true })).rows;
      if (row === undefined) throw new Error(`no figures for ${id}`);
      return row;
    },
  };
}

describe('latency', () => {
  it('is within 0.8 % from a microsecond to an hour', () => {
    let worst = 0;
    for (let ms = 0.001; ms < 3_600_000; ms *= 1.0003)
      worst = Math.max(worst, Math.abs(middleOf(bucketOf(ms)) / ms - 1));
    expect(worst).toBeLessThan(0.008);
  });

  it('has percentiles within 1 % over threads and proxies that see different requests', async () => {
    const fleet = fleetOf(3);
    const durations = Array.from({ length: 6000 }, (_, n) => 0.05 * 8 ** (n % 6) * (1 + ((n * 7919) % 1000) / 70));
    for (const [n, durationMs] of durations.entries()) fleet.send(requestTo('a', { durationMs }), 1, n);
    const sorted = durations.toSorted((a, b) => a - b);
    const { latency } = await fleet.one(listener);
    const ranks = { min: 1, p25: 1500, p50: 3000, p75: 4500, p95: 5700, p99: 5940, p999: 5994, max: 6000 };
    for (const [name, rank] of Object.entries(ranks)) {
      const ratio = (latency?.[name as keyof typeof ranks] ?? 0) / (sorted[rank - 1] ?? 0);
      expect(Math.abs(ratio - 1), name).toBeLessThan(0.01);
    }
  });

  it('keeps the percentiles of each of 15 minutes within 8 %, over threads and proxies', async () => {
    const fleet = fleetOf(2);
    const minutes = Array.from({ length: 20 }, (_, minute) => (minute % 7 > 3 && minute < 14 ? 0 : 1.5 ** minute));
    const read = async () => (await fleet.read({ names: [routeOf('a')], pastLatency: true })).rows[0]?.row.pastLatency;
    for (const durationMs of minutes) {
      fleet.clock.advance(60_000);
      await fleet.sweep();
      if (durationMs === 0) continue;
      fleet.send(requestTo('a', { durationMs }), 98);
      fleet.send(requestTo('a', { durationMs: 10 * durationMs }), 2, 3);
    }
    const past = (await read()) ?? [];
    expect(past).toHaveLength(15);
    for (const [age, histogram] of past.entries()) {
      const { p50 = 0, p99 = 0 } = latencyOf(histogram) ?? {};
      const sent = minutes.at(-1 - age) ?? 0;
      for (const ms of [p50, p99 / 10]) expect(Math.abs(ms - sent)).toBeLessThanOrEqual(0.08 * sent);
    }
    expect(await read()).toEqual(past);
    expect((await fleet.one(listener)).row.pastLatency).toBeUndefined();
  });

  it('forgets a slow request after two minutes, and leaves tunnels out', async () => {
    const fleet = fleetOf();
    fleet.send(requestTo('a', { durationMs: 5000, status: 504 }));
    fleet.clock.advance(61_000);
    fleet.send(requestTo('a'));
    expect((await fleet.one(listener)).codes).toEqual({ 200: 1, 504: 1 });
    fleet.clock.advance(60_000);
    fleet.send(requestTo('a', { durationMs: 600_000, status: 101 }));
    const { latency, codes } = await fleet.one(listener);
    expect(codes).toEqual({ 101: 1, 200: 1 });
    expect(latency?.max).toBeCloseTo(2, 1);
  });

  it.each([-5, Number.NaN, 0, 1e12])('accepts a duration of %d', async (durationMs) => {
    const fleet = fleetOf();
    fleet.send(requestTo('a', { durationMs }), 100);
    expect((await fleet.one(listener)).latency?.p50).toBeGreaterThan(0);
  });
});

describe('rates', () => {
  it('cover their windows, and the history shows when requests began to fail', async () => {
    const fleet = fleetOf();
    for (let second = 0; second < 2407; second++) {
      fleet.send(requestTo('a'), 4, second);
      if (second >= 2407 - 180) fleet.send(requestTo('a', { status: 503 }));
      if (second >= 2407 - 600) fleet.send(requestTo('a', { status: 404 }));
      fleet.clock.advance(1000);
    }
    const { rates, history, failingForSeconds, totals } = await fleet.one(routeOf('a'));
    for (const window of ['now', 'm1'] as const)
      expect(rates[window]).toMatchObject({ errors: 2, failures: 1, meanMs: expect.closeTo(2, 2) as number });
    expect(rates.m1.requests).toBeCloseTo(6, 1);
    expect(rates.m5.failures).toBeCloseTo(180 / 300, 2);
    expect(rates.m15.requests).toBeCloseTo(4 + 780 / 900, 2);
    expect(history).toHaveLength(60);
    expect(history.reduce((sum, { requests }) => sum + requests, 0) / 60).toBeCloseTo(rates.m15.requests, 2);
    expect(failingForSeconds).toBeGreaterThanOrEqual(180);
    expect(failingForSeconds).toBeLessThanOrEqual(195);
    expect(totals).toMatchObject({ requests: 4 * 2407 + 780, errors: 780, bytesOut: 110 * (4 * 2407 + 780) });
    fleet.clock.advance(80_000);
    expect(await fleet.one(routeOf('a'))).toMatchObject({ failingForSeconds: null, rates: { m1: { requests: 0 } } });
  });

  it('do not change when the wall clock jumps', async () => {
    const fleet = fleetOf();
    for (const time of [0, 4e12, -1e9]) fleet.send(requestTo('a', { time }), 20);
    using _ = vi.spyOn(Date, 'now').mockReturnValue(0);
    expect((await fleet.one(listener)).rates.m1.requests).toBe(1);
  });

  it.each([
    { status: 404, error: 'NoRoute', errors: 1, failures: 0 },
    { status: 499, error: 'ClientAbort', errors: 1, failures: 0 },
    { status: 200, error: 'ClientAbort', errors: 0, failures: 0 },
    { status: 200, error: 'UpstreamReset', errors: 1, failures: 1 },
    { status: 0, error: 'ConnectFailed', errors: 1, failures: 1 },
    { status: 429, error: 'PoolRateLimited', errors: 1, failures: 0 },
  ] as const)('count $status $error as $errors error and $failures failure', async ({ status, error, ...expected }) => {
    const fleet = fleetOf();
    fleet.send(requestTo('a', { status, error }), 60);
    expect((await fleet.one(listener)).rates.m1).toMatchObject(expected);
  });

  it('blame the filter that ended the flow', async () => {
    const fleet = fleetOf();
    const steps = [
      { node: 'a#b', result: 'miss', durationMs: 1 },
      { node: 'limit', result: 'rateLimited', durationMs: 1 },
    ];
    fleet.send(requestTo('a', { status: 429, traces: [{ pipeline: 'a', unit: 'pipeline/default/a', steps }] }));
    expect(await fleet.one('pipeline/default/a#a#b')).toMatchObject({ totals: { errors: 0 }, codes: { miss: 1 } });
    expect((await fleet.one('pipeline/default/a#limit')).totals.errors).toBe(1);
  });
});

describe('lists', () => {
  it('have exact numbers for a top entry that another thread or proxy has left out', async () => {
    const fleet = fleetOf(2);
    fleet.send(requestTo('busy'), 100, 0);
    for (const thread of [1, 2, 3]) {
      fleet.send(requestTo('busy'), 1, thread);
      fleet.send(requestTo(`other${thread}`), 5, thread);
    }
    const { rows, isCut } = await fleet.read({ kinds: ['route'], limit: 1 });
    expect(rows.map(({ id, totals }) => [id, totals.requests])).toEqual([[routeOf('busy'), 103]]);
    expect(isCut).toBe(true);
  });

  it.each([
    ['requests', 'busy'],
    ['errors', 'refusing'],
    ['failures', 'broken'],
    ['latency', 'slow'],
  ] as const)('when sorted by %s, start with %s', async (sort, first) => {
    const fleet = fleetOf();
    for (let n = 0; n < 30; n++) fleet.send(requestTo(`quiet${n}`));
    fleet.send(requestTo('busy'), 50);
    fleet.send(requestTo('refusing', { status: 403 }), 9);
    fleet.send(requestTo('broken', { status: 500 }), 2);
    fleet.send(requestTo('slow', { durationMs: 900 }));
    expect((await fleet.read({ kinds: ['route'], sort, limit: 2 })).rows[0]?.id).toBe(routeOf(first));
  });

  it('name the proxies that are missing, and are merged once for viewers who share an answer', async () => {
    const fleet = fleetOf(2);
    for (const thread of [0, 2]) fleet.send(requestTo('a'), 1, thread);
    const { answers } = await fleet.askFleet('traffic', {});
    const shared = {
      answers: answers.map((one, at) => (at === 0 ? one : { ...one, value: { rows: 1 } })),
      missing: [],
    };
    const askFleet: AskFleet = () => Promise.resolve(shared);
    const result = await readStats(askFleet);
    expect(result).toMatchObject({ proxies: 1, missing: [{ who: 'proxy p' }] });
    expect(result.rows[0]?.totals.requests).toBe(1);
    expect(await readStats(askFleet)).toBe(result);
  });

  it('select what belongs to a unit', async () => {
    const fleet = fleetOf();
    for (const name of ['a', 'b']) fleet.send(requestTo(name));
    const kinds = async (unit: string) => (await fleet.read({ under: [unit] })).rows.map(({ kind }) => kind);
    expect(await kinds('owner/HTTPServer/default/a')).toEqual(['owner', 'route']);
    expect(await kinds('pipeline/default/a')).toEqual(['pipeline', 'filter', 'pool']);
    expect(sumStats((await fleet.read({ kinds: ['pool'] })).rows)?.totals.requests).toBe(2);
  });

  it('go on when a route gets another pipeline', async () => {
    const fleet = fleetOf();
    fleet.send(requestTo('a'), 7);
    fleet.send(requestTo('a', { pipeline: '', status: 413 }));
    expect((await fleet.one(routeOf('a'))).totals.requests).toBe(8);
    fleet.send(requestTo('a', { pipeline: 'pipeline/default/new' }));
    expect((await fleet.one(routeOf('a'))).row).toMatchObject({
      pipeline: 'pipeline/default/new',
      totals: { requests: 9 },
    });
  });

  it('make a graph in which a route on two listeners has two edges', async () => {
    const fleet = fleetOf();
    fleet.send(requestTo('a'), 60);
    fleet.send(requestTo('a', { listener: 'listener/tls', owner: 'owner/tls' }), 120);
    const edges = edgesOf((await fleet.read({ kinds: ['listener', 'route', 'pipeline', 'pool', 'endpoint'] })).rows);
    const pool = 'upstream/default/a/proxy/main';
    expect(edges.map(({ from, to, rates }) => `${from} ${to} ${rates.m1.requests}`).toSorted()).toEqual([
      `${listener} ${routeOf('a')} 1`,
      `listener/tls ${routeOf('a')} 2`,
      `pipeline/default/a ${pool} 3`,
      `${routeOf('a')} pipeline/default/a 3`,
      `${pool} ${pool}#10.0.0.1:80 3`,
    ]);
  });
});

describe('limits', () => {
  it('drop the quietest entries at the budget, report that, and make room for a route that becomes busy', async () => {
    const budget = 500_000;
    const fleet = fleetOf(1, budget);
    fleet.send(requestTo('broken', { status: 503 }));
    fleet.send(requestTo('busy'), 1000);
    for (let n = 0; n < 2000; n++) fleet.send(requestTo(`quiet${n}`));
    await fleet.sweep();
    expect(fleet.usage.bytes).toBeLessThan(budget * 0.95);
    expect(fleet.usage.dropped).toBeGreaterThan(0);
    for (let step = 0; step < 3; step++) {
      fleet.send(requestTo('late'), 100);
      for (let n = 0; n < 2000; n++) fleet.send(requestTo(`quiet${n}`));
      fleet.clock.advance(15_000);
      await fleet.sweep();
      expect(fleet.usage.bytes).toBeLessThan(budget);
    }
    const { rows, isPartial } = await fleet.read({ kinds: ['route'], limit: 2 });
    expect(rows.map(({ totals }) => totals.requests)).toEqual([1000, 300]);
    expect(isPartial).toBe(true);
    expect((await fleet.one(listener)).totals.requests).toBe(9301);
    expect((await fleet.one(routeOf('broken'))).totals.errors).toBe(1);
    fleet.clock.advance(920_000);
    await fleet.sweep();
    expect(fleet.usage.bytes).toBe(0);
    expect(await fleet.read({})).toMatchObject({ rows: [], isPartial: false });
  });

  it('forget a deleted route after a minute, unless the route has failed or is served again', async () => {
    const fleet = fleetOf();
    const routesAfter = async (ms: number) => {
      fleet.clock.advance(ms);
      await fleet.sweep();
      const { rows, isPartial } = await fleet.read({ kinds: ['route'] });
      expect(isPartial).toBe(false);
      return rows.map(({ id }) => id).toSorted();
    };
    const names = ['back', 'failed', 'gone', 'quiet'];
    for (const name of names) fleet.send(requestTo(name, { status: name === 'failed' ? 503 : 429 }));
    for (const name of ['back', 'failed', 'gone']) fleet.deleteRoute(name);
    expect(await routesAfter(60_000)).toEqual(names.map(routeOf));
    fleet.send(requestTo('back'));
    expect(await routesAfter(15_000)).toEqual(['back', 'failed', 'quiet'].map(routeOf));
    expect(await routesAfter(800_000)).toEqual(['back', 'failed', 'quiet'].map(routeOf));
  });

  it('count codes beyond the limit together', async () => {
    const fleet = fleetOf();
    for (let status = 200; status < 1000; status++) fleet.send(requestTo('a', { status }));
    const { codes } = await fleet.one(listener);
    expect([Object.keys(codes).length, codes['other']]).toEqual([maxStatusCodes + 1, 800 - maxStatusCodes]);
  });

  it('truncate a response to its maximum size, and keep the top entries of every kind', async () => {
    const fleet = fleetOf();
    for (let n = 0; n < 100; n++) fleet.send(requestTo(`${'ü'.repeat(200)}${n}`));
    const answer = await trafficOf(fleet.threadsOf(0), { limit: 200, history: true });
    expect(Buffer.byteLength(JSON.stringify(answer))).toBeLessThan(maxAnswerBytes);
    expect([answer.isCut, new Set(answer.rows.map(({ kind }) => kind)).size]).toEqual([true, 7]);
  });

  it('refuse a query that is too large, and report a silent thread', async () => {
    const threads = fleetOf().threadsOf(0);
    await expect(trafficOf(threads, { limit: 1e6 })).rejects.toThrow('limit');
    expect((await trafficOf({ ...threads, serving: 3 }, {})).isPartial).toBe(true);
  });
});
