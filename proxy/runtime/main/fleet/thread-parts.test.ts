import { expect, it } from 'vitest';
import { fastIntervalMs } from '#proxy/common/contract/reports/fleet-topics.ts';
import { heartbeatKey, noDemand } from '#proxy/common/contract/reports/function-demand.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { Fleet } from './fleet.ts';
import { ThreadParts } from './thread-parts.ts';

it('reports the sum of the threads when it has changed, at once if a request waits', () => {
  const clock = new FakeClock();
  const fleet = new Fleet(clock);
  const sent: unknown[] = [];
  fleet.report = (_topic, payload) => sent.push(payload) > 0;
  const parts = new ThreadParts({ fleet, now: clock.now, toThreads() {} });
  const take = (thread: number, waiting: number): void =>
    parts.take(thread, 'functions', { [heartbeatKey]: noDemand, a: { ...noDemand, load: 1, waiting } });
  take(0, 0);
  expect(sent).toEqual([]);
  clock.advance(10 * fastIntervalMs);
  expect(sent).toHaveLength(1);
  take(1, 1);
  // The heartbeat has the age of the thread that has been silent longest.
  expect(sent[1]).toMatchObject({ [heartbeatKey]: { idleMs: 10 * fastIntervalMs }, a: { load: 2, waiting: 1 } });
  parts.forgetThread(1);
  clock.advance(fastIntervalMs);
  expect(sent[2]).toMatchObject({ a: { load: 1, waiting: 0 } });
});
