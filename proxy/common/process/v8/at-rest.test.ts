import { afterEach, expect, it, vi } from 'vitest';
import { lastRequest, onNextRest, shrinkProcessAtRest, shrinkThreadAtRest } from './at-rest.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  lastRequest.at = Number.NEGATIVE_INFINITY;
});

it.each([
  ['is trimmed once if it is large, has grown and rests', { fromMb: 60, toMb: 90, busy: 0, requestEvery: 60 }, 1],
  ['is left alone if it is small', { fromMb: 10, toMb: 40, busy: 0, requestEvery: 60 }, 0],
  ['is left alone if it has hardly grown', { fromMb: 60, toMb: 65, busy: 0, requestEvery: 60 }, 0],
  ['is left alone during a request every nine seconds', { fromMb: 60, toMb: 90, busy: 0, requestEvery: 9 }, 0],
  ['is left alone during work on streams', { fromMb: 60, toMb: 90, busy: 0.05, requestEvery: 60 }, 0],
])("a thread's heap %s", (_, { fromMb, toMb, busy, requestEvery }, trims) => {
  vi.useFakeTimers();
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ utilization: busy, idle: 0, active: 0 });
  const heap = { lastingBytes: vi.fn(() => fromMb * 2 ** 20), collectYoung: vi.fn(), trimHeap: vi.fn() };
  shrinkThreadAtRest(heap);
  heap.lastingBytes.mockReturnValue(toMb * 2 ** 20);
  for (let second = 0; second < 60; second++) {
    if (second % requestEvery === 0) lastRequest.at = performance.now();
    vi.advanceTimersByTime(1000);
  }
  expect(heap.trimHeap).toHaveBeenCalledTimes(trims);
});

it.each([
  ['is trimmed once if it has grown', 30, 1],
  ['is left alone if it has hardly grown', 5, 0],
])('a resting sidecar %s', (_, grownMb, trims) => {
  vi.useFakeTimers();
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ utilization: 0, idle: 0, active: 0 });
  const [size, trim] = [vi.fn(() => 90 * 2 ** 20), vi.fn()];
  shrinkProcessAtRest(size, trim);
  size.mockReturnValue((90 + grownMb) * 2 ** 20);
  vi.advanceTimersByTime(60_000);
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
