import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { SmallChanges } from './small-changes.ts';

let utilization = 0;

beforeEach(() => {
  vi.useFakeTimers();
  vi.spyOn(performance, 'eventLoopUtilization').mockImplementation(() => ({ utilization, idle: 0, active: 0 }));
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

function thread() {
  const shrink = vi.fn();
  const changes = new SmallChanges(shrink);
  const run = ({ seconds = 0, unitsPerSecond = 0, busy = 0.1 }) => {
    utilization = busy;
    for (let second = 0; second < seconds; second++) {
      changes.add(unitsPerSecond);
      vi.advanceTimersByTime(1000);
    }
  };
  return { shrink, run };
}

test('shrinks the heap once for every 1,000 changed units', () => {
  const { shrink, run } = thread();
  run({ seconds: 999, unitsPerSecond: 1 });
  expect(shrink).not.toHaveBeenCalled();
  run({ seconds: 1000, unitsPerSecond: 1 });
  expect(shrink).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});

test('leaves a busy thread alone until its load falls', () => {
  const { shrink, run } = thread();
  run({ seconds: 600, unitsPerSecond: 10, busy: 0.9 });
  expect(shrink).not.toHaveBeenCalled();
  run({ seconds: 600 });
  expect(shrink).toHaveBeenCalledOnce();
});

test('shrinks the heap only twice a minute in a flood of changes', () => {
  const { shrink, run } = thread();
  run({ seconds: 120, unitsPerSecond: 900 });
  expect(shrink).toHaveBeenCalledTimes(4);
});
