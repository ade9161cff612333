import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { FleetParts, fleetOf } from './fleet-parts.ts';

const web = { fleet: fleetOf(['default']), topic: 'requests' } as const;

function world() {
  const clock = new FakeClock();
  const parts = new FleetParts(clock.now);
  const report = (name: string, connection: object, requests: number, place = web): void =>
    parts.take({ name, connection }, place, { values: { web: requests }, proxies: 1 });
  const sum = (): unknown => parts.merged().map(({ values, proxies }) => [values['web'], proxies]);
  return { clock, parts, report, sum };
}

describe('the report of a proxy in a fleet', () => {
  it('counts while the proxy is connected, however long it is silent, and for a while afterwards', () => {
    const { clock, parts, report, sum } = world();
    const [a, b] = [{}, {}];
    expect(sum()).toEqual([]);
    report('a', a, 1);
    report('b', b, 2);
    clock.advance(3_600_000);
    expect(sum()).toEqual([[3, 2]]);
    parts.leave('a', a);
    clock.advance(9_999);
    expect(sum()).toEqual([[3, 2]]);
    clock.advance(1);
    expect(sum()).toEqual([[2, 1]]);
  });

  it('counts once if the proxy reconnects before its old connection ends', () => {
    const { clock, parts, report, sum } = world();
    const [former, next] = [{}, {}];
    report('a', former, 1);
    report('a', next, 5);
    parts.leave('a', former);
    clock.advance(60_000);
    expect(sum()).toEqual([[5, 1]]);
  });

  it('is merged separately for each fleet', () => {
    const { parts, report } = world();
    report('a', {}, 1);
    report('b', {}, 2, { ...web, fleet: fleetOf(['other', 'default']) });
    expect(parts.merged().map(({ place, values }) => [place.fleet, values['web']])).toEqual([
      ['default', 1],
      ['default\nother', 2],
    ]);
  });
});
