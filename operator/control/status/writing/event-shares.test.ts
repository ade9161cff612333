import { describe, expect, it } from 'vitest';
import type { EventDraft } from '#operator/kubernetes/writes/event-body.ts';
import { EventShares, maxPending } from './event-shares.ts';

function shares() {
  const turn: string[] = [];
  const lost: string[] = [];
  const events = new EventShares(
    (key) => void turn.push(key),
    (_, namespace) => void lost.push(namespace),
  );
  const event = { reason: 'x' } as unknown as EventDraft;
  const add = (namespace: string, from: number, to: number): void => {
    for (let i = from; i < to; i++) events.add(`Event/${namespace}/${i}`, event);
  };
  return { events, turn, lost, add };
}

describe('pending Events', () => {
  it('are written in order, one at a time per namespace', () => {
    const { events, turn, add } = shares();
    add('a', 0, 3);
    add('b', 0, 1);
    expect(turn).toEqual(['Event/a/0', 'Event/b/0']);
    events.remove('Event/a/0');
    events.remove('Event/a/2');
    expect([turn.slice(2), events.size]).toEqual([['Event/a/1'], 2]);
    events.remove('Event/a/1');
    add('a', 7, 8);
    expect(turn.slice(3)).toEqual(['Event/a/7']);
  });

  it('are limited, and the namespace with the most gives way to the others', () => {
    const { events, lost, add } = shares();
    add('loud', 0, maxPending + 10);
    expect([events.size, events.dropped, new Set(lost)]).toEqual([maxPending, 10, new Set(['loud'])]);
    add('quiet', 0, 3);
    expect([events.size, events.dropped]).toEqual([maxPending, 13]);
    expect(events.has('Event/quiet/2')).toBe(true);
    expect(events.has('Event/loud/0')).toBe(true);
    expect(events.has(`Event/loud/${maxPending - 1}`)).toBe(false);
    // Two namespaces that each want the whole capacity share it.
    add('quiet', 3, maxPending);
    const of = (namespace: string): number =>
      Array.from({ length: maxPending }, (_, i) => events.has(`Event/${namespace}/${i}`)).filter(Boolean).length;
    expect(Math.abs(of('loud') - of('quiet'))).toBeLessThanOrEqual(1);
  });
});
