import { describe, expect, it } from 'vitest';
import { createStore } from '#operator/control/store.ts';
import { announcedInstanceLabel, type InstanceReport } from '#proxy/common/contract/sidecar.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { silent } from '#test/support/gateway/push-operator.ts';
import { instanceBounds, Instances } from './instances.ts';

function world() {
  const [clock, store] = [new FakeClock(), createStore()];
  const instances = new Instances({ apply: (events) => void store.apply(events), clock, log: silent });
  const report = (port: number, state: InstanceReport['state'], labels = {}): void =>
    instances.take({ namespace: 'shop', name: 'stock' }, { ip: '10.0.0.1', port, labels, state, intervalMs: 5000 });
  /** Heartbeats of 5 s, each with the reports of `beat`. */
  const beats = (count: number, beat: () => void): void => {
    for (let n = 0; n < count; n++) {
      clock.advance(5000);
      beat();
    }
  };
  return { clock, store, instances, report, beats, statuses: () => instances.rows().map(({ status }) => status) };
}

describe('an announced instance', () => {
  it('is out of service 15 s after its last good probe, up with the next, and gone after 20 minutes', () => {
    const { clock, store, report, beats, statuses } = world();
    report(1, 'alive');
    beats(2, () => report(1, 'failing'));
    clock.advance(4999);
    expect(statuses()).toEqual(['UP']);
    clock.advance(1);
    expect(store.list()).toMatchObject([{ spec: { endpoints: [{ conditions: { ready: false } }] } }]);
    report(1, 'alive');
    expect(statuses()).toEqual(['UP']);
    beats(239, () => report(1, 'failing'));
    expect(statuses()).toEqual(['OUT_OF_SERVICE']);
    beats(2, () => report(1, 'failing'));
    expect([statuses(), store.list(), clock.pending]).toEqual([[], [], 0]);
  });

  it('is out of service when it is silent, unless all of its service are', () => {
    const { clock, report, beats, statuses } = world();
    report(1, 'alive');
    report(2, 'alive');
    beats(3, () => report(2, 'alive'));
    expect(statuses()).toEqual(['OUT_OF_SERVICE', 'UP']);
    clock.advance(60_000);
    expect(statuses()).toEqual(['UP', 'UP']);
    report(2, 'alive');
    expect(statuses()).toEqual(['OUT_OF_SERVICE', 'UP']);
  });

  it('changes nothing in the store with a heartbeat, and is removed at once when it leaves', () => {
    const { store, report, beats } = world();
    report(1, 'alive');
    beats(10, () => report(1, 'alive'));
    expect(store.sequence).toBe(1);
    report(1, 'leaving');
    expect(store.list()).toEqual([]);
  });

  it('cannot join another service by its labels', () => {
    const { store, report } = world();
    report(1, 'alive', { 'kubernetes.io/service-name': 'bank', version: 'v2' });
    const labels = { 'kubernetes.io/service-name': 'stock', version: 'v2', [announcedInstanceLabel]: 'true' };
    expect(store.list()).toMatchObject([{ namespace: 'shop', labels }]);
  });

  it('is ignored and counted above the bound of its service', () => {
    const { instances, report } = world();
    for (let port = 1; port <= instanceBounds.perService + 1; port++) report(port, 'alive');
    expect([instances.rows().length, instances.refused]).toEqual([instanceBounds.perService, 1]);
  });
});
