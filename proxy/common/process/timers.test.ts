import { expect, it } from 'vitest';
import { systemClock } from './clock.ts';
import { sleep, startTimer, timeoutSignal } from './timers.ts';

it.each([2 ** 31, 1e15, 3_600_000.5, Infinity])('does not end a delay of %d ms at once', async (ms) => {
  const fired: string[] = [];
  using _timer = startTimer((name) => fired.push(name), ms, 'timer');
  const cancel = systemClock.timer(ms, () => fired.push('clock'));
  void sleep(ms, { ref: false }).then(() => fired.push('sleep'));
  const signal = timeoutSignal(ms);
  await sleep(10);
  cancel();
  expect([fired, signal.aborted]).toEqual([[], false]);
});
