import { afterEach, expect, it, vi } from 'vitest';
import { lastRequest, onNextRest, shrinkProcessAtRest } from './at-rest.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  lastRequest.at = Number.NEGATIVE_INFINITY;
});

it.each([
  ['is trimmed once if it has grown and rests', { grownMb: 30, busy: 0, requestEvery: 60 }, 1],
  ['is left alone while it gets a request every nine seconds', { grownMb: 30, busy: 0, requestEvery: 9 }, 0],
  ['is left alone while it works on streams', { grownMb: 30, busy: 0.05, requestEvery: 60 }, 0],
  ['is left alone if it has hardly grown', { grownMb: 5, busy: 0, requestEvery: 60 }, 0],
])('a process %s', (_, { grownMb, busy, requestEvery }, trims) => {
  vi.useFakeTimers();
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ utilization: busy, idle: 0, active: 0 });
  const resident = vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(80 * 2 ** 20);
  const trim = vi.fn();
  shrinkProcessAtRest(trim);
  resident.mockReturnValue((80 + grownMb) * 2 ** 20);
  for (let second = 0; second < 60; second++) {
    if (second % requestEvery === 0) lastRequest.at = performance.now();
    vi.advanceTimersByTime(1000);
  }
  expect(trim).toHaveBeenCalledTimes(trims);
});

it('runs a postponed collection once, when requests have paused for ten seconds', () => {
  vi.useFakeTimers();
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ utilization: 0, idle: 0, active: 0 });
  const shrink = vi.fn();
  onNextRest(shrink);
  for (let request = 0; request < 3; request++) {
    lastRequest.at = performance.now();
    vi.advanceTimersByTime(9000);
  }
  expect(shrink).not.toHaveBeenCalled();
  vi.advanceTimersByTime(60_000);
  expect(shrink).toHaveBeenCalledOnce();
});
