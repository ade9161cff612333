import { describe, expect, it } from 'vitest';
import { noDemand, type Demand } from '#proxy/common/contract/reports/function-demand.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import type { ScalePolicy } from './autoscaler.ts';
import { Scaling } from './scaling.ts';

const usual: ScalePolicy = {
  min: 0,
  max: 1000,
  metric: 'concurrency',
  target: 7,
  concurrency: 0,
  windowMs: 60_000,
  idleMs: 60_000,
};

interface Reports {
  readonly demand?: Partial<Demand>;
  readonly proxies?: number;
  readonly heartbeatMs?: number;
  readonly fleet?: string;
}

/** One revision behind two proxies. */
function scaled(start: number, changes: Partial<ScalePolicy> = {}) {
  const clock = new FakeClock();
  const scaling = new Scaling({ clock, expected: () => 2, changed: () => undefined });
  const labels = { namespace: 'shop', function: 'f', revision: 'f-00001' };
  const replicas = () => scaling.plan('f', [{ labels, policy: { ...usual, ...changes }, start }]).get('f-00001');
  replicas();
  /** Sends reports for `seconds`, and returns the number of replicas afterwards. */
  const after = (seconds: number, { demand, proxies = 2, heartbeatMs = 0, fleet = 'default' }: Reports = {}) => {
    const own = demand === undefined ? {} : { 'shop/f-00001': { ...noDemand, ...demand } };
    for (let ms = 0; ms < seconds * 1000; ms += 200) {
      clock.advance(200);
      scaling.onReport({ fleet, proxies, values: { '': { ...noDemand, idleMs: heartbeatMs }, ...own } });
    }
    return replicas();
  };
  return { clock, scaling, after };
}

describe('the autoscaler', () => {
  it('gives 35 parallel requests five replicas at a target of 10 and 70 %, and returns to min after the window', () => {
    const { after, scaling } = scaled(1, { min: 1 });
    expect(after(4, { demand: { load: 35.05 } })).toBe(5);
    expect(after(56, { demand: { load: 35 } })).toBe(5);
    expect(after(55)).toBe(5);
    expect(after(6)).toBe(1);
    expect(scaling.decisions.down).toBeGreaterThan(0);
  });

  it('scales up from zero on the first report of a waiting request, even if other proxies are silent', () => {
    expect(scaled(0).after(0.2, { demand: { load: 1, waiting: 1 }, proxies: 1 })).toBe(1);
  });

  it('starts all replicas that a burst needs at once, up to max', () => {
    const burst = { demand: { load: 50, waiting: 50 } };
    const { after } = scaled(0);
    expect([after(10), after(0.2, burst)]).toEqual([0, 8]);
    expect(scaled(0, { max: 3 }).after(0.2, burst)).toBe(3);
  });

  it('scales by rate, and by the queue behind a concurrency limit', () => {
    expect(scaled(1, { metric: 'rps', target: 100 }).after(4, { demand: { load: 1, rps: 250 } })).toBe(3);
    const queued = { demand: { load: 6, waiting: 5, rps: 6 } };
    expect(scaled(1, { metric: 'rps', target: 100, concurrency: 1 }).after(0.2, queued)).toBe(6);
  });

  it('keeps one replica until idleTimeout has passed since the last request', () => {
    const { after } = scaled(3, { windowMs: 10_000, idleMs: 30_000 });
    expect(after(20)).toBe(1);
    after(0.2, { demand: { rps: 0.1, idleMs: 500 } });
    expect([after(29), after(1)]).toEqual([1, 0]);
  });

  it('does not start again for a request that ended before a short idleTimeout', () => {
    const { after } = scaled(1, { idleMs: 1_000 });
    after(2, { demand: { load: 1 } });
    expect(after(5, { demand: { rps: 0.5, idleMs: 2_000 } })).toBe(0);
  });

  it.each<[string, Reports]>([
    ['a proxy does not report', { proxies: 1 }],
    ['the report of a proxy is old', { heartbeatMs: 5_000 }],
    ['only a runner reports', { fleet: 'functions/shop' }],
  ])('never scales down while %s, and then waits for a whole window', (_title, reports) => {
    const { after, scaling } = scaled(4);
    expect([after(300, reports), scaling.blocked()]).toEqual([4, 1]);
    expect([after(59), after(2), scaling.blocked()]).toEqual([4, 0, 0]);
  });

  it('does not count a period without reports as idle, such as after a change of leader', () => {
    const { after, clock } = scaled(4);
    after(50);
    clock.advance(600_000);
    expect([after(59), after(2)]).toEqual([4, 0]);
  });

  it('is not held up by a proxy that reconnects', () => {
    const { after } = scaled(4);
    expect([after(40), after(2, { proxies: 1 }), after(19)]).toEqual([4, 4, 0]);
  });
});
