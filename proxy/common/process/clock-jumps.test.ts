import { expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { watchClockJumps } from './clock-jumps.ts';
import type { Sample } from './metrics/metrics.ts';

it('counts every jump of the clock but no drift, and logs at most one a minute', () => {
  const clock = new FakeClock();
  const logged: unknown[] = [];
  let offset = 1e12;
  let read = (): number | Iterable<Sample> => 0;
  const watch = watchClockJumps({
    clock,
    wallClock: () => clock.now() + offset,
    metrics: { counter: (_metric, given) => void (read = given) },
    log: { warn: (fields) => void logged.push(fields) },
  });
  for (const step of [600, 600, 600, -3_600_000, 3_600_000, 0, 2_000]) {
    offset += step;
    clock.advance(5_000);
  }
  expect(read()).toEqual([
    [{ direction: 'forward' }, 2],
    [{ direction: 'backward' }, 1],
  ]);
  expect(logged).toEqual([{ seconds: -3600 }]);
  watch[Symbol.dispose]();
  expect(clock.pending).toBe(0);
});
