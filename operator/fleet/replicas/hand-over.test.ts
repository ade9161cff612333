import { expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { handOverInTrouble, type HandOverOptions } from './hand-over.ts';

const healthy = { state: 'reached', staleMs: 0, hasMarks: false };

function replica(hasOthers = true) {
  const clock = new FakeClock();
  const now = { ...healthy };
  const counts = { ended: 0, notified: 0 };
  const sessions = { health: now, end: () => counts.ended++, opened: () => [{ sendHealth: () => counts.notified++ }] };
  handOverInTrouble({ reach: now, sessions, hasOthers, clock } as unknown as HandOverOptions);
  return (trouble: object, seconds: number): typeof counts => {
    counts.ended = counts.notified = 0;
    Object.assign(now, trouble);
    for (let second = 0; second < seconds; second++) clock.advance(1000);
    Object.assign(now, healthy);
    for (let second = 0; second < 700; second++) clock.advance(1000);
    return { ...counts };
  };
}

it.each([{ state: 'away' }, { staleMs: 30_000 }, { hasMarks: true }])(
  'disconnects proxies after ten seconds of %o, then ever less often, until the trouble ends',
  (trouble) => {
    const suffer = replica();
    expect([9, 10, 30, 3600, 10].map((seconds) => suffer(trouble, seconds).ended)).toEqual([0, 1, 2, 10, 1]);
  },
);

it('tells proxies when it becomes stale and when it is current again, and keeps them if it is the only replica', () => {
  expect(replica(false)({ staleMs: 30_000 }, 100)).toEqual({ ended: 0, notified: 2 });
});
