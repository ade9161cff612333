import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { trimAfter, trimAtRest } from './trim.ts';

let busy = 0;
const usage = process.cpuUsage.bind(process);

beforeEach(() => {
  vi.useFakeTimers();
  vi.spyOn(process, 'cpuUsage').mockImplementation((before) =>
    before === undefined ? usage() : { user: busy * 2_000_000, system: 0 },
  );
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test('trims the heap once after a large change, when the process is idle', () => {
  const trim = vi.fn();
  busy = 0.9;
  trimAfter(1000, trim);
  vi.advanceTimersByTime(20_000);
  expect(trim).not.toHaveBeenCalled();
  busy = 0.1;
  vi.advanceTimersByTime(20_000);
  expect(trim).toHaveBeenCalledOnce();
});

test('trims after a minute if the process is never idle', () => {
  const trim = vi.fn();
  busy = 1.5;
  trimAfter(5000, trim);
  vi.advanceTimersByTime(58_000);
  expect(trim).not.toHaveBeenCalled();
  vi.advanceTimersByTime(60_000);
  expect(trim).toHaveBeenCalledOnce();
});

test('does not pause to trim after a small change', () => {
  const trim = vi.fn();
  busy = 0;
  trimAfter(999, trim);
  vi.advanceTimersByTime(120_000);
  expect(trim).not.toHaveBeenCalled();
});

test('trims a heap that traffic has grown once, when the process is idle again', () => {
  let megabytes = 20;
  const trim = vi.fn(() => void (megabytes = 40));
  using _trimming = trimAtRest(trim, () => megabytes * 2 ** 20);
  busy = 0;
  vi.advanceTimersByTime(60_000);
  [busy, megabytes] = [0.9, 80];
  vi.advanceTimersByTime(60_000);
  expect(trim).not.toHaveBeenCalled();
  busy = 0;
  vi.advanceTimersByTime(60_000);
  expect(trim).toHaveBeenCalledOnce();
});

test('trims at rest when only memory outside the heap has grown', () => {
  const trim = vi.fn();
  const resident = vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(80 * 2 ** 20);
  using _trimming = trimAtRest(trim);
  busy = 0;
  resident.mockReturnValue(110 * 2 ** 20);
  vi.advanceTimersByTime(60_000);
  expect(trim).toHaveBeenCalledOnce();
});
