import { describe, expect, it } from 'vitest';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { delta, endpointsUnit, upstreamUnit } from '#test/support/fixtures/units.ts';
import type { SessionAcks } from '#operator/fleet/publish/acks.ts';
import { BackendIndex } from './backend-index.ts';

const upstream = upstreamUnit('upstream/shop', 'endpoints/shop');
const filled = endpointsUnit('endpoints/shop', ['10.0.0.1']);
const empty = endpointsUnit('endpoints/shop', []);
const notReady = endpointsUnit('endpoints/shop', [], {
  addresses: [{ ip: '10.0.0.1', port: 80, ready: false, terminating: false }],
});

function session(applied: string | undefined, change: Partial<SessionAcks> = {}): SessionAcks {
  return {
    id: 's',
    proxy: 'p',
    quarantined: false,
    holds: () => true,
    applied: () => applied,
    rejected: new Map(),
    ...change,
  };
}

function reached(steps: readonly (readonly AnyUnit[])[], ...sessions: readonly SessionAcks[]): boolean {
  const index = new BackendIndex();
  for (const units of steps) index.take(delta(units));
  return index.reached(['rule/x', 'upstream/shop'], { sessions });
}

describe('backends', () => {
  it('need the ack of every session even if the endpoints came first, because another replica may see them later', () => {
    for (const steps of [[[upstream, filled]], [[filled], [upstream]]]) {
      expect(reached(steps, session('x'))).toBe(true);
      expect(reached(steps, session('x'), session(undefined))).toBe(false);
    }
  });

  it('are unreachable while there are no endpoints at all', () => {
    expect(reached([[upstream]], session('x'))).toBe(false);
    expect(reached([[upstream, empty]], session('x'))).toBe(false);
  });

  it('are unreachable until a listed Pod is ready and that is acknowledged', () => {
    expect(reached([[upstream, notReady]], session('x'))).toBe(false);
    expect(reached([[upstream, notReady], [filled]], session(undefined))).toBe(false);
    expect(reached([[upstream, notReady], [filled]], session('x'))).toBe(true);
  });

  it('become reachable after late first endpoints once every counted session has acknowledged a later change', () => {
    const later = [[upstream, empty], [filled]];
    expect(reached(later, session(undefined))).toBe(false);
    expect(reached(later, session('x'), session(undefined))).toBe(false);
    expect(reached(later, session('x'), session(undefined, { quarantined: true }))).toBe(true);
    expect(reached(later, session('x'), session(undefined, { holds: () => false }))).toBe(true);
  });

  it('stay reachable while endpoints come and go, and start over when their Service is removed', () => {
    expect(reached([[upstream, filled], [empty]], session('x'))).toBe(true);
    const index = new BackendIndex();
    index.take(delta([upstream, filled]));
    index.take(delta([], ['endpoints/shop']));
    expect(index.reached(['upstream/shop'], { sessions: [] })).toBe(false);
  });
});
