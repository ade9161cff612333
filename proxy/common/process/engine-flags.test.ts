import { afterEach, expect, it, vi } from 'vitest';
import { compileWhenBusy } from './engine-flags.ts';

afterEach(() => void vi.useRealTimers());

const seconds = (length: number, cpuMs: number): number[] => Array.from({ length }, () => cpuMs);

it.each([
  ['stay off through a start and an hour of probes', [600, ...seconds(3600, 5)], 0, 0],
  ['stay off for bursts of work that are far apart', [600, ...seconds(60, 0), 600], 0, 0],
  ['resume once for a busy stream', seconds(10, 900), 0, 1],
  ['resume for light, steady work', seconds(40, 50), 0, 1],
  ['resume for one call a second', seconds(120, 5), 1, 1],
])('the compilers %s', (_, cpuMsBySecond, callsPerSecond, resumed) => {
  vi.useFakeTimers();
  const resume = vi.fn();
  let [usedMs, calls] = [5000, 0];
  compileWhenBusy(
    () => calls,
    resume,
    () => usedMs,
  );
  for (const ms of cpuMsBySecond) {
    usedMs += ms;
    calls += callsPerSecond;
    vi.advanceTimersByTime(1000);
  }
  expect(resume).toHaveBeenCalledTimes(resumed);
});
