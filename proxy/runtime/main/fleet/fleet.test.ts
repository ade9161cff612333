import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { fleetIntervalMs } from '#proxy/common/contract/reports/fleet-topics.ts';
import { Fleet } from './fleet.ts';
import { LastMinute } from '../metrics/last-minute.ts';

describe('a member of a fleet', () => {
  it('reports as soon as it connects to an operator, and then regularly', () => {
    const clock = new FakeClock();
    const fleet = new Fleet(clock);
    const reported: unknown[] = [];
    let requests = 1;
    fleet.reports('requests', () => ({ web: requests++ }));
    fleet.report = (topic, payload) => reported.push([topic, payload]) > 0;
    fleet.connected();
    clock.advance(2 * fleetIntervalMs);
    expect(reported).toEqual([1, 2, 3].map((web) => ['requests', { web }]));
    fleet[Symbol.dispose]();
    expect(clock.pending).toBe(0);
  });

  it('keeps the last state that it received, and reports its age', () => {
    const clock = new FakeClock();
    const fleet = new Fleet(clock);
    expect(fleet.state('requests')).toBeNull();
    fleet.receive('requests', { values: { web: 7 }, proxies: 3 });
    clock.advance(600_000);
    fleet.receive('requests', { values: { web: 'broken' }, proxies: 3 });
    fleet.receive('of a later version', { values: {}, proxies: 3 });
    expect(fleet.states()).toEqual({ requests: { values: { web: 7 }, proxies: 3, ageMs: 600_000 } });
  });
});

it('counts the requests of the last minute, even when a counter is reset', () => {
  const clock = new FakeClock();
  let counts = new Map([['web', 100]]);
  const minute = new LastMinute(() => counts, clock.now);
  const at = (ms: number, count: number): Record<string, number> => {
    clock.advance(ms);
    counts = new Map([['web', count]]);
    return minute.growth();
  };
  expect(at(1_000, 110)).toEqual({ web: 10 });
  for (let second = 5; second < 60; second += 5) at(5_000, 110 + second);
  expect(at(4_000, 170)).toEqual({ web: 70 });
  expect(at(6_000, 170)).toEqual({ web: 55 });
  expect(at(60_000, 170)).toEqual({ web: 0 });
  expect(at(5_000, 4)).toEqual({ web: 4 });
});
