// The topic `functions` on its way from a proxy to the leader, on a fake clock.

import { expect, it } from 'vitest';
import { demandOf, type FleetValues } from '#proxy/common/contract/reports/fleet-topics.ts';
import { heartbeatKey, noDemand, silentAfterMs, type Demand } from '#proxy/common/contract/reports/function-demand.ts';
import { FleetParts } from '#operator/fleet/publish/fleet-parts.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { FleetSharing } from './fleet-sharing.ts';

/** A leader that has just been elected, and a follower that has the proxies. */
function replicas() {
  const clock = new FakeClock();
  const sent: unknown[] = [];
  const received: FleetValues[] = [];
  const sessions = () => ({ reported: new FleetParts(clock.now), share: (place: unknown) => void sent.push(place) });
  const sendToAll = (message: unknown): void => void sent.push(message);
  const leader = new FleetSharing(sessions(), clock, { leading: true, sendToAll, sendToLeader() {} });
  leader.listens('functions', ({ values }) => received.push(values));
  const own = sessions();
  const follower = new FleetSharing(own, clock, {
    leading: false,
    sendToAll,
    sendToLeader: (message) => leader.reported({ name: 'follower', connection: follower }, message),
  });
  const report = (name: string, demand?: Partial<Demand>): void => {
    const values = { [heartbeatKey]: noDemand, ...(demand && { 'shop/a-1': { ...noDemand, ...demand } }) };
    own.reported.take({ name, connection: own }, { fleet: 'default', topic: 'functions' }, { values, proxies: 1 });
  };
  const leave = (name: string): void => own.reported.leave(name, own);
  return { clock, sent, received, report, leave, last: () => demandOf(received.at(-1) ?? {}) };
}

it('reaches the leader without waiting for a round when a request waits, and goes no further', () => {
  const { clock, sent, received, report, last } = replicas();
  report('p', { load: 2 });
  clock.advance(100);
  expect(received).toEqual([]);
  report('q', { load: 1, waiting: 1 });
  clock.advance(0);
  expect(last().revisions.get('shop/a-1')).toMatchObject({ load: 3, waiting: 1 });
  clock.advance(20_000);
  expect(sent).toEqual([]);
});

it.each(['is silent', 'has left'])('is incomplete while a proxy %s, and keeps its load', (how) => {
  const { clock, report, leave, last } = replicas();
  report('p', { load: 2 });
  if (how === 'has left') leave('p');
  const completes = Array.from({ length: silentAfterMs / 1000 + 1 }, () => {
    report('q');
    clock.advance(1000);
    return last().isComplete;
  });
  expect([completes[0], completes.at(-1)]).toEqual([true, false]);
  expect(last().revisions.get('shop/a-1')).toMatchObject({ load: 2, idleMs: 0 });
});
