import { expect, it } from 'vitest';
import { createReach } from '#operator/kubernetes/client/reach.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { handOverWhenCutOff } from './cut-off.ts';

it('disconnects proxies after ten seconds without the API server, then ever less often, until it is back', () => {
  const clock = new FakeClock();
  const reach = createReach(clock);
  let ended = 0;
  using _ = handOverWhenCutOff({ reach, clock, endSessions: () => void ended++ });
  const outage = (seconds: number): number => {
    ended = 0;
    reach.failed(new Error('no route'));
    reach.lost();
    for (let second = 0; second < seconds; second++) clock.advance(1000);
    reach.answered();
    clock.advance(3_600_000);
    return ended;
  };
  expect([outage(9), outage(10), outage(30), outage(3600), outage(10)]).toEqual([0, 1, 2, 10, 1]);
});
